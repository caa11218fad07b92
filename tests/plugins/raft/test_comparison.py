"""What hashes prove, who is blamed, and the helper that finds the command."""

import pickle
from concurrent.futures import ThreadPoolExecutor

import pytest

from quartet_raft.comparison import COMPARE, Comparison
from quartet_raft.core.configuration import Configuration
from quartet_raft.core.messages import COMMAND, Entry
from quartet_raft.digests import Digest, Relation, relate
from quartet_raft.machine import CheckedSessions, MachineError
from quartet_raft.testing import ReplicasDiffer, check_machine
from tests.plugins.raft.machines_kit import AnyRoom, Forgetful, NewRegister, Register, Rooms
from tests.plugins.raft.sim.comparing import run_seeds


class Canonical(Register):
    canonical_state = Register.snapshot


class FreezesLate(Rooms):
    def freeze(self):
        yield b""
        yield self.snapshot()


class Shouting(NewRegister):
    def apply(self, command: bytes) -> bytes:
        return super().apply(self.value.upper() if command == b"new" else command)


class OtherFormat(Register):
    def snapshot(self) -> bytes:
        return b"old format"


class Views:
    def __init__(self, *kinds: type[Register]) -> None:
        self.machines = {n: CheckedSessions(kind()) for n, kind in enumerate(kinds, start=1)}
        self.of = {n: Comparison(n, machine) for n, machine in self.machines.items()}

    def mark(self, n: int, now_s: float = 0) -> None:
        self.machines[n].apply(Entry(self.machines[n].applied_index + 1, 1, COMMAND, COMPARE))
        self.of[n].begin(now_s)

    def compare(self, *states: bytes) -> list[list[int]]:
        """Whom each node blames. Nodes without a state stand for those of an earlier release."""
        views = {n: self.of[n] for n in range(1, len(states) + 1)}
        for n, view in views.items():
            self.machines[n].machine.value = states[n - 1]
            self.mark(n)
            view.finish([*view.steps][-1])
        for n, view in views.items():
            view.judge({m: other.digests for m, other in views.items() if m != n}, Configuration(tuple(self.of)))
        return [sorted(view.differences()) for view in views.values()]


def in_parts(*parts: str) -> bytes:
    return b"".join(pickle.dumps(list(part)) for part in parts)


@pytest.mark.parametrize(
    ("state", "other"),
    [
        (in_parts("ab", "c"), in_parts("ab", "d")),
        (in_parts("ab", "c"), in_parts("ca", "b")),
        (b"[1, 2]", b"[2, 1]"),
        (b'{"saved": 1}', b'{"saved": 2}'),
    ],
    ids=["other item", "same set", "order", "local time"],
)
def test_snapshots_with_other_bytes_are_neither_equal_nor_different(state: bytes, other: bytes) -> None:
    views = Views(Register, Register, Register)
    assert [views.compare(state, state, other) for _ in range(3)] == [[[], [], []]] * 3
    assert (views.of[3].agreed_index, views.of[3].is_incomparable) == (0, True)
    views.compare(state, state, state)
    assert (views.of[3].agreed_index, views.of[3].is_incomparable) == (4, False)


def test_guesses_of_an_earlier_release_count_for_nothing() -> None:
    assert relate(Digest(1, 1, False, 0, "a", "x"), Digest(1, 1, False, 0, "b", "y")) is Relation.INCOMPARABLE
    stored = [Comparison(1, CheckedSessions(kind()), outvoted_at=7).differences() for kind in (Register, Canonical)]
    assert stored == [{}, {1: 7}]


def test_other_order_stays_a_difference_once_it_has_changed_a_result() -> None:
    views = Views(Register, Register, Register)
    views.of[3].note_results([b"2"])
    assert [views.compare(b"[1, 2]", b"[1, 2]", b"[2, 1]") for _ in range(3)] == [[[3]] * 3] * 3
    assert "Keep every folder" in views.of[3].describe()
    assert not views.of[3].is_proven_wrong


