"""`quartet frontrow account` creates an office account or resets its password."""

import getpass
import sys
from argparse import Namespace

import trio

from host.api import PluginContext
from plugins.frontrow.accounts.accounts import Accounts, LastOrganiser, Role
from plugins.frontrow.accounts.passwords import LENGTH_MAX, LENGTH_MIN


async def run_account(ctx: PluginContext, given: Namespace) -> int:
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
