"""The commands that import from LiteLLM."""

import os
import sys
from argparse import ArgumentParser, Namespace
from pathlib import Path
from typing import Final

from host.api import Command, HostError, PluginContext


def _litellm(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway import-litellm config.yaml > gateway.toml"
    parser.add_argument("file", type=Path, help="the configuration of LiteLLM's proxy")


async def _import_litellm(ctx: PluginContext, given: Namespace) -> int:
    from plugins.gateway.litellm.conversion import converted

    sys.stdout.write(converted(given.file))
    if not sys.stdout.isatty():
        sys.stderr.write("The comments at the top of the output list what was not carried over.\n")
    return 0


def _litellm_keys(parser: ArgumentParser) -> None:
    _litellm(parser)
    parser.epilog = "example: DATABASE_URL=postgresql://… quartet gateway import-litellm-keys config.yaml --apply"
    parser.add_argument("--apply", action="store_true", help="store the changes; by default they are only shown")
    parser.add_argument("--without", action="append", default=[], metavar="LIMIT", help="a limit that keys may lose")


async def _import_litellm_keys(ctx: PluginContext, given: Namespace) -> int:
    from plugins.gateway.admin.key_import import import_accounts
    from plugins.gateway.litellm.accounts import Accounts

    if not (url := os.environ.get("DATABASE_URL")) or not ctx.config.use_postgres:
        raise HostError("the import needs LiteLLM's database in DATABASE_URL, and plugins.gateway.use_postgres = true")
    lines = await import_accounts(ctx, Accounts(url, given.file, given.without), applies=given.apply)
    ending = "Done." if given.apply else "Nothing was stored. Add --apply, and --without for limits that keys may lose."
    sys.stdout.write("\n".join((*lines, ending, "")))
    return 0


IMPORT_LITELLM_KEYS: Final = Command(
    "import-litellm-keys", "Copy the keys, teams and spend of LiteLLM.", _import_litellm_keys, _litellm_keys
)
IMPORT_LITELLM: Final = Command(
    "import-litellm", "Print a configuration of LiteLLM as ours.", _import_litellm, _litellm, frozenset()
)
