"""`quartet frontrow account` creates an office account or resets its password."""

import getpass
import sys
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Iterator
from typing import Final

import trio

from host.api import Command, PluginContext
from plugins.frontrow.accounts.accounts import NAME_CHARS_MAX, ROLES, Accounts, LastOrganiser, Role
from plugins.frontrow.accounts.passwords import LENGTH_MAX, LENGTH_MIN


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("name", type=_name, help="the name to sign in with at /frontrow/office, in upper or lower case")
    parser.add_argument(
        "--role",
        choices=ROLES,
        help="what the account may do; without it, an existing account keeps its role and a new one is an organiser",
    )
    parser.epilog = "example: quartet frontrow account ada"


def _name(text: str) -> str:
    """A name as the sign-in form reads it. Raises `ArgumentTypeError` for one that nobody could enter there."""
    name = text.strip()
    if not 1 <= len(name) <= NAME_CHARS_MAX or len(name.splitlines()) > 1:
        raise ArgumentTypeError(f"a name is one line of 1 to {NAME_CHARS_MAX} characters")
    return name


async def _account(ctx: PluginContext, given: Namespace) -> int:
    password = await trio.to_thread.run_sync(_read_password, abandon_on_cancel=True)
    if not LENGTH_MIN <= len(password) <= LENGTH_MAX:
        sys.stderr.write(f"A password has {LENGTH_MIN} to {LENGTH_MAX} characters.\n")
        return 1
    accounts = Accounts(ctx.postgres)
    known = await accounts.find(given.name)
    if known is None:
        role: Role = given.role or "organiser"
        await accounts.add(given.name, password, role)
        return _report(f"The account {given.name} ({role}) is there.")
    if given.role:
        try:
            await accounts.set_role(known.id, given.role)
        except LastOrganiser:
            sys.stderr.write(f"Nothing was changed. {known.name} is the only organiser; make another one first.\n")
            return 1
    if not await accounts.set_password(known.id, password):
        sys.stderr.write(f"Somebody has just removed the account {known.name}.\n")
        return 1
    return _report(f"The account {known.name} ({given.role or known.role}) has the new password.")


def _report(text: str) -> int:
    sys.stdout.write(f"{text} Sign in at /frontrow/office.\n")
    return 0


def _read_password() -> str:
    if sys.stdin.isatty():
        return getpass.getpass("Password: ")
    return sys.stdin.readline().rstrip("\r\n")


_SERVICES: Final = frozenset({"postgres"})


def commands() -> Iterator[Command]:
    """The command."""
    text = "Create an account for the office, or set its password, which you type or send through a pipe."
    yield Command("account", text, _account, _arguments, services=_SERVICES)  # type: ignore[arg-type]
