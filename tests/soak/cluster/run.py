"""The soak from beginning to end: the start, load with faults, the end of all orders, and the judgement."""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Final

import httpx
import trio
from trio.to_thread import run_sync

from host.config.toml_text import toml_value
from plugins.raft.sim.history import Seen
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock
from tests.plugins.gateway.budgets.meter import PRICE, Meter, running_meter
from tests.soak import buyers, lab_users, spenders
from tests.soak.buyers import Crowd
from tests.soak.chatters import Chatter, Watcher
from tests.soak.cluster import recounts
from tests.soak.cluster.deployment import Deployment
from tests.soak.cluster.faults import NAMES, Faults
from tests.soak.cluster.front import Drawer, Front, route_to
from tests.soak.cluster.payments import StripeBuyer, run_webhooks
from tests.soak.cluster.probes import ROOM, Probes
from tests.soak.cluster.programs import Program
from tests.soak.cluster.times import Time, times_of
from tests.soak.drawers import Board
from tests.soak.lab_users import LabUser
from tests.soak.recount import recount_once_ended
from tests.soak.run import DEFECTS
from tests.soak.site import PATIENCE_S
from tests.soak.visitors import SAMPLES_MAX, Tally

BUYERS: Final = 6
CHATTERS: Final = 4
LAB_USERS: Final = 2
DRAWERS: Final = 4
WATCHERS: Final = 3
PAUSE_FACTOR: Final = 6.0
"""All parts share one machine. A load that fills two cores would measure their queues instead of the recovery."""
CRASH_LINES_MAX: Final = 60
_LOGGED_500: Final = re.compile(r'"status": 500\b')


@dataclass(frozen=True)
class Outcome:
    """`problems` has the broken promises, except for those about time, which `times` has."""

    seed: int
    seconds: float
    times: list[Time]
    problems: list[str]
    counts: dict[str, int]

    @property
    def misses(self) -> list[str]:
        """All that fails the soak."""
        return [*self.problems, *(time.miss for time in self.times if time.miss)]


class DirectLabUser(LabUser):
    """Asks the first host itself. nginx may send a request to the other host's lab at any time, unnoticed."""

    def __init__(self, http: httpx.AsyncClient, *others: Any) -> None:
        super().__init__(*others)
        self._http = http

    @property
    def http(self) -> httpx.AsyncClient:
        return self._http


async def soak(
    folder: Path, seconds: float, seed: int, faults: Sequence[str] | None, say: Callable[[str], None]
) -> Outcome:
    """Run it with these faults, or with all in the seed's order. A broken promise is in the outcome."""
    lot, stripe, began_s = Random(seed), StripeMock(), trio.current_time()
    shuffled = lot.sample(NAMES, len(NAMES))

    def say_when(line: str) -> None:
        say(f"{trio.current_time() - began_s:4.0f} s  {line}")

    # Postgres and PgBouncer run as another user when this one is root.
    await trio.Path(folder).chmod(0o755)
    with running_meter() as meter, ExitStack() as stack:
        async with trio.open_nursery() as nursery:
            await nursery.start(stripe.run)
            deployment = await run_sync(Deployment, folder, stack, _settings(folder, meter, stripe))
            front = Front(deployment, Tally(), pause_factor=PAUSE_FACTOR)
            try:
                times = await _load_and_judge(front, meter, stripe, faults or shuffled, seconds, lot, say_when)
            finally:
                await front.http.aclose()
            nursery.cancel_scope.cancel("the soak has ended")
    return Outcome(seed, seconds, times, front.tally.broken, dict(sorted(front.tally.counts.items())))


