"""`quartet admin`: prints the administrator's secrets."""

from argparse import ArgumentParser, Namespace

from host.base.errors import ConfigError, HostError
from host.commands import Exit
from host.commands.doctor.front_door import is_url
from host.commands.options import add_config_options, settings_from
from host.commands.running_host import listener_url
from host.commands.terminal import Terminal
from host.config.settings import Settings
from host.sign_in.admin.passes import LINK_TERMS, Passes
from host.sign_in.admin.token import read_signing_key, read_token

EXAMPLE = "quartet admin link\nquartet admin token\nquartet admin token --metrics"


def add_arguments(parser: ArgumentParser) -> None:
    actions = parser.add_subparsers(title="actions", metavar="ACTION", required=True)
    link = actions.add_parser(
        "link",
        help="print a link that signs a browser in as the administrator",
        description=f"Print a link that signs a browser in as the administrator. It {LINK_TERMS}.",
        epilog="example: quartet admin link --url https://quartet.example",
    )
    link.add_argument("--url", help="the address at which the browser reaches the site, if a proxy is in front")
    link.set_defaults(secret=_link)
    token = actions.add_parser(
        "token",
        help="print the admin token, for scripts",
        description="Print the admin token. Scripts send it as `Authorization: Bearer TOKEN`.",
        epilog="example: quartet admin token --metrics",
    )
    token.add_argument("--metrics", action="store_true", help="print a scraper's token, which reads only /metrics")
    token.set_defaults(secret=_token)
    for action in (link, token):
        add_config_options(action)


def run(arguments: Namespace, terminal: Terminal) -> int:
    settings, problems = settings_from(arguments)
    if problems:
        raise ConfigError(problems)
    terminal.line(arguments.secret(settings, arguments))
    return Exit.OK


def _link(settings: Settings, arguments: Namespace) -> str:
    server = settings.server
    url = arguments.url
    if url is None:
        if server.host.startswith("unix:") or server.port == 0:
            raise HostError("the configuration does not give the site's address — add --url https://quartet.example")
        url = listener_url(server) + server.fixed_path_prefix
    elif not is_url(url):
        raise HostError("--url is malformed — write it like https://quartet.example")
    return Passes(read_signing_key(settings)).new_link(url)


def _token(settings: Settings, arguments: Namespace) -> str:
    if arguments.metrics:
        return Passes(read_signing_key(settings)).metrics_token
    return read_token(settings)
