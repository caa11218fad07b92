"""A run of the simulation as a recording, which the lab's player shows like any other."""

from plugins.raft.lab.recording.recording import Recording
from plugins.raft.lab.recording.writer import StepWriter
from plugins.raft.sim.plan import Fault, FaultKind, Plan
from plugins.raft.sim.recovery import check_end
from plugins.raft.sim.violation import Violation
from plugins.raft.sim.world import World
from quartet_raft.core.effects import Effects
from quartet_raft.core.inputs import Input
from quartet_raft.core.node import Durable

HEALS = frozenset({FaultKind.HEAL, FaultKind.MEND, FaultKind.RESTART, FaultKind.DISK_FREE})
SETS = frozenset({FaultKind.SPLIT, FaultKind.CHANGE, FaultKind.CHANGE_JOINT})


class _RecordedWorld(World):
    """A simulated world that records its steps."""

    is_noted = True

    def __init__(self, plan: Plan) -> None:
        self.writer = StepWriter(range(1, plan.nodes + 1), plan.settings(), plan.rule, plan.node_version)
        self._cut: list[tuple[int, int]] = []
        super().__init__(plan, spec=False)

    def _note_start(self, number: int, clock_us: int, durable: Durable, seed: int) -> None:
        self.writer.started(self.now, number, clock_us, durable, seed)

    def _note_stop(self, number: int) -> None:
        self.writer.stopped(self.now, number)

    def _note_input(self, number: int, clock_us: int, event: Input, effects: Effects) -> None:
        self.writer.fed(self.now, number, clock_us, event, effects)

    def _note_sent(self, takes_us: list[int]) -> None:
        self.writer.sent(takes_us)

    def _on_fault(self, _: int, fault: Fault | None) -> None:
        if fault is None:
            self.writer.say(self.now, "heal", "everything is healed")
        elif self.now < self.heal_us:
            self.writer.say(self.now, "heal" if fault.kind in HEALS else "fault", fault_text(fault), fault.a % 10)
        super()._on_fault(_, fault)
        links = self.network.links
        size = range(1, self.plan.nodes + 1)
        cut = [(a, b) for a in size for b in size if a != b and links[a][b] is None]
        if cut != self._cut:
            self._cut = cut
            self.writer.links(self.now, cut)


def fault_text(fault: Fault) -> str:
    """A fault in words."""
    kind, a, b, _ = fault.kind, fault.a, fault.b, fault.at_us
    what = kind.name.lower().replace("_", " ")
    if kind in SETS:
        return f"{what}: " + ", ".join(f"n{node}" for node in range(1, 10) if a >> node & 1)
    who = f"n{a}" if a else "the leader"
    if kind in (FaultKind.CUT, FaultKind.MEND):
        return f"{what}: {who} to " + (f"n{b}" if b else "the leader")
    if kind in (FaultKind.HEAL, FaultKind.LOSSY):
        return what if kind == FaultKind.HEAL else f"{a / 10:g} % of the messages are lost"
    return f"{what}: {who}" + (f" ({b})" if b else "")


def recording_of(plan: Plan) -> Recording:
    """Run a plan, to its end or to the first promise that it breaks. Computes, and blocks."""
    world = _RecordedWorld(plan)
    try:
        while not world.writer.is_full and world.step():
            pass
        check_end(world)
    except (Violation, AssertionError) as broken:
        name = broken.name if isinstance(broken, Violation) else "An assertion"
        detail = broken.detail if isinstance(broken, Violation) else str(broken)
        world.writer.say(world.now, "check", f"{name} is broken: {detail}")
    return world.writer.recording(world.now)
