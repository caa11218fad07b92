"""Opens as much of FrontRow as a command of `command_line` needs, and carries the command out."""

from argparse import Namespace
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from host.api import PluginContext, Router
from plugins.frontrow.accounts.commands import run_account
from plugins.frontrow.office.commands import run_in_office
from plugins.frontrow.office.service import Office
from plugins.frontrow.service import open_front_row
from plugins.frontrow.stampede.commands import run_stampede
from plugins.frontrow.stampede.service import Stampedes


async def run(name: str, ctx: PluginContext, given: Namespace) -> int:
    if name == "account":
        return await run_account(ctx, given)
    if name in ("stampede", "compare", "controls"):
        return await run_stampede(name, _open_stampedes, ctx, given)
    return await run_in_office(name, _open_office, ctx, given)


@asynccontextmanager
async def _open_stampedes(ctx: PluginContext) -> AsyncIterator[Stampedes]:
    async with open_front_row(ctx, Router()) as front_row:
        yield front_row.stampede


@asynccontextmanager
async def _open_office(ctx: PluginContext) -> AsyncIterator[Office]:
    async with open_front_row(ctx, Router()) as front_row:
        yield front_row.office