@pytest.mark.parametrize(
    ("states", "blamed", "stopped"),
    [
        ((b"ab", b"ba", b"ab"), [2], [2]),
        ((b"a", b"b", b"c"), [1, 2, 3], []),
        ((b"a", b"b"), [1, 2], []),
        ((b"a",), [], []),
    ],
)
def test_only_a_majority_stops_a_node(states: tuple[bytes, ...], blamed: list[int], stopped: list[int]) -> None:
    views = Views(Canonical, Canonical, Canonical)
    assert views.compare(*states) == [blamed] * len(states)
    assert [n for n, view in views.of.items() if view.is_proven_wrong] == stopped


def test_node_that_was_wrong_itself_does_not_blame_an_absent_one() -> None:
    views = Views(Canonical, Canonical, Canonical)
    assert views.compare(b"b", b"a", b"a") == [[1]] * 3
    assert views.compare(b"a", b"a") == [[], []]


def test_new_version_may_write_another_format() -> None:
    views = Views(Register, Register, NewRegister)
    assert [views.compare(b"1", b"1", b'{"value": 1}') for _ in range(2)] == [[[], [], []]] * 2


def test_costly_hash_is_rare_whoever_asks_for_it() -> None:
    views = Views(Register)
    views.compare(b"")
    views.of[1].charge(1)
    views.mark(1, 50)
    assert views.of[1].steps is None
    assert [views.of[1].is_due(now_s, is_leader=True) for now_s in (199, 200)] == [False, True]


def test_machine_is_not_frozen_twice_at_once() -> None:
    views = Views(type("Lazy", (Register,), {"freeze": lambda self: [self.value]}))
    parts = views.machines[1].freeze()
    views.mark(1)
    assert views.of[1].steps is None
    list(parts)
    assert views.compare(b"") == [[]]


def test_simulated_groups_find_planted_differences_and_no_others() -> None:
    failures, counts = run_seeds(0, 6)
    assert failures == []
    assert counts["planted differences found"]


COMMANDS = [*(b"add room-%d" % number for number in range(30)), b"take a", b"take b"]


@pytest.mark.slow
def test_helper_names_the_first_command_at_which_processes_differ() -> None:
    with pytest.raises(ReplicasDiffer, match="command 31, b'take a'"):
        check_machine(AnyRoom, COMMANDS, [b""])


def test_helper_finds_what_a_restore_or_a_deploy_changes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quartet_raft.testing.ProcessPoolExecutor", lambda *_: ThreadPoolExecutor(1))
    check_machine(Rooms, COMMANDS, [b""])
    with pytest.raises(ReplicasDiffer, match=r"command 31.*restarts from a snapshot"):
        check_machine(Forgetful, COMMANDS)
    with pytest.raises(ReplicasDiffer, match=r"command 31.*restores each snapshot"):
        check_machine(FreezesLate, COMMANDS)
    with pytest.raises(ReplicasDiffer, match=r"command 1.*apply returns b'\?' in the previous code"):
        check_machine(Rooms, COMMANDS, previous=type("Old", (Rooms,), {"apply": lambda *_: b"?"}))
    with pytest.raises(MachineError, match=r"Rooms.apply raised .* at entry 1"):
        check_machine(Rooms, [b"take a"])


def test_helper_upgrades_the_previous_code_before_a_new_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quartet_raft.testing.ProcessPoolExecutor", lambda *_: ThreadPoolExecutor(1))
    check_machine(Shouting, [b"a", b"new", b"b"], [b""], previous=Register)
    with pytest.raises(ReplicasDiffer, match=r"command 2.*b'OLD FORMAT' after an upgrade from the previous code"):
        check_machine(Shouting, [b"a", b"new"], [b""], previous=OtherFormat)


def test_helper_says_when_it_cannot_compare_states(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("quartet_raft.testing.ProcessPoolExecutor", lambda *_: ThreadPoolExecutor(1))
    check_machine(Register, [b"a"])
    with pytest.warns(UserWarning, match="cannot be compared: after 1 commands.*restarts"):
        check_machine(type("Deaf", (Register,), {"restore": lambda *_: None}), [b"a"])


def test_factory_that_other_processes_cannot_import_is_refused():
    with pytest.raises(TypeError, match="top of a module"):
        check_machine(lambda: None, [b""])
