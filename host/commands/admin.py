"""`quartet admin`: prints the administrator's secrets."""

from argparse import Namespace
from typing import TYPE_CHECKING

from host.base.addresses import is_url
from host.base.errors import HostError
from host.commands import Exit
from host.commands.options import essentials_from
from host.commands.running_host import listener_url
from host.commands.terminal import Terminal
from host.sign_in.admin.passes import Passes
from host.sign_in.admin.token import read_signing_key, read_token

if TYPE_CHECKING:
    from host.config.essentials import Essentials
    from host.config.settings import Settings


def run(arguments: Namespace, terminal: Terminal) -> int:
    secret = _link if arguments.action == "link" else _token
    terminal.line(secret(essentials_from(arguments), arguments))
    return Exit.OK


def _link(settings: "Settings | Essentials", arguments: Namespace) -> str:
    server = settings.server
    url = arguments.url
    if url is None:
        if server.host.startswith("unix:") or server.port == 0:
            raise HostError("the configuration does not give the site's address — add --url https://quartet.example")
        prefix = server.path_prefix if server.path_prefix.startswith("/") else ""
        url = listener_url(server) + prefix
    elif not is_url(url):
        raise HostError("--url is malformed — write it like https://quartet.example")
    return Passes(read_signing_key(settings)).new_link(url)


def _token(settings: "Settings | Essentials", arguments: Namespace) -> str:
    if arguments.metrics:
        return Passes(read_signing_key(settings)).metrics_token
    return read_token(settings)
