"""Three laws that find facts with two homes. They compare the product with itself, so they need no model of it.

- Restart: after accepted actions, the site behaves as it does after a restart, on each worker, and after a dump and
  a restore into an empty folder.
- Undo: a change and its reversal leave the behaviour as it was.
- Path: what was edited into a state behaves like what was created in that state.

Each plugin brings its own actions, and its own questions to the site.
"""

from collections import Counter
from dataclasses import dataclass, field


class BrokenLawError(AssertionError):
    def __init__(self, law, differences):
        super().__init__("\n  ".join([f"{law}:", *differences]))
        self.law = law


@dataclass
class Tally:
    """How many answers each law has compared, and what else has happened."""

    counts: Counter = field(default_factory=Counter)

    def compare(self, law, expected, found):
        """Both map questions to answers. Each question of `expected` must have the same answer in `found`."""
        assert expected, f"{law} has nothing to compare"
        self.counts[f"answers compared: {law}"] += len(expected)
        differences = [
            f"{question}: {answer} became {found[question]}"
            for question, answer in expected.items()
            if found[question] != answer
        ]
        if differences:
            raise BrokenLawError(law, differences)


async def first_broken_law(judging):
    """Await a judge. Returns its first `BrokenLawError`, or None."""
    broken = None
    try:
        await judging
    except* BrokenLawError as errors:
        broken = errors
        while isinstance(broken, ExceptionGroup):
            broken = broken.exceptions[0]
    return broken


async def shrink(actions, breaks):
    """Leave out actions while `await breaks(actions)` stays true."""
    place = len(actions) - 1
    while place >= 0:
        shorter = [*actions[:place], *actions[place + 1 :]]
        if shorter and await breaks(shorter):
            actions = shorter
        place -= 1
    return actions
