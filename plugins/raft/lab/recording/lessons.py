"""The lessons: a first one, Figures 7 and 8 of the paper, and a split vote."""

from collections.abc import Callable
from typing import Final

from plugins.raft.lab.recording.recording import Recording
from plugins.raft.lab.recording.stage import Stage

NODES: Final = range(1, 6)
RULE: Final = "commit-own-term-only"
FIGURE_7_PAST: Final = (
    (1, ("234567", "234567", "234567")),
    (7, ("", "", "")),
    (7, ("", "", "", "", "")),
    (6, ("12345", "1245", "", "")),
    (2, ("145", "145")),
    (4, ("125", "125", "15", "")),
    (5, ("", "")),
)
"""Terms 1 to 7: the leader, and for each of its entries the nodes that get it."""


def _to_all(number: int, *but: int) -> list[tuple[int, int]]:
    """The links from a node to all others but some."""
    return [(number, other) for other in NODES if other not in (number, *but)]


def _first_lesson() -> Recording:
    """An election, a write and a dead leader, for somebody who has not read the paper."""
    stage = Stage(NODES)
    nodes = stage.nodes

    def next_due() -> int:
        return min(nodes, key=lambda number: nodes[number].deadline_us)

    stage.chapter("Five servers, called nodes, must keep the same list of writes: the log. First they need a leader")
    old = next_due()
    stage.chapter(f"Each node waits a random time. n{old} is first and asks for votes. Three of five make it leader")
    stage.time_out(old)
    stage.settle(lambda: nodes[old].role.name == "LEADER")
    stage.chapter(f"A leader’s time in office is a term. n{old} begins term 1 by adding an empty entry to every log")
    stage.settle()
    stage.chapter(f"A client writes x=7. n{old} adds the write to its own log, and sends it to the others")
    stage.write(old, "7")
    stage.chapter("Once three nodes have the write, it is committed: it can never be lost. Only now is the client told")
    stage.settle()
    stage.chapter(f"The leader n{old} dies. The others hear nothing from it, so their timers run down")
    stage.kill(old)
    new = next_due()
    stage.chapter(f"n{new} is first, and wins term 2. Nobody votes for a log that is behind their own, so x=7 survives")
    stage.time_out(new)
    stage.settle()
    stage.chapter(f"n{old} restarts, follows n{new} and gets what it missed. All five logs are the same again")
    stage.start(old)
    stage.time_out(new)
    stage.settle()
    return stage.end()


def figure_8(ending: str = "d", rule: str = "", *, as_printed: bool = False) -> Recording:
    """An entry can be on a majority and still be overwritten (paper §5.4.2). `ending` is "d" or "e".

    Nodes that lack the rule commit the entry in (c), and lose it in (d). `as_printed` gives the paper's terms and logs,
    where each entry is a leader's first. Without it, clients write the entries, as in the links of earlier versions.
    """
    stage = Stage(NODES, rule)
    nodes = stage.nodes
    a, b = ("the entry of term 2", "an entry of term 3") if as_printed else ("x=a", "x=b")
    stage.campaign(2 if as_printed else 1)
    stage.settle()
    if as_printed:
        stage.chapter("(a) n1 wins term 2. Its first entry, at index 2, reaches only n2")
        stage.campaign(1)
        stage.cut(*_to_all(1, 2))
    else:
        stage.chapter("(a) n1 leads. A client writes x=a, and the entry reaches only n2")
        stage.cut(*_to_all(1, 2))
        stage.write(1, "a")
    stage.settle()

    stage.chapter(f"(b) n1 dies. n3 and n4 lack the entry and elect n5. n5 accepts {b} but reaches no other node")
    stage.kill(1)
    stage.cut()
    stage.campaign(5)
    stage.settle(lambda: nodes[3].vote == nodes[4].vote == 5)
    stage.cut(*_to_all(5))
    stage.settle()
    if not as_printed:
        stage.write(5, "b")

    stage.chapter(f"(c) n5 dies. n1 restarts, wins term {nodes[5].term + 1} and copies its old entry to n3")
    stage.kill(5)
    stage.start(1)
    stage.cut()
    for _ in range(2):  # n3 and n4 gave away their votes of the first term
        stage.campaign(1)
        stage.settle(lambda: nodes[1].role.name == "LEADER")
    stage.cut((1, 4), (1, 5))
    entry = 2
    stage.settle(lambda: nodes[3].log.last_index >= entry)
    if ending == "d":
        stage.cut(*_to_all(1))
    else:
        stage.chapter("(e) This time n1 also copies an entry of its own term to the same majority. That commits both")
    stage.settle()
    if nodes[1].commit_index >= entry and ending == "d":
        stage.chapter(f"Now {a} is on n1, n2 and n3, a majority. Without the rule, n1 commits it")
    elif ending == "d":
        stage.chapter(
            f"Now {a} is on n1, n2 and n3, a majority. n1 does not commit it, because it is from an earlier term"
        )

    if ending == "d":
        stage.chapter("(d) n1 dies. n5 restarts. Its last entry has a later term than theirs, so n3 and n4 elect it")
    else:
        stage.chapter(f"n1 dies. n5 restarts and asks for votes. n2 and n3 are ahead and refuse, so {a} is safe")
    stage.kill(1)
    stage.start(5)
    stage.cut()
    for _ in range(3):
        if nodes[5].role.name != "LEADER":
            stage.campaign(5)
            stage.settle(lambda: nodes[5].role.name == "LEADER")
    if ending == "d":
        promise = "A committed entry is lost" if rule else "No client was told that it is committed"
        stage.chapter(f"n5 overwrites {a} with its own entry on n2 and n3. {promise}")
        stage.settle()
    return stage.end()


