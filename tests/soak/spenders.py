"""Clients that run through small budgets in bursts. The provider counts what each key and team has cost."""

from dataclasses import dataclass, field
from random import Random

import trio

from tests.plugins.gateway.budgets.meter import TOKENS_PER_USD, Meter, question
from tests.soak.site import Site
from tests.soak.visitors import Tally, Visitor

KEY_BUDGET_USD = 2.0
TEAM_BUDGET_USD = 3.0
BURST = 12


@dataclass
class Accounts:
    """The meter, and the names of the keys of each team that was made. `issued` names the keys that a client got."""

    meter: Meter
    teams: dict[str, list[str]] = field(default_factory=dict)
    issued: set[str] = field(default_factory=set)


class Spender(Visitor):
    """Asks with the two keys of a team until their budgets are used up, then makes the next team."""

    def __init__(self, house: Site, tally: Tally, lot: Random, accounts: Accounts) -> None:
        super().__init__(house, tally, lot)
        self._accounts = accounts
        self._keys: dict[str, str] = {}

    async def visit(self) -> None:
        # A team outlives a visit, so that its budget must hold across a kill of the host.
        if not self._keys:
            await self._make_team()
        async with trio.open_nursery() as nursery:
            for name, key in list(self._keys.items()) * (BURST // 2):
                nursery.start_soon(self._ask, name, key)
        await self.pause(1)

    async def _make_team(self) -> None:
        team = f"team{len(self._accounts.teams)}"
        names = self._accounts.teams[team] = [f"{team}-{letter}" for letter in "ab"]
        limits = {"budget_usd": TEAM_BUDGET_USD, "budget_period": "total"}
        if not self.tally.check("budgets", await self.http.put(f"/api/gateway/teams/{team}", json=limits), 200, 504):
            return
        for name in names:
            wanted = limits | {"name": name, "team": team, "budget_usd": KEY_BUDGET_USD}
            made = await self.http.post("/api/gateway/keys", json=wanted)
            # A worker that was away from Postgres may not know the team yet.
            if self.tally.check("budgets", made, 201, 422, 504) and made.status_code == 201:
                self._keys[name] = made.json()["key"]
                self._accounts.issued.add(name)

    async def _ask(self, name: str, key: str) -> None:
        most = self.lot.choice((1000, 4000, 9000))
        body = question(name, words=100, max_tokens=most, tokens=self.lot.randint(1, most), seconds=self.lot.random())
        answer = await self.http.post("/v1/chat/completions", json=body, headers={"authorization": f"Bearer {key}"})
        if not self.tally.check("budgets", answer, 200, 401, 429, 502, 504):
            return
        outcome = "answered" if answer.status_code == 200 else answer.json().get("error", {}).get("code")
        self.tally.note(f"budgets: {outcome}")
        if outcome == "insufficient_quota":
            self._keys.pop(name, None)


def settle(tally: Tally, accounts: Accounts) -> dict[str, int]:
    """No key or team has cost more than its budget and one request."""
    meter, used_up = accounts.meter, 0
    for team, names in accounts.teams.items():
        for who, keys, budget_usd in [(team, names, TEAM_BUDGET_USD), *((n, [n], KEY_BUDGET_USD) for n in names)]:
            cost_usd = sum(meter.tokens[key] for key in keys) / TOKENS_PER_USD
            dearest_usd = max(meter.dearest[key] for key in keys) / TOKENS_PER_USD
            used_up += cost_usd >= budget_usd
            if cost_usd > budget_usd + dearest_usd:
                tally.breach(f"budgets: {who} has cost ${cost_usd:.2f} of ${budget_usd:.2f}")
    return {"teams": len(accounts.teams), "used_up": used_up, "charged": meter.requests.total()}
