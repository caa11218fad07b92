"""One run of the judge, from the first client to the verdict."""

from typing import Any, Final

from plugins.raft.process.judge.faults import FAULTS, Breaker
from plugins.raft.process.judge.leases import Leases
from plugins.raft.process.judge.registers import Registers
from plugins.raft.process.judge.requests import Rejected, encoded
from plugins.raft.process.judge.tokens import Tokens
from plugins.raft.process.judge.trial import Broken, Trial
from plugins.raft.process.judge.watches import Watches, revision_of
from plugins.raft.process.local import LocalGroup

TOKEN_WRITERS: Final = 2
WATCHERS: Final = 4
LEASE_HOLDERS: Final = 3
ERRORS_SHOWN: Final = 10


def judge_group(
    group: LocalGroup, seconds: float, clients: int, seed: int, faults: tuple[str, ...] = FAULTS
) -> dict[str, Any]:
    """Use and break a running group for at least so long, and return what was found."""
    trial = Trial(group, seed)
    registers, tokens, breaker, rng = Registers(trial), Tokens(trial), Breaker(trial), trial.rng()
    lost: list[str] = []
    try:
        watches = Watches(trial, revision_of(trial.insist(rng, "kv/put", key=encoded("start"))) + 1)
        watchers = [trial.spawn(watches.run_client) for _ in range(WATCHERS)]
        users = [registers.run_client] * clients + [tokens.run_client] * TOKEN_WRITERS
        users += [Leases(trial).run_client] * LEASE_HOLDERS + [watches.run_compactor]
        threads = [trial.spawn(user) for user in users]
        breaker.run(seconds, faults)
        trial.is_over = True
        trial.join(threads)
        # What follows is answered from the disks alone.
        breaker.kill_all()
        lost = tokens.lost(tokens.read_all(rng))
        watches.finish(rng)
        trial.join(watchers)
        watches.check_writes(tokens.acknowledged)
    except (Broken, Rejected, RuntimeError) as error:  # RuntimeError says that a node did not start.
        trial.errors.append(str(error))
    finally:
        trial.is_over = trial.is_abandoned = True
    verdicts = registers.verdicts()
    wrong = sorted(key for key, verdict in verdicts.items() if verdict == "wrong")
    undecided = sorted(key for key, verdict in verdicts.items() if verdict == "undecided")
    return {
        "verdict": "broke" if lost or wrong or trial.errors else "unknown" if undecided else "holds",
        "acknowledged": len(tokens.acknowledged),
        "lost": len(lost),
        "unknown": trial.counts["unknown"],
        "operations": sum(trial.counts[kind] for kind in ("get", "put", "cas", "token", "unknown")),
        "kills": breaker.kills,
        "kills_of_all": breaker.counts["kill_all"],
        "not_linearizable": wrong,
        "undecided": undecided,
        "errors": trial.errors[:ERRORS_SHOWN],
        "keys": len(verdicts),
        "counts": dict(trial.counts),
        "broken": dict(breaker.counts),
        "seconds": seconds,
        "seed": seed,
    }
