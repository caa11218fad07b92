"""Decides whether the operations on one key are linearizable.

The check follows all states in which a key can be: when an operation returns, each state in which it cannot have
happened yet is dropped. If none is left, no order of the operations explains what the clients saw. (After G. Lowe,
"Testing for linearizability", 2017, which calls it just-in-time linearization.)
"""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any, Final

STATES_MAX: Final = 200_000


@dataclass(slots=True, eq=False)
class Done:
    """One operation. `returned` is None when nobody knows whether it happened."""

    kind: str
    value: str | None = None
    expected: str | None = None
    called: float = 0.0
    returned: float | None = None
    result: Any = None

    def applied_to(self, state: str | None) -> tuple[bool, str | None]:
        """Whether it can happen in a state with the result that it had, and the state afterwards."""
        if self.kind == "get":
            return state == self.result, state
        if self.kind == "put":
            return True, self.value
        is_changed = (state or "") == self.expected
        return self.returned is None or is_changed == self.result, self.value if is_changed else state


def judge(history: Iterable[Done]) -> str:
    """What a key's history is: "linearizable", "wrong", or "undecided" when there are too many states."""
    events = []
    for done in history:
        if done.returned is None and done.kind == "get":
            continue
        events.append((done.called, 0, done))
        if done.returned is not None:
            events.append((done.returned, 1, done))
    events.sort(key=lambda event: event[:2])
    running: set[Done] = set()
    states: set[tuple[str | None, frozenset[Done]]] = {(None, frozenset())}
    for _, is_return, done in events:
        if not is_return:
            running.add(done)
            continue
        left = list(states)
        seen, states = set(left), set()
        while left:
            value, happened = left.pop()
            if done in happened:
                states.add((value, happened - {done}))
                continue
            for other in running - happened:
                is_possible, after = other.applied_to(value)
                state = after, happened | {other}
                if is_possible and state not in seen:
                    seen.add(state)
                    left.append(state)
            if len(seen) > STATES_MAX:
                return "undecided"
        running.remove(done)
        if not states:
            return "wrong"
    return "linearizable"
