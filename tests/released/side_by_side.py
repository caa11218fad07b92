"""Upgrades a site of two hosts under load, by the steps of docs/operating/upgrades.md, and recounts everything."""

import re
from collections import Counter
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Final

import httpx
import psycopg
import trio
from trio.to_thread import run_sync

from host.api import TrioTransport
from plugins.raft.sim.history import Seen
from tests.plugins.frontrow.mail_server import MailServer
from tests.plugins.frontrow.stripe_mock import KEY, WEBHOOK_SECRET, StripeMock
from tests.plugins.gateway.budgets.meter import running_meter
from tests.plugins.liveboard.conftest import Client
from tests.ports import free_port
from tests.released.reading import ADMIN
from tests.released.releases import Installation
from tests.servers.smtp import Controller
from tests.soak import buyers, lab_users, sale, spenders
from tests.soak.clerks import OFFICE, GroupClerk, open_office
from tests.soak.cluster import recounts
from tests.soak.cluster.payments import StripeBuyer, run_webhooks
from tests.soak.cluster.programs import Program
from tests.soak.drawers import Board
from tests.soak.recount import recount_once_ended
from tests.soak.run import DEFECTS
from tests.soak.site import CLIENT_LIMITS, CLIENT_TIMEOUT_S, PATIENCE_S, Site
from tests.soak.visitors import Tally

WORK: Final = {"frontrow": ("orders confirmed", "office sell: 303"), "raft": ("commands of the lab",), "liveboard": ()}
"""What the load must get done anew after each step, by plugin."""
STEP_S: Final = 6.0
"""The load also runs this long after each step, so that every periodic task of a host has met the schema."""
_WRONG_INVOICES: Final = """
    SELECT id::text, state, price FROM frontrow.orders AS paid
     WHERE state IN ('confirmed', 'refunded') AND CASE state WHEN 'confirmed' THEN price ELSE 0 END <> (
           SELECT coalesce(sum(CASE kind WHEN 'invoice' THEN total ELSE -total END), 0)
             FROM frontrow.invoices WHERE order_id = paid.id)"""


@dataclass
class _Balancer(Site):
    """Sends requests to the `serving` hosts in turn, the lab's to the first, and imports to `upgraded`.

    It repeats none.
    """

    tally: Tally
    serving: list[Installation] = field(default_factory=list)
    waiting: Counter[str] = field(default_factory=Counter)
    """The requests of each host that have no answer yet."""
    upgraded: Installation | None = None
    _turn: int = 0

    def __post_init__(self) -> None:
        self._http = self._new_client()
        self.is_running.set()

    @asynccontextmanager
    async def choose(self, path: str) -> AsyncIterator[Installation]:
        self._turn += 1
        host = self.serving[0 if path.startswith("/api/raft") else self._turn % len(self.serving)]
        if self.upgraded and path.endswith("/import"):
            host = self.upgraded
        self.waiting[host.name] += 1
        try:
            yield host
        finally:
            self.waiting[host.name] -= 1

    def _new_client(self) -> httpx.AsyncClient:
        transport = _Judging(self)
        return httpx.AsyncClient(
            base_url="http://127.0.0.1", headers=ADMIN, transport=transport, timeout=CLIENT_TIMEOUT_S
        )


class _Judging(httpx.AsyncBaseTransport):
    """Takes a lost connection and every status from 500 on for a breach."""

    def __init__(self, site: _Balancer) -> None:
        self._site = site
        self._inner = TrioTransport(limits=CLIENT_LIMITS)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        async with self._site.choose(request.url.path) as host:
            request.url = request.url.copy_with(port=host.port)
            asked = f"{request.method} {request.url.path} at {host.name}, sent at {datetime.now(UTC):%H:%M:%S}"
            try:
                answer = await self._inner.handle_async_request(request)
            except httpx.TransportError as error:
                self._site.tally.breach(f"failed: {asked}: {error!r}")
                raise
        if answer.is_server_error:
            self._site.tally.breach(f"failed: {asked}: {answer.status_code} {(await answer.aread())[:150]!r}")
        return answer

    async def aclose(self) -> None:
        await self._inner.aclose()


class _Drawer(Client):
    """Takes the next host for each connection."""

    def __init__(self, site: _Balancer, name: str) -> None:
        super().__init__(name)
        self._site = site

    @asynccontextmanager
    async def connected_raw(self, url: str, room: str) -> AsyncIterator[Any]:
        async with self._site.choose("/api/liveboard") as host:
            url = host.url
        async with super().connected_raw(url, room) as socket:
            yield socket


