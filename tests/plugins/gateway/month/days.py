"""The calendar: the team's ordinary day, and the events of the month."""

import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, date, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any, Final

from tests.plugins.frontrow.life.clock import Clock
from tests.plugins.gateway.month.account import GPT, MINI, NEW_MODEL, Account, Charge, claude_prices
from tests.plugins.gateway.month.provider import GATEWAY, Gate, Provider
from tests.plugins.gateway.month.serving import serving
from tests.plugins.gateway.month.site import Site
from tests.plugins.gateway.month.team import PATIENCE_S, SUB_AGENTS, Team, together
from tests.plugins.gateway.month.tool_servers import ToolServers
from tests.plugins.gateway.month.verdicts import BILL, Budget, Verdicts
from tests.ports import free_port
from tests.released.releases import CHECKOUT, LAST

TEAM: Final = Budget("shop", ("ann", "ben", "cam", "eve"), 400, "month")
KEYS: Final = (
    Budget("ann", ("ann",), 5, "day"),
    Budget("ben", ("ben",), 10, "day"),
    Budget("cam", ("cam",), 5, "month"),
    Budget("eve", ("eve",), 2, "day"),
)
"""Ann has Claude Code, Ben Codex, Cam the chat app and the batches, and Eve Realtime. Dee has no budget and no team."""
LONG_TURN_S: Final = 7
BILL_WAIT_S: Final = 15
"""How long the bill may take to arrive. Only a fault uses it up."""
CALLS_AT_ONCE: Final = 12
RUNAWAY_TURNS: Final = 40
"""More than any budget pays for."""


@dataclass
class Month:
    """`version` is the version under judgement. `turns` sets the length of each piece of work."""

    clock: Clock
    account: Account
    servers: ToolServers
    site: Site
    team: Team
    verdicts: Verdicts
    version: str
    turns: int

    def shift(self) -> None:
        """All five work at the same time."""
        team, turns = self.team, self.turns
        works = [
            partial(team.codex, "ben", turns),
            partial(team.chat, "cam", 3 * turns),
            team.batch("cam", 4 * turns),
            partial(team.call, "eve", turns),
            partial(team.tools, "ben"),
            partial(team.sub_agent, "dee", turns),
            partial(team.claude_session, "ann", turns),
        ]
        together(works)

    def upgrade(self) -> None:
        """The host stops while a batch is open. The day's spend must carry over."""
        collect = self.team.batch("cam", 40)
        self.site.stop()
        self.site.start(self.version)
        collect()

    def long_turn(self) -> None:
        """Sub-agents and a title start while the model thinks about a turn."""
        gate = Gate()

        def think() -> None:
            gate.reached.wait(PATIENCE_S)
            time.sleep(LONG_TURN_S)
            gate.opened.set()

        together([think, partial(self.team.claude_session, "ann", 1, gate)])

    def priority(self) -> None:
        self.team.codex("ben", 3, service_tier="priority")

    def deploy_tools(self) -> None:
        self.servers.deploy()
        together(partial(self.team.tools, person) for person in ("ann", "dee"))

    def new_model(self) -> None:
        """Claude Code gets a new default model. The operator loads its price after the first requests."""
        self.account.announce(NEW_MODEL, claude_prices(4))
        self.team.model, self.verdicts.is_price_missing = NEW_MODEL, True
        for person in ("ann", "dee"):
            self.team.sub_agent(person, 2)
        self.check_bill(self.account.today())
        self.site.load_prices(self.account.price_list())
        self.verdicts.is_price_missing = False

    def change_prices(self) -> None:
        """One price falls now, and one rises at midnight. The morning's requests keep their prices."""
        self.account.announce(MINI, {kind: usd / 2 for kind, usd in self.account.prices[MINI].items()})
        dearer = {kind: usd * 1.2 for kind, usd in self.account.prices[GPT].items()}
        self.account.announce(GPT, dearer, self.account.today() + timedelta(days=1))
        self.site.load_prices(self.account.price_list())

    def runaway(self) -> None:
        """Agents and calls go on until their budgets stop them. Free work and other keys must go on."""
        agents = [partial(self.team.sub_agent, "ann", RUNAWAY_TURNS, 9_000)] * SUB_AGENTS
        together(agents + [partial(self.team.call, "eve", RUNAWAY_TURNS)] * CALLS_AT_ONCE)
        self.team.call("eve", 1)
        self.team.free_work("ann")

    def kill(self) -> None:
        """kill -9 during turns of Claude Code, a call and a batch. The team works on before the operator settles."""
        gates = turn, call, line = Gate(), Gate(), Gate()
        first = len(self.account.charges)
        collect = self.team.batch("cam", 4, line)
        agents = [partial(self.team.sub_agent, "ann", 1, gate=turn)] * SUB_AGENTS
        cut = threading.Thread(target=together, args=([*agents, partial(self.team.call, "eve", 1, call)],))
        cut.start()
        for gate in gates:
            gate.reached.wait(PATIENCE_S)
        time.sleep(1)
        self.verdicts.is_host_dead = True
        self.site.kill()
        for gate in gates:
            gate.opened.set()
        cut.join()
        self.verdicts.is_host_dead = False
        lost = [charge for charge in self.account.charges[first:] if charge.customer == GATEWAY]
        self.site.start(self.version)
        together([self.shift, collect])
        self.check_bill(today := self.account.today(), lost)
        rows = self.billed_rows(today)
        for person, usd in self.site.unsettled_usd().items():
            if usd:
                billed = sum(row["nano_usd"] for row in rows if row["key"] == person) / 1e9
                self.site.settle(person, max(0, self.verdicts.owed(today, person) - billed))
                self.verdicts.count("settled")

    def billed_rows(self, day: date) -> list[dict[str, Any]]:
        """The spend report without the estimates for interrupted requests."""
        return [row for row in self.site.spend(day) if row["model"] != "(interrupted requests)"]

    def check_bill(self, day: date, lost: Sequence[Charge] = (), wait_s: float = BILL_WAIT_S) -> None:
        deadline_s = time.monotonic() + wait_s
        while True:
            # What the gateway shows as unsettled is an estimate, which may be below the cost of the lost requests.
            shown = self.site.unsettled_usd() if lost else {}
            costs = {person: sum(each.usd for each in lost if each.person == person) for person in shown}
            unsettled = {person: max(usd, costs[person]) for person, usd in shown.items() if usd}
            rows = self.billed_rows(day) if lost else self.site.spend(day)
            found = list(self.verdicts.differences(day, rows, unsettled))
            if not found or time.monotonic() > deadline_s:
                break
            time.sleep(0.2)
        for each in found:
            if each not in self.verdicts.faults.get(BILL, ()):
                self.verdicts.fault(BILL, each)

    def live(self, calendar: Sequence[Sequence["Event"]]) -> None:
        """Go through the days. At the end, all bills are read again."""
        first = self.account.today()
        for number, events in enumerate(calendar):
            self.clock.advance(24 * 3600 if number else 0)
            self.account.begin_day()
            for event in events:
                began_s = time.monotonic()
                event(self)
                print(f"{self.account.today()} {event.__name__}: {time.monotonic() - began_s:.1f} s", flush=True)
            self.check_bill(self.account.today())
            self.verdicts.check_budgets(self.account.today())
            self.verdicts.count("days")
        for number in range(len(calendar)):
            self.check_bill(first + timedelta(days=number), wait_s=0)
        self.site.stop()
        self.site.read_logs()


