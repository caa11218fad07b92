"""All commands of `quartet frontrow`."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Final

from host.api import PluginContext, Router
from plugins.frontrow.accounts import commands as account_commands
from plugins.frontrow.office import commands as office_commands
from plugins.frontrow.office.service import Office
from plugins.frontrow.service import open_front_row
from plugins.frontrow.stampede import commands as stampede_commands
from plugins.frontrow.stampede.service import Stampedes


@asynccontextmanager
async def _open_stampedes(ctx: PluginContext) -> AsyncIterator[Stampedes]:
    async with open_front_row(ctx, Router()) as front_row:
        yield front_row.stampede


@asynccontextmanager
async def _open_office(ctx: PluginContext) -> AsyncIterator[Office]:
    async with open_front_row(ctx, Router()) as front_row:
        yield front_row.office


COMMANDS: Final = (
    *stampede_commands.commands(_open_stampedes),
    *office_commands.commands(_open_office),
    *account_commands.commands(),
)
