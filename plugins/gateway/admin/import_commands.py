"""The commands that import from LiteLLM."""

import os
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import Final

from host.api import Command, HostError, PlainCommand, PlainContext, PluginContext


def _litellm(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway import-litellm config.yaml > gateway.toml"
    parser.add_argument("file", type=Path, help="the configuration of LiteLLM's proxy")
    parser.add_argument(
        "--without",
        action="append",
        default=[],
        metavar="NAME",
        help="give up an entry that blocks the import, such as general_settings.allowed_ips; repeat for several",
    )


def _import_litellm(ctx: PlainContext, given: Namespace) -> int:
    from plugins.gateway.litellm.conversion import converted

    sys.stdout.write(converted(given.file, given.without))
    if not sys.stdout.isatty():
        sys.stderr.write("The comments at the top of the output list what was not carried over.\n")
    return 0


def _litellm_keys(parser: ArgumentParser) -> None:
    _litellm(parser)
    parser.epilog = "example: DATABASE_URL=postgresql://… quartet gateway import-litellm-keys config.yaml --apply"
    parser.add_argument("--apply", action="store_true", help="store the changes; by default they are only shown")


async def _import_litellm_keys(ctx: PluginContext, given: Namespace) -> int:
    from plugins.gateway.admin.key_import import import_accounts
    from plugins.gateway.litellm.accounts import Accounts

    url = os.environ.get("DATABASE_URL")
    if not url or not ctx.config.use_postgres:
        raise HostError("the import needs LiteLLM's database in DATABASE_URL, and plugins.gateway.use_postgres = true")
    accounts = Accounts(url, given.file, given.without)
    findings = accounts.check()
    changes = await import_accounts(ctx, accounts, applies=given.apply)
    ending = "Done." if given.apply else "Nothing was stored. Add --apply to store these changes."
    sys.stdout.write("\n".join((*findings, *changes, ending, "")))
    return 0


IMPORT_LITELLM_KEYS: Final = Command(
    "import-litellm-keys", "Copy the keys, teams and spend of LiteLLM.", _import_litellm_keys, _litellm_keys
)
IMPORT_LITELLM: Final = PlainCommand(
    "import-litellm", "Print a configuration of LiteLLM as ours.", _import_litellm, _litellm
)
COMMANDS: Final = (IMPORT_LITELLM, IMPORT_LITELLM_KEYS)