class _ImportingClerk(GroupClerk):
    """Also imports tickets and issues unpaid ones, once a host can. Both hosts then refund and exchange them.

    The clerk also reads the reports, for which the checkout has new views.
    """

    async def visit(self) -> None:
        if not self.house.upgraded:
            await self.pause(0.2)
            return
        event_id, seats, area = self._events[0]
        table = f"seat,code\n{self.lot.choice(list(seats.values()))},old-{self.lot.getrandbits(64)}\n"
        form = {"table": table, "confirm": "", "form_token": self._token}
        page = await self.http.post(f"{OFFICE}/performances/{event_id}/import", data=form)
        if self.tally.check("imports", page, 200) and "Imported tickets: 1" in page.text:
            self.tally.note("imported tickets")
        deadline = {"until": "2999-01-01T10:00", "form_token": self._token}
        form = deadline | {f"area-{area}": 1, "method": "reserved", "name": "Class 5a", "language": "en"}
        sold = await self.http.post(f"{OFFICE}/performances/{event_id}/sell", data=form)
        if order := re.search(r"/orders/[\w-]{36}", sold.headers.get("location", "")):
            await self._send(f"{order[0]}/reservation", deadline | {"on_account": "yes"})
        for report in ("/", "/money"):
            self.tally.check("reports", await self.http.get(OFFICE + report), 200)
        await super().visit()


class _Upgrade:
    """The operator. `programs` are the processes that run now, by host."""

    def __init__(self, site: _Balancer, hosts: list[Installation], stack: ExitStack, plugins: list[str]) -> None:
        self.programs: dict[str, Program] = {}
        self._site = site
        self._hosts = hosts
        self._stack = stack
        self._plugins = plugins

    async def run(self, old: str, new: str) -> None:
        first, second = self._hosts
        await self.command(new, "check-config")
        for plugin in self._plugins:
            await self.command(new, "plugins", "check", plugin)
        self._site.let_in()
        await self._let_load_run()
        await self.command(old, "dump", "before.dump")
        # The second step is no part of the manual. A restarted plugin or a replaced worker checks the schema alike.
        for host, version in ((first, new), (second, old), (second, new)):
            await self.stop(host)
            await self.start(host, version)
            self._site.upgraded = first
            await self._let_load_run()

    async def command(self, version: str, *words: str) -> None:
        done = await run_sync(self._hosts[0].run, version, *words)
        if done.returncode:
            self._site.tally.breach(f"{version}: quartet {' '.join(words)} failed: {done.stdout[-600:]}")

    async def start(self, host: Installation, version: str) -> None:
        program = self.programs[host.name] = host.program(version)
        self._stack.callback(program.kill)
        await run_sync(program.start)
        async with httpx.AsyncClient(timeout=CLIENT_TIMEOUT_S) as http:
            ready = await http.get(f"{host.url}/readyz")
        if not ready.is_success:
            self._site.tally.breach(f"{program.name} has started, and is not ready: {ready.text}")
        self._site.serving.append(host)

    async def stop(self, host: Installation) -> None:
        self._site.lab_life += host is self._site.serving[0]
        self._site.serving.remove(host)
        while self._site.waiting[host.name]:  # noqa: ASYNC110  Requests have no event.
            await trio.sleep(0.05)
        program = self.programs.pop(host.name)
        if exit_code := await run_sync(program.stop):
            self._site.tally.breach(f"{program.name} ended with {exit_code}")

    async def _let_load_run(self) -> None:
        tally = self._site.tally
        before = tally.counts.copy()
        work = [name for plugin in self._plugins for name in WORK[plugin]]
        await trio.sleep(STEP_S)
        with trio.move_on_after(PATIENCE_S):
            while not tally.broken and any(tally.counts[name] == before[name] for name in work):  # noqa: ASYNC110
                await trio.sleep(0.1)
            return
        tally.breach(f"the load got none of this done: {[name for name in work if tally.counts[name] == before[name]]}")