Event = Callable[[Month], None]
SHORT: Final[Sequence[Sequence[Event]]] = (
    (Month.shift, Month.upgrade, Month.long_turn, Month.priority, Month.deploy_tools, Month.runaway),
    (Month.new_model, Month.shift, Month.change_prices, Month.shift),
    (Month.kill, Month.runaway),
)
"""Each event once, in three days."""
_EVENTS: Final[Mapping[int, Sequence[Event]]] = {
    3: (Month.upgrade,),
    4: (Month.long_turn, Month.priority),
    5: (Month.deploy_tools,),
    6: (Month.runaway,),
    8: (Month.kill,),
    11: (Month.new_model,),
    13: (Month.runaway,),
    15: (Month.change_prices,),
    17: (Month.deploy_tools, Month.deploy_tools),
    19: (Month.kill, Month.runaway),
    22: (Month.long_turn, Month.deploy_tools),
    25: (Month.change_prices, Month.kill),
    28: (Month.runaway,),
}
WHOLE: Final[Sequence[Sequence[Event]]] = [(Month.shift, *_EVENTS.get(day, ()), Month.shift) for day in range(1, 32)]


@contextmanager
def open_month(version: str = CHECKOUT, workers: int = 1, turns: int = 1) -> Iterator[Month]:
    """A site that runs the last release, on the morning of the first day of next month."""
    with tempfile.TemporaryDirectory(prefix="quartet-month-", dir="/tmp") as name:
        folder, port = Path(name), free_port()
        # Postgres has another user, and reads the clock here.
        folder.chmod(0o755)
        clock, url = Clock(folder), f"http://127.0.0.1:{port}"
        start = (datetime.now(UTC).replace(day=1) + timedelta(days=32)).replace(day=1, hour=8, minute=0)
        clock.advance(int(start.timestamp() - time.time()))
        account = Account(clock.now)
        provider, verdicts = Provider(account), Verdicts(account, [TEAM, *KEYS])
        with (
            serving(provider.app, port),
            ToolServers() as servers,
            Site(folder, clock, verdicts) as site,
            Team(provider, url, servers, verdicts) as team,
        ):
            servers.deploy()
            site.install(url, servers.urls, workers)
            site.start(LAST)
            site.ask("PUT", f"/teams/{TEAM.name}", json={"budget_usd": TEAM.usd, "budget_period": TEAM.period})
            keys = [
                {"name": key.name, "budget_usd": key.usd, "budget_period": key.period, "team": TEAM.name}
                for key in KEYS
            ]
            for key in [*keys, {"name": "dee"}]:
                team.routes[key["name"]] = team.route(site.url, site.ask("POST", "/keys", json=key)["key"])
            yield Month(clock, account, servers, site, team, verdicts, version, turns)
