"""`quartet frontrow stampede`, `compare` and `controls`."""

import sys
from argparse import Namespace
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager, aclosing

from host.api import PluginContext, print_result
from plugins.frontrow.stampede.models import ComparisonRequest, StampedeRequest
from plugins.frontrow.stampede.negative_controls import open_bench, run_all
from plugins.frontrow.stampede.service import Stampedes
from plugins.frontrow.stampede.strategies.routes import terms_of

Open = Callable[[PluginContext], AbstractAsyncContextManager[Stampedes]]
"""Opens FrontRow in this process, beside the hosts that serve the same database."""


async def _stampede(stampedes: Stampedes, given: Namespace) -> int:
    """Run one stampede and print its result. Exit code 0 when every invariant holds, else 1."""
    request = StampedeRequest(buyers=given.buyers, seats=given.seats, seed=given.seed, fault=None)
    live = await stampedes.runs.start(request.buyers, request.seats, request.seed)
    await live.finished.wait()
    print_result(live.document, summary="verdict buyers seats booked rejected unknown oversold elapsed_ms seed url")
    return 0 if live.document is not None and live.document["verdict"] == "holds" else 1


async def _compare(stampedes: Stampedes, given: Namespace) -> int:
    """Try every strategy on one trace and print the figures. Exit code 0 when the two layers kept the promise."""
    request = ComparisonRequest(**{name: getattr(given, name) for name in ComparisonRequest.model_fields})
    live = await stampedes.comparisons.start(terms_of(request))
    await live.finished()
    print_result(live.document, summary="state seed strategies title booked rejected oversold undersold elapsed_ms")
    ours = [each for each in live.document["strategies"] if each["name"].startswith("two_layers")]
    return 0 if len(ours) == 2 and not any(each["oversold"] or each["undersold"] for each in ours) else 1


async def _controls(ctx: PluginContext, given: Namespace) -> int:
    """Take each guard out once, on scratch tables, and print which check turned red. Exit code 0 when each did."""
    outcomes = []
    async with open_bench(ctx.postgres, ctx.redis, ctx.config) as bench, aclosing(run_all(bench)) as running:
        async for outcome in running:
            outcomes.append(outcome)
            verdict = "red" if outcome.is_good else "NOT AS IT SHOULD BE"
            found = f"{outcome.found_whole} with it, {outcome.found_without} without"
            sys.stdout.write(f"{outcome.removed:<52} {outcome.check:<24} {verdict} ({found})\n")
    return 0 if all(outcome.is_good for outcome in outcomes) else 1


async def run_stampede(name: str, open_stampedes: Open, ctx: PluginContext, given: Namespace) -> int:
    """Carry out the command with this name."""
    if name == "controls":
        return await _controls(ctx, given)
    run = _stampede if name == "stampede" else _compare
    codes: list[int] = []
    async with open_stampedes(ctx) as stampedes:
        codes.append(await run(stampedes, given))
    return codes[0]
