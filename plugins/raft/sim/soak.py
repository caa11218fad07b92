"""Many runs: a soak over seeds, and the search for the first seed that catches a rule's absence."""

from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

from plugins.raft.sim.days import plan_of
from plugins.raft.sim.outcome import Outcome
from plugins.raft.sim.plan import Plan
from plugins.raft.sim.rules import Rule
from plugins.raft.sim.wide.days import slow_plan_of
from plugins.raft.sim.wide.world import WideWorld
from plugins.raft.sim.world import World


class Total(NamedTuple):
    """Totals of several runs. `failures` lists the plans that violated a guarantee, with each violation."""

    runs: int = 0
    events: int = 0
    elections: int = 0
    committed: int = 0
    operations: int = 0
    failures: tuple[tuple[Plan, Outcome], ...] = ()
    exercised: tuple[tuple[str, int], ...] = ()

    def plus(self, plan: Plan, outcome: Outcome) -> "Total":
        """With one run more."""
        return Total(
            self.runs + 1,
            self.events + outcome.events,
            self.elections + outcome.elections,
            self.committed + outcome.committed,
            self.operations + outcome.operations,
            (*self.failures, (plan, outcome)) if outcome.violation else self.failures,
            tuple(sorted((Counter(dict(self.exercised)) + Counter(dict(outcome.exercised))).items())),
        )


def world_of(plan: Plan, *, spec: bool = True) -> World:
    """The world that runs a plan. Raises ValueError for a plan that has problems."""
    return (WideWorld if plan.is_wide else World)(plan, spec=spec)


def soak(
    first: int, count: int, rule: str = "", *, spec: bool = True, is_wide: bool = False
) -> Iterator[tuple[Plan, Outcome]]:
    """Run seeds starting at `first`. Yields after each run so the caller can inspect it or stop."""
    for seed in range(first, first + count):
        plan = (slow_plan_of if is_wide else plan_of)(seed, rule)
        yield plan, world_of(plan, spec=spec).run()


class Found(NamedTuple):
    """How many seeds it took until a rule's absence broke a promise, and which; 0 seeds when none did."""

    rule: Rule
    seeds: int
    plan: Plan
    outcome: Outcome


def search(rule: Rule, seeds_max: int, *, spec: bool) -> Iterator[Found]:
    """Look for the first violation; yields after each run, with 0 seeds for as long as nothing was found."""
    for number, (plan, outcome) in enumerate(soak(rule.first_seed, seeds_max, rule.name, spec=spec), start=1):
        yield Found(rule, number if outcome.violation else 0, plan, outcome)
        if outcome.violation:
            return
