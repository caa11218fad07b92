"""`quartet frontrow stampede`, `compare` and `controls`."""

import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Awaitable, Callable, Iterator
from contextlib import AbstractAsyncContextManager, aclosing

from host.api import Command, PluginContext, print_result
from plugins.frontrow.stampede.models import BUYERS_MAX, RUN_SEATS_MAX, ComparisonRequest, StampedeRequest
from plugins.frontrow.stampede.negative_controls import open_bench, run_all
from plugins.frontrow.stampede.service import Stampedes
from plugins.frontrow.stampede.strategies.routes import terms_of

Open = Callable[[PluginContext], AbstractAsyncContextManager[Stampedes]]
"""Opens FrontRow in this process, beside the hosts that serve the same database."""


def commands(open_stampedes: Open) -> Iterator[Command]:
    """All stampede commands."""

    def opened(run: Callable[[Stampedes, Namespace], Awaitable[int]]) -> Callable[..., Awaitable[int]]:
        async def open_and_run(ctx: PluginContext, given: Namespace) -> int:
            codes: list[int] = []
            async with open_stampedes(ctx) as stampedes:
                codes.append(await run(stampedes, given))
            return codes[0]

        return open_and_run

    yield Command("stampede", "Run one stampede and print its result.", opened(_stampede), _stampede_arguments)
    yield Command(
        "compare", "Compare ways to sell a seat, with the same simulated buyers.", opened(_compare), _compare_arguments
    )
    text = "Remove each safeguard on temporary tables, to show that its check then fails."
    yield Command("controls", text, _controls, _controls_arguments)


def _stampede_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("--buyers", type=int, default=1000, help=f"1 to {BUYERS_MAX:,}, default 1,000")
    parser.add_argument("--seats", type=int, default=1, help=f"1 to {RUN_SEATS_MAX:,}, default 1")
    parser.add_argument("--seed", type=int, default=None, help="who wants which seat; random by default")
    parser.epilog = (
        "The command exits with 1 unless all checks pass.\n\nexample: quartet frontrow stampede --buyers 500 --seats 5"
    )


async def _stampede(stampedes: Stampedes, given: Namespace) -> int:
    """Run one stampede and print its result. Exit code 0 when every invariant holds, else 1."""
    request = StampedeRequest(buyers=given.buyers, seats=given.seats, seed=given.seed, fault=None)
    live = await stampedes.runs.start(request.buyers, request.seats, request.seed)
    await live.finished.wait()
    print_result(live.document, summary="verdict buyers seats booked rejected unknown oversold elapsed_ms seed url")
    return 0 if live.document is not None and live.document["verdict"] == "holds" else 1


def _compare_arguments(parser: ArgumentParser) -> None:
    for name, field in ComparisonRequest.model_fields.items():
        kind = float if name.endswith("_ms") else int
        default = "random by default" if field.default is None else f"default {field.default}"
        text = f"{field.description}; {default}"
        parser.add_argument(f"--{name.replace('_', '-')}", type=kind, default=field.default, help=text)
    parser.epilog = "example: quartet frontrow compare --buyers 1000 --seats 1 --party 1"


async def _compare(stampedes: Stampedes, given: Namespace) -> int:
    """Try every strategy on one trace and print the figures. Exit code 0 when the two layers kept the promise."""
    request = ComparisonRequest(**{name: getattr(given, name) for name in ComparisonRequest.model_fields})
    live = await stampedes.comparisons.start(terms_of(request))
    await live.finished()
    print_result(live.document, summary="state seed strategies title booked rejected oversold undersold elapsed_ms")
    ours = [each for each in live.document["strategies"] if each["name"].startswith("two_layers")]
    return 0 if len(ours) == 2 and not any(each["oversold"] or each["undersold"] for each in ours) else 1


def _controls_arguments(parser: ArgumentParser) -> None:
    parser.epilog = (
        "You can run the command during a real sale. A connection pooler must allow it two connections to Postgres.\n"
        "It exits with 1 if a check does not notice that its safeguard is gone.\n\n"
        "example: quartet frontrow controls"
    )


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