async def upgrade(folder: Path, postgres_url: str, redis_url: str, old: str, new: str) -> Tally:
    """Upgrade from one version to another. Whatever went wrong is in the tally's `broken`.

    FrontRow's migration since the last release is breaking, so it takes part only if both versions are the same.
    """
    has_frontrow = old == new
    plugins = [name for name in WORK if has_frontrow or name != "frontrow"]
    tally, stripe, lot = Tally(), StripeMock(), Random(1)
    site = _Balancer(tally, pause_factor=4.0)
    with running_meter() as meter, ExitStack() as stack:
        async with trio.open_nursery() as nursery:
            await nursery.start(stripe.run)
            settings = {"postgres.url": postgres_url, "redis.url": redis_url} | _settings(folder, stripe)
            settings |= _serve_mail(stack) | {"plugins.frontrow.enabled": has_frontrow}
            hosts = [Installation(folder, name, settings) for name in ("first", "second")]
            operator = _Upgrade(site, hosts, stack, plugins)
            for host in hosts:
                await operator.start(host, old)
            history = list[Seen]()
            board = Board(site, tally, Random(lot.random()), 3, partial(_Drawer, site))
            records = recounts.Records(buyers.Sold(), stripe, spenders.Accounts(meter), board.acknowledged)
            visitors = [lab_users.LabUser(site, tally, Random(lot.random()), history, 0), board]
            if has_frontrow:
                records = replace(records, sold=await buyers.open_sale(site))
                visitors += await _buyers_and_clerks(site, records, lot)
                nursery.start_soon(run_webhooks, site, tally, stripe)
            for visitor in visitors:
                nursery.start_soon(visitor.run)
            await operator.run(old, new)
            await site.close()
            if has_frontrow:
                unsettled = partial(_unsettled, records=records)
                await recount_once_ended(postgres_url, STEP_S * 3 if tally.broken else PATIENCE_S, unsettled)
                await buyers.settle(site, tally, records.sold)
            await lab_users.settle(site, tally, history)
            nursery.cancel_scope.cancel("everybody has left")
        await site.http.aclose()
        for host in hosts:
            await operator.stop(host)
    losses = _losses if has_frontrow else recounts.lost_strokes
    tally.broken += await run_sync(lambda: [*losses(postgres_url, records), *_defects(folder)])
    return tally


async def _buyers_and_clerks(site: _Balancer, records: recounts.Records, lot: Random) -> list[Any]:
    visitors: list[Any] = [
        StripeBuyer(site, site.tally, Random(lot.random()), records.sold, number, records.stripe) for number in range(3)
    ]
    form_token = await open_office(site)
    for clerk, most in ((GroupClerk, None), (_ImportingClerk, 10)):
        event = await sale.open_event(site, most)
        visitors.append(
            clerk(site, site.tally, Random(lot.random()), [(event.id, event.names, event.area)], form_token)
        )
    return visitors


def _serve_mail(stack: ExitStack) -> dict[str, Any]:
    """Start a mail server, and return the settings for it."""
    server = Controller(MailServer(), "127.0.0.1", free_port(), ready_timeout=60)
    server.start()
    stack.callback(server.stop)
    settings = {"server": f"127.0.0.1:{server.port}", "security": "none", "from": "tickets@example.org"}
    return {f"plugins.frontrow.mail_{name}": value for name, value in settings.items()}


def _settings(folder: Path, stripe: StripeMock) -> dict[str, Any]:
    (folder / "stripe-key").write_text(KEY)
    (folder / "stripe-webhook-secret").write_text(WEBHOOK_SECRET)
    return {
        "server.drain_delay": "1s",
        "overview.prove_at_start": False,
        "plugins.frontrow.samples": False,
        "plugins.frontrow.hold_ttl": "10s",
        "plugins.frontrow.payment_ttl": "10s",
        "plugins.frontrow.public_url": "https://127.0.0.1",
        "plugins.frontrow.stripe_url": stripe.address,
        "plugins.frontrow.stripe_key.file": str(folder / "stripe-key"),
        "plugins.frontrow.stripe_webhook_secret.file": str(folder / "stripe-webhook-secret"),
        # On a busy machine the lab's nodes may wait long for their turn.
        "plugins.raft.election_timeout": "3s",
        "plugins.raft.heartbeat": "200ms",
        # Its migration is breaking, so a site that uses it stops all hosts.
        "plugins.gateway.enabled": False,
    }


def _unsettled(conninfo: str, records: recounts.Records) -> list[str]:
    return [*recounts.unsettled_money(conninfo, records), *_invoices(conninfo), *_mails(conninfo)]


def _invoices(conninfo: str) -> list[str]:
    with psycopg.connect(conninfo) as connection:
        wrong = connection.execute(_WRONG_INVOICES).fetchall()
    return [f"invoices: {len(wrong)} orders have other documents than their price, such as {wrong[0]}"] if wrong else []


def _mails(conninfo: str) -> list[str]:
    with psycopg.connect(conninfo) as connection:
        states = {row[0] for row in connection.execute("SELECT state FROM frontrow.mails")}
    return [] if "sent" in states and "due" not in states else [f"e-mails: their states are {states}"]


def _losses(conninfo: str, records: recounts.Records) -> Iterator[str]:
    for name, found in recounts.recount(conninfo, records).items():
        yield from (f"{name}: {line}" for line in found[:5])
    yield from _invoices(conninfo)
    yield from _mails(conninfo)


def _defects(folder: Path) -> Iterator[str]:
    """The first lines of each log that tell of a crash."""
    for log in sorted(folder.glob("*.log")):
        found = [line for line in log.read_text().splitlines() if any(x in line for x in (*DEFECTS, "plugin failed"))]
        yield from (f"{log.name} says {line[:300]}" for line in found[:3])