async def _load_and_judge(
    front: Front,
    meter: Meter,
    stripe: StripeMock,
    names: Sequence[str],
    seconds: float,
    lot: Random,
    say: Callable[[str], None],
) -> list[Time]:
    def own() -> Random:
        return Random(lot.random())

    deployment, tally, history = front.deployment, front.tally, list[Seen]()
    sold, accounts = await buyers.open_sale(front), spenders.Accounts(meter)
    probes = Probes(front, stripe, sold, accounts)
    await probes.prepare()
    faults = Faults(front, probes, sold.event_id, own(), say)
    board = Board(front, tally, own(), DRAWERS, partial(Drawer, front.nginx))
    records = recounts.Records(sold, stripe, accounts, board.acknowledged)
    records.strokes[ROOM] = probes.acknowledged
    async with front.client_of(route_to("lab", deployment.hosts[0].port)) as lab, trio.open_nursery() as nursery:
        for visitor in (
            *(StripeBuyer(front, tally, own(), sold, number, stripe) for number in range(BUYERS)),
            *(Chatter(front, tally, own(), number) for number in range(CHATTERS)),
            *(DirectLabUser(lab, front, tally, own(), history, number) for number in range(LAB_USERS)),
            *(Watcher(front, tally, own()) for _ in range(WATCHERS)),
            Crowd(front, tally, own(), sold),
            spenders.Spender(front, tally, own(), accounts),
            board,
        ):
            nursery.start_soon(visitor.run)
        nursery.start_soon(run_webhooks, front, tally, stripe)
        say("everybody comes")
        front.let_in()
        await faults.measure_whole()
        await faults.run(names, seconds)
        times = times_of(faults.recoveries, front.failures, trio.current_time())
        say("everybody leaves, and the last orders end")
        await front.close()
        unsettled = partial(recounts.unsettled_money, records=records)
        await recount_once_ended(deployment.database.conninfo, PATIENCE_S, unsettled)
        await buyers.settle(front, tally, sold)
        await lab_users.settle(front, tally, history)
        nursery.cancel_scope.cancel("everybody has left")
    for name, count in spenders.settle(tally, accounts).items():
        tally.note(f"budgets: {name}", count)
    tally.note("payments", len(stripe.intents))
    say("the hosts stop, and everything is recounted")
    for pooler in deployment.database.poolers:
        pooler.require_no_crash()
    await _stop_hosts(deployment, tally)
    tally.broken += await run_sync(lambda: [*_losses(deployment, records), *_defects(deployment)])
    return times


def _settings(folder: Path, meter: Meter, stripe: StripeMock) -> list[str]:
    """What the load needs beyond the manual's file: its providers, short holds, and no limit on its one address."""
    (folder / "stripe-key").write_text(KEY)
    (folder / "stripe-webhook-secret").write_text(WEBHOOK_SECRET)
    values = {
        "server.rate_limit.requests_per_s": "off",
        "overview.prove_at_start": False,
        "plugins.frontrow.samples": False,
        "plugins.frontrow.hold_ttl": "10s",
        "plugins.frontrow.payment_ttl": "10s",
        "plugins.frontrow.public_url": "https://127.0.0.1",
        "plugins.frontrow.stripe_url": stripe.address,
        "plugins.frontrow.stripe_key.file": str(folder / "stripe-key"),
        "plugins.frontrow.stripe_webhook_secret.file": str(folder / "stripe-webhook-secret"),
        # All processes share the machine's cores, so the lab's nodes often wait longer than the default.
        "plugins.raft.election_timeout": "1s",
        "plugins.raft.heartbeat": "200ms",
        "plugins.gateway.providers_from_environment": False,
        "plugins.gateway.require_keys": False,
        "plugins.gateway.simulated.enabled": "on",
        "plugins.gateway.providers.meter.base_url": meter.url,
        "plugins.gateway.prices.m": PRICE,
    }
    return [f"{key}={toml_value(value)}" for key, value in values.items()]


async def _stop_hosts(deployment: Deployment, tally: Tally) -> None:
    async def stop(host: Program) -> None:
        if exit_code := await run_sync(host.stop):
            tally.broken.append(f"hosts: {host.name} ended with {exit_code}")

    async with trio.open_nursery() as nursery:
        for host in deployment.hosts:
            nursery.start_soon(stop, host)


def _losses(deployment: Deployment, records: recounts.Records) -> Iterator[str]:
    conninfo = deployment.database.conninfo
    for name, found in recounts.recount(conninfo, records).items():
        yield from (f"{name}: {line}" for line in found[:SAMPLES_MAX])
    yield from (f"{name}: the recount overlooks a planted loss" for name in recounts.blind_recounts(conninfo, records))


def _defects(deployment: Deployment) -> Iterator[str]:
    """The first lines of each log that tell of a 500 or a crash. A crash's file is quoted, because it is not kept."""
    for host in deployment.hosts:
        for log in (host.log, *(deployment.folder / host.name).glob("data/crashes*.log")):
            lines = log.read_text().splitlines()
            found = [line for line in lines if _LOGGED_500.search(line) or any(mark in line for mark in DEFECTS)]
            shown = lines[:CRASH_LINES_MAX] if found and log != host.log else found[:5]
            yield from (f"hosts: {log.relative_to(deployment.folder)} says {line[:400]}" for line in shown)
