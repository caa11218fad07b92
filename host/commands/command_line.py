"""Parses the command line, runs the command, and reports errors."""

import io
import os
import sys
from argparse import ArgumentParser, Namespace, RawDescriptionHelpFormatter
from collections.abc import Sequence
from io import StringIO
from pathlib import Path

from host.base.errors import ConfigError, HostError, PluginError
from host.commands import HELP, NAMES, Exit, command
from host.commands.arguments import DECLARATIONS
from host.commands.options import parse_command_line, settings_from, split_config_options
from host.commands.terminal import Terminal

_DESCRIPTION = "Quartet: a plugin host on Trio, and four systems that prove what they promise."
_EPILOG = """\
Plugins add commands of their own: quartet NAME-OF-PLUGIN --help.
Results go to standard output, and messages to standard error. NO_COLOR turns colours off, and FORCE_COLOR on.
A running host has the manual at /-/manual: after `quartet run`, open http://127.0.0.1:8000/-/manual.

exit codes:
  0    it worked
  1    it failed
  2    the command line is wrong
  3    the configuration is wrong
  4    a plugin is broken
  130  interrupted

example:
  quartet run --set server.port=9000
"""


def carry_out(words: Sequence[str]) -> int:
    """Carry out a command line and return the exit code, as in `Exit`. A usage error raises SystemExit(2)."""
    _write_utf_8()
    terminal = Terminal()
    try:
        code = _dispatch(list(words), terminal)
        terminal.out.flush()
    except ConfigError as error:
        terminal.problems(error.problems)
        return Exit.CONFIG
    except PluginError as error:
        terminal.problems([str(error)])
        return Exit.PLUGIN
    except HostError as error:
        terminal.problems([str(error)])
        return Exit.FAILURE
    except BrokenPipeError:
        # The reader (`| head`) has seen enough; without this the interpreter complains once more at its exit.
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
        return Exit.FAILURE
    except Exception as error:
        if not (problems := _damage_behind(error)):
            raise
        terminal.problems(problems)
        return Exit.FAILURE
    return code


def build_parser(chosen: str | None) -> ArgumentParser:
    """The parser of the command line; of the commands only the `chosen` one knows its arguments."""
    parser = ArgumentParser(
        prog="quartet",
        description=_DESCRIPTION,
        epilog=_EPILOG,
        formatter_class=RawDescriptionHelpFormatter,
    )
    parser.add_argument("--version", action="store_true", help="show the version and exit")
    commands = parser.add_subparsers(title="commands", metavar="COMMAND", dest="command")
    for name, text in HELP.items():
        own = commands.add_parser(
            name,
            help=text,
            description=f"{text[0].upper()}{text[1:]}.",
            formatter_class=RawDescriptionHelpFormatter,
        )
        if name == chosen:
            DECLARATIONS[name](own)
    return parser


def _write_utf_8() -> None:
    """Write results in UTF-8 under every locale. JSON and TOML require it, and ASCII lacks the marks of findings."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        # A file name that is not UTF-8 goes out as it came in.
        sys.stdout.reconfigure(encoding="utf-8", errors="surrogateescape")


def _damage_behind(error: Exception) -> list[str]:
    """What is wrong with the installation and explains an unexpected error; empty for a programmer's mistake."""
    if isinstance(error, ImportError):
        reason = str(error).partition("\n")[0]
        return [f"a module cannot be imported: {reason} — install quartet-host and its plugins again"]
    from host.commands.doctor.installation import check_metadata, check_working_dir

    return [f"{finding.found} — {finding.mend}" for finding in (*check_working_dir(), *check_metadata())]


def _dispatch(words: list[str], terminal: Terminal) -> int:
    if words and not words[0].startswith("-") and words[0] not in NAMES:
        return _plugin_command(words, terminal)
    # No option of `quartet` itself takes a value, so the first word without a dash is the command.
    parser = build_parser(next((word for word in words if not word.startswith("-")), None))
    arguments = parse_command_line(parser, words, terminal)
    if arguments.version:
        return command("version").run(Namespace(json=False), terminal)
    if arguments.command is None:
        terminal.note(parser.format_help().rstrip())
        return Exit.USAGE
    is_long = arguments.command in ("schema", "routes") or getattr(arguments, "show_effective", False)
    pages = StringIO() if is_long and terminal.out.isatty() else None
    module = command(arguments.command)
    code = module.run(arguments, terminal if pages is None else Terminal(pages, terminal.err))
    if pages is not None and pages.tell():
        from pydoc import pager

        pager(pages.getvalue())
    return code


def _plugin_files(words: list[str]) -> dict[str, Path]:
    """The plugins of one file in the configuration that these arguments select."""
    arguments, _ = split_config_options(words)
    return {} if arguments.safe_mode else settings_from(arguments)[0].plugin_files


def _plugin_command(words: list[str], terminal: Terminal) -> int:
    from host.commands import of_plugin

    if listing := of_plugin.listing_of(words[0]):
        return of_plugin.run_listed(words[0], listing, words[1:], terminal)

    from difflib import get_close_matches

    from host.loader.discovery import find_candidates

    candidates, _ = find_candidates()
    if words[0] not in candidates:
        candidates, _ = find_candidates(files=_plugin_files(words[1:]))
    if words[0] in candidates:
        return of_plugin.run(candidates[words[0]], words[1:], terminal, candidates)
    near = get_close_matches(words[0], [*NAMES, *candidates], n=1)
    hint = f'did you mean "{near[0]}"?' if near else "quartet --help lists them"
    terminal.problems([f'there is no command "{words[0]}" — {hint}'])
    return Exit.USAGE
