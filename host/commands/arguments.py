"""The arguments of the host's commands. Their help and their usage errors need no command's module."""

from argparse import ArgumentParser
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from host.commands.options import add_config_options, add_json_option

_ABOUT_RUN: Final = """\
Run the host with the enabled plugins, until Ctrl-C or SIGTERM. The host then finishes its running requests.
Closing the terminal also stops the host, unless you start it with nohup or setsid.

SIGHUP reloads the configuration. SIGUSR1 opens new crash logs. With several workers, SIGUSR2 replaces the workers.

--reload is for developing a plugin. It restarts the host whenever you save the configuration, the file of a plugin,
or a .py, .sql, .html, .js or .css file of a plugin that is installed in editable mode. The embedded servers keep
running, and requests wait. In this mode the host has one worker, and runs no proofs at its start.
If it misses saves in a container's shared folder, set WATCHFILES_FORCE_POLLING=1.
"""
_ABOUT_DOCTOR: Final = """\
Check the installation: versions, port, servers, folders, limits, plugins. The last check is a trial start of the
enabled plugins, on an empty, temporary Postgres and Redis.

Each warning and each failure names its cause and the remedy. Any failure gives exit code 1.
With --json, each finding has the members `subject`, `state`, `found` and `mend` (the remedy).
"""


def _run(parser: ArgumentParser) -> None:
    parser.description = _ABOUT_RUN
    parser.add_argument("--reload", action="store_true", help="restart when a plugin or the configuration is saved")
    parser.add_argument("--strict-plugins", action="store_true", help="exit when any enabled plugin fails")
    parser.add_argument("--log-format", choices=["auto", "console", "json"], help="the same as --set log.format=…")
    loudness = parser.add_mutually_exclusive_group()
    loudness.add_argument("-v", "--verbose", action="store_true", help="the same as --set log.level=debug")
    loudness.add_argument("-q", "--quiet", action="store_true", help="the same as --set log.level=warning")
    add_config_options(parser)
    _add_example(
        parser, "quartet run", "quartet run --reload", "quartet run --config production.toml --set log.format=json"
    )


def _admin(parser: ArgumentParser) -> None:
    from host.sign_in.admin.passes import LINK_TERMS

    actions = parser.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    link = actions.add_parser(
        "link",
        help="print a link that signs a browser in as the administrator",
        description=f"Print a link that signs a browser in as the administrator. It {LINK_TERMS}.",
        epilog="example: quartet admin link --url https://quartet.example",
    )
    link.add_argument("--url", help="the address at which the browser reaches the site, if a proxy is in front")
    token = actions.add_parser(
        "token",
        help="print the admin token, for scripts",
        description="Print the admin token. Scripts send it as `Authorization: Bearer TOKEN`.",
        epilog="example: quartet admin token --metrics",
    )
    token.add_argument("--metrics", action="store_true", help="print a scraper's token, which reads only /metrics")
    for action in (link, token):
        add_config_options(action)
    _add_example(parser, "quartet admin link", "quartet admin token", "quartet admin token --metrics")


def _plugins(parser: ArgumentParser) -> None:
    actions = parser.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    listing = actions.add_parser(
        "list",
        help="list all plugins, enabled or not",
        description="List all plugins. Only the enabled ones are imported.",
        epilog="example: quartet plugins list --json",
    )
    check = actions.add_parser(
        "check",
        help="check a plugin without starting it",
        description="Import a plugin, enabled or not, check its configuration, and call each of its hooks once, with "
        "warnings as errors. Its routes, templates and migration files are checked too. "
        "Nothing is started and nothing is written.",
        epilog="example: quartet plugins check weather",
    )
    check.add_argument("name", metavar="NAME", help="the plugin's name, as `quartet plugins list` shows it")
    for action in (listing, check):
        add_json_option(action)
        add_config_options(action)
    install = actions.add_parser(
        "install",
        help="install a plugin from the package index, a wheel or a folder",
        description="Install a plugin with pip or uv into the environment of this command, and say how to enable it. "
        "A folder is installed editable: changes to it count at the next start of the host. "
        "A wheel replaces the installed code, even if it has the same version.",
        epilog="example: quartet plugins install ./weather",
    )
    install.add_argument("source", metavar="NAME-OR-PATH", help="the name of a distribution, a wheel or a folder")
    _add_example(parser, "quartet plugins list", "quartet plugins check weather", "quartet plugins install ./weather")


def _check_config(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--show-effective",
        action="store_true",
        help="print every key with its value and where that comes from, as TOML; secrets stay references",
    )
    add_json_option(parser)
    add_config_options(parser)
    _add_example(parser, "quartet check-config", "quartet check-config --show-effective --set server.port=80")


