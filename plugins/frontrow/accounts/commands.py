"""`quartet frontrow account` creates an office account or resets its password."""

import getpass
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Iterator
from typing import Final

import trio

from host.api import Command, PluginContext
from plugins.frontrow.accounts.accounts import ROLES, AccountExists, Accounts
from plugins.frontrow.accounts.passwords import LENGTH_MAX, LENGTH_MIN


def _arguments(parser: ArgumentParser) -> None:
    parser.add_argument("name", help="the name to sign in with at /frontrow/office")
    parser.add_argument("--role", choices=ROLES, default="organiser", help="what the account may do")
    parser.epilog = "example: quartet frontrow account ada. The password is asked for, or read from a pipe."


async def _account(ctx: PluginContext, given: Namespace) -> int:
    password = await trio.to_thread.run_sync(_read_password, abandon_on_cancel=True)
    if not LENGTH_MIN <= len(password) <= LENGTH_MAX:
        sys.stderr.write(f"A password has {LENGTH_MIN} to {LENGTH_MAX} characters.\n")
        return 1
    accounts = Accounts(ctx.postgres)
    try:
        await accounts.add(given.name, password, given.role)
        done = "is there"
    except AccountExists:
        known = next(each for each in await accounts.all() if each.name.casefold() == given.name.casefold())
        await accounts.set_password(known.id, password)
        await accounts.set_role(known.id, given.role)
        done = "has the new password"
    sys.stdout.write(f"The account {given.name} ({given.role}) {done}. Sign in at /frontrow/office.\n")
    return 0


def _read_password() -> str:
    if sys.stdin.isatty():
        return getpass.getpass("Password: ")
    return sys.stdin.readline().rstrip("\r\n")


_SERVICES: Final = frozenset({"postgres"})


def commands() -> Iterator[Command]:
    """The command."""
    text = "Make an account of the office, or give one another password."
    yield Command("account", text, _account, _arguments, services=_SERVICES)  # type: ignore[arg-type]
