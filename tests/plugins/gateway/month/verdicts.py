"""The three promises, judged by the provider's account and by what the gateway shows its operator."""

import threading
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Any, Final

from tests.plugins.gateway.month.account import Account, Charge
from tests.plugins.gateway.month.provider import DIRECT, GATEWAY

TOLERANCE: Final = 0.01
REFUSED: Final = "1. Work that succeeds directly failed while the budget could pay"
BILL: Final = "2. The bill differs from the provider's without saying so"
OVERSPENT: Final = "3. A budget was exceeded by more than one request"
HOST: Final = "The host logged a defect, or refused its operator"


@dataclass(frozen=True)
class Budget:
    """The money of a key or a team, per `day` or `month`."""

    name: str
    people: tuple[str, ...]
    usd: float
    period: str

    def covers(self, charge: Charge, day: date) -> bool:
        is_in_period = charge.day == day if self.period == "day" else charge.day.replace(day=1) == day.replace(day=1)
        return charge.customer == GATEWAY and charge.person in self.people and is_in_period


class Verdicts:
    """`faults` has the examples of each kind of fault, and `counts` says what the month has tried."""

    def __init__(self, account: Account, budgets: Iterable[Budget]) -> None:
        self.faults: dict[str, list[str]] = defaultdict(list)
        self.counts: Counter[str] = Counter()
        self.is_host_dead = False
        self.is_price_missing = False
        """A new model is out, and the operator has not loaded its price yet."""
        self._account, self._budgets = account, list(budgets)
        self._lock = threading.Lock()

    def fault(self, kind: str, example: str) -> None:
        with self._lock:
            self.faults[kind].append(example)

    def count(self, what: str) -> None:
        with self._lock:
            self.counts[what] += 1

    def compare(self, job: str, work: str, expected: str, answer: str) -> bool:
        """Judge the gateway's answer by the direct one. True if they are the same."""
        if answer == expected:
            self.count(f"answered: {work}")
        elif self.is_host_dead:
            self.count("cut by a kill")
        elif self.is_price_missing and "price" in answer:
            self.count("refused until the price came")
        elif ("budget" in answer or "insufficient_quota" in answer) and not self._can_pay(job):
            self.count(f"refused on a spent budget: {work}")
        else:
            person, today = job.partition("-")[0], self._account.today()
            said = f"{today}, {job}, with ${self.owed(today, person):.2f} spent that day: {answer[:300]}"
            self.fault(f"{REFUSED}: {work}", said)
        return answer == expected

    def _can_pay(self, job: str) -> bool:
        charges, today = list(self._account.charges), self._account.today()
        usd = sum(charge.usd for charge in charges if (charge.customer, charge.job) == (DIRECT, job))
        return not usd or all(
            usd + sum(charge.usd for charge in charges if budget.covers(charge, today)) <= budget.usd * (1 - TOLERANCE)
            for budget in self._budgets
            if job.partition("-")[0] in budget.people
        )

    def _charges(self, day: date, person: str) -> list[Charge]:
        return [
            each for each in self._account.charges if (each.customer, each.day, each.person) == (GATEWAY, day, person)
        ]

    def owed(self, day: date, person: str) -> float:
        """What the provider charges the gateway for one person's day."""
        return sum(charge.usd for charge in self._charges(day, person))

    def differences(self, day: date, rows: list[dict[str, Any]], unsettled_usd: Mapping[str, float]) -> Iterator[str]:
        """Where the spend report of a day, by key and model, differs by more than it shows as unknown or unsettled."""
        people = {row["key"] for row in rows} | {charge.person for charge in self._account.charges}
        for person in sorted(people):
            own, charges = [row for row in rows if row["key"] == person], self._charges(day, person)
            billed, owed = sum(row["nano_usd"] for row in own) / 1e9, sum(charge.usd for charge in charges)
            shown = unsettled_usd.get(person, 0)
            for row in own:
                # The gateway cannot be wrong by more than so many of the model's dearest requests.
                costs = sorted((each.usd for each in charges if row["model"].endswith(each.model)), reverse=True)
                shown += sum(costs[: row.get("unpriced_requests", 0)])
            if not owed * (1 - TOLERANCE) - shown <= billed <= owed * (1 + TOLERANCE):
                yield f"{day}, {person}: ${billed:.4f} billed, ${shown:.4f} unknown or unsettled, ${owed:.4f} owed"

    def check_budgets(self, day: date) -> None:
        for budget in self._budgets:
            costs = [charge.usd for charge in self._account.charges if budget.covers(charge, day)]
            if sum(costs) - max(costs, default=0) > budget.usd:
                said = f"{day}: ${sum(costs):.2f} of ${budget.usd:.2f}; the dearest request cost ${max(costs):.2f}"
                self.fault(f"{OVERSPENT}: {budget.name}", said)

    def report(self) -> str:
        """Each kind of fault with its first examples. Empty without faults."""
        kinds = sorted(self.faults.items())
        return "\n".join(f"{kind} ({len(found)} times)\n    " + "\n    ".join(found[:3]) for kind, found in kinds)