def _schema(parser: ArgumentParser) -> None:
    parser.add_argument("--markdown", action="store_true", help="print Markdown tables of all keys instead")
    add_config_options(parser)
    _add_example(parser, "quartet schema > config.schema.json", "quartet schema --markdown > keys.md")


def _routes(parser: ArgumentParser) -> None:
    add_json_option(parser)
    add_config_options(parser)
    _add_example(parser, "quartet routes", "quartet routes --json")


def _new_plugin(parser: ArgumentParser) -> None:
    parser.add_argument("name", metavar="NAME", help="in lower snake case, as in weather or weather_feed")
    parser.add_argument(
        "--into", type=Path, default=Path(), metavar="DIR", help="where to make the folder NAME (default: here)"
    )
    _add_example(parser, "quartet new-plugin weather", "quartet new-plugin weather --into ~/src")


def _doctor(parser: ArgumentParser) -> None:
    parser.description = _ABOUT_DOCTOR
    parser.add_argument(
        "--url",
        help="also check the running site at its public address, such as https://quartet.example",
    )
    add_json_option(parser)
    add_config_options(parser)
    _add_example(parser, "quartet doctor", "quartet doctor --json")


def _people(parser: ArgumentParser) -> None:
    actions = parser.add_subparsers(title="actions", metavar="ACTION", dest="action", required=True)
    listing = actions.add_parser(
        "list",
        help="list the people who have sessions, keys or boards",
        description="List the people who have sessions, keys or boards. The host must be running.",
        epilog="example: quartet people list --json",
    )
    remove = actions.add_parser(
        "remove",
        help="end a person's sessions, revoke their keys, and give their boards a new owner",
        description="End a person's sessions, revoke their keys, and give their boards a new owner. "
        "The host must be running. Disable the person at your identity provider first.",
        epilog="example: quartet people remove ada --boards-to ben",
    )
    remove.add_argument("id", metavar="ID", help="the person's id, as quartet people list shows it")
    remove.add_argument("--boards-to", metavar="ID", help="the id of the boards' new owner")
    for action in (listing, remove):
        add_json_option(action)
        add_config_options(action)
    _add_example(parser, "quartet people list", "quartet people remove ada --boards-to ben")


def _dump(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="the file to write, in the format of pg_dump -Fc; - is standard output")
    parser.add_argument(
        "--replace", action="store_true", help="overwrite an existing file, or write into a pipe or a device"
    )
    add_config_options(parser)
    _add_example(parser, "quartet dump quartet.dump", "quartet dump - > quartet.dump")


def _restore(parser: ArgumentParser) -> None:
    parser.add_argument("file", type=Path, help="a file that quartet dump or pg_dump -Fc wrote")
    parser.add_argument(
        "--replace",
        action="store_true",
        help="delete the plugins' data, and the tables that the dump has, after dumping them into the data folder",
    )
    parser.add_argument(
        "--moved",
        action="store_true",
        help="the site has not run since the dump: carry nothing over, and go on with the same invoice numbers",
    )
    parser.add_argument("--yes", action="store_true", help="go on even if the replaced data cannot be saved or read")
    add_config_options(parser)
    _add_example(parser, "quartet restore quartet.dump --replace", "quartet restore quartet.dump --moved")


def _psql(parser: ArgumentParser) -> None:
    parser.add_argument(
        "-c",
        "--command",
        action="append",
        default=[],
        metavar="SQL",
        dest="sql",
        help="run this SQL and exit; if you repeat the option, the first error ends the command",
    )
    parser.add_argument("options", nargs="*", metavar="OPTION", help="options of psql, after --")
    add_config_options(parser)
    _add_example(
        parser,
        "quartet psql",
        'quartet psql -c "SELECT * FROM quartet.migrations"',
        "quartet psql -- --csv -f report.sql",
    )


def _version(parser: ArgumentParser) -> None:
    add_json_option(parser)
    _add_example(parser, "quartet version", "quartet version --json")


def _add_example(parser: ArgumentParser, *lines: str) -> None:
    """Each line must work as it stands."""
    parser.epilog = "example:\n" + "".join(f"  {line}\n" for line in lines)


DECLARATIONS: Final[Mapping[str, Callable[[ArgumentParser], None]]] = {
    "run": _run,
    "admin": _admin,
    "plugins": _plugins,
    "check-config": _check_config,
    "schema": _schema,
    "routes": _routes,
    "new-plugin": _new_plugin,
    "doctor": _doctor,
    "people": _people,
    "dump": _dump,
    "restore": _restore,
    "psql": _psql,
    "version": _version,
}