def figure_7() -> Recording:
    """The leader of term 8 repairs six logs (paper §5.3). n2 to n7 are the paper's (a) to (f)."""
    stage = Stage(range(1, 8))
    nodes = stage.nodes

    def reach(leader: int, followers: str) -> None:
        stage.cut(*((leader, other) for other in nodes if other != leader and str(other) not in followers))

    for leader, entries in FIGURE_7_PAST:
        stage.cut()
        stage.campaign(leader)
        for place, followers in enumerate(entries):
            reach(leader, followers)
            if place:
                stage.write(leader, str(nodes[leader].log.last_index + 1))
            stage.settle()
        stage.kill(leader)
        stage.start(leader)
    stage.cut()

    stage.chapter("Seven leaders crashed and left these logs. n1 has the paper’s top log, and n2 to n7 are (a) to (f)")
    stage.chapter("n1 wins term 8, though n4 and n5 are ahead and refuse. It sets each nextIndex to 11, its new entry")
    stage.campaign(1)
    stage.settle(lambda: nodes[1].role.name == "LEADER")
    stage.chapter("n4 and n5 match at index 10, so entry 11 replaces their extra entries. The others refuse it")
    stage.settle(lambda: nodes[4].log.last_term == nodes[5].log.last_term == nodes[1].term)
    stage.chapter("n1 lowers nextIndex for each refusal. A refusal describes the follower’s log, so n1 skips terms")
    stage.settle(lambda: nodes[1].progress[7].next < nodes[1].log.last_index)
    stage.chapter("n2 and n3 get what they lack. n6 and n7 also drop conflicting entries. Each matchIndex reaches 11")
    stage.settle()
    return stage.end()


def split_vote() -> Recording:
    """Two candidates share the votes, and the nodes' own random timers end the tie (paper §5.2)."""
    stage = Stage(NODES)
    nodes = stage.nodes
    stage.campaign(5)
    stage.settle()
    stage.chapter("The leader n5 dies. n1 and n3 start an election for term 2 at the same moment")
    stage.kill(5)
    stage.campaign(1)
    stage.campaign(3)
    stage.chapter("n2 hears n1 first, and n4 hears n3 first. Each has two votes and needs three, so nobody leads")
    stage.in_flight.sort(key=lambda message: (message.sender, message.to) != (3, 4))
    stage.settle()
    first, second, *_ = sorted(nodes.values(), key=lambda node: node.deadline_us)
    lead_s = (second.deadline_us - first.deadline_us) / 1_000_000
    stage.chapter(f"Each node waits a random time. n{first.id} is {lead_s:.1f} s ahead of the next, and wins term 3")
    stage.time_out(first.id)
    stage.settle()
    return stage.end()


LESSONS: Final[dict[str, Callable[[], Recording]]] = {
    "first": _first_lesson,
    "figure-8": figure_8,
    "figure-8-committed": lambda: figure_8("e"),
    "figure-8-without-the-rule": lambda: figure_8("d", RULE),
    "figure-8d": lambda: figure_8(as_printed=True),
    "figure-8e": lambda: figure_8("e", as_printed=True),
    "figure-8d-without-the-rule": lambda: figure_8("d", RULE, as_printed=True),
    "figure-7": figure_7,
    "split-vote": split_vote,
}
