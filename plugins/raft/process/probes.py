"""What monitoring asks of a node: `/status`, `/livez`, `/readyz` and `/metrics`."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Final

from host.api import HttpProblem, OutcomeUnknown, Request, Response, Router, json_response
from plugins.raft.process.etcd.checks import LIVE_CHECKS, READY_CHECKS, ProbeQuery, checks_response, read_query
from plugins.raft.process.etcd.fields import QUOTED_CHARACTERS_MAX
from plugins.raft.process.metrics import add_metrics, add_waiting_metrics
from quartet_raft.core.configuration import number_of
from quartet_raft.core.effects import Role
from quartet_raft.core.store import Store
from quartet_raft.health import Health
from quartet_raft.network.transport import TcpTransport
from quartet_raft.requests import NotTaken
from quartet_raft.runner import NodeRunner, NodeStopped

if TYPE_CHECKING:
    from prometheus_client.registry import Collector

READY_TIMEOUT_S: Final = 0.9
"""Below the one second that Kubernetes gives a probe by default."""
_RETRY: Final = {"Retry-After": "1"}


def add_probes(
    router: Router,
    runner: NodeRunner,
    store: Store,
    transport: TcpTransport,
    health: Health,
    collectors: Sequence["Collector"],
) -> None:
    """Add all of them to a router. `collectors` have further metrics."""
    add_metrics(router, runner, store, transport, health, collectors)
    _add_liveness(router, number_of(runner.id))

    @router.get("/status")
    async def status(request: Request) -> Response:
        return json_response(status_of(runner, transport.connected(), health))

    @router.get("/readyz")
    @router.get("/readyz/{check}")
    async def readyz(request: Request) -> Response:
        query = read_query(request, "verbose")
        problems = {name: await _find_problem(name, runner, health) for name in _chosen(request, query, READY_CHECKS)}
        if _asks_for_checks(request, query):
            return checks_response(query, problems)
        for problem in problems.values():
            if problem:
                raise HttpProblem(503, problem, type="not-ready", headers=_RETRY | query.headers)
        document = {"id": number_of(runner.id), "leader": number_of(runner.node.leader)}
        return json_response(document, headers=query.headers)


def add_waiting_probes(
    router: Router, number: int, problem: Callable[[], str], collectors: Sequence["Collector"]
) -> None:
    """Add `/livez`, `/readyz` and `/metrics` of a node that does not run yet. `problem` says why."""
    add_waiting_metrics(router, collectors)
    _add_liveness(router, number)

    @router.get("/readyz")
    @router.get("/readyz/{check}")
    async def readyz(request: Request) -> Response:
        query = read_query(request, "verbose")
        if not _asks_for_checks(request, query):
            raise HttpProblem(503, problem(), type="starting", headers=_RETRY | query.headers)
        # It serves no read and casts no vote yet.
        chosen = _chosen(request, query, READY_CHECKS)
        return checks_response(query, {name: "" if name == "data_corruption" else problem() for name in chosen})


def _add_liveness(router: Router, number: int) -> None:
    """Add `/livez` of this node. The store is in memory, so a node that answers can also read its own copy."""

    @router.get("/livez")
    @router.get("/livez/{check}")
    async def livez(request: Request) -> Response:
        query = read_query(request, "verbose")
        if _asks_for_checks(request, query):
            return checks_response(query, dict.fromkeys(_chosen(request, query, LIVE_CHECKS), ""))
        return json_response({"id": number}, headers=query.headers)


def _asks_for_checks(request: Request, query: ProbeQuery) -> bool:
    """Whether a request names or lists etcd's checks. It then gets etcd's text instead of JSON."""
    return "check" in request.params or "exclude" in query.names or "verbose" in query.names


def _chosen(request: Request, query: ProbeQuery, names: Sequence[str]) -> list[str]:
    """The checks to run. Raises HttpProblem for a path that names none."""
    wanted = request.params.get("check")
    if wanted is None:
        return [name for name in names if name not in query.excluded]
    if wanted not in names:
        raise HttpProblem(404, f"there is no check {wanted[:QUOTED_CHARACTERS_MAX]!r}: use {', '.join(names)}")
    return [wanted]


async def _find_problem(check: str, runner: NodeRunner, health: Health) -> str:
    """Why the node fails one of `READY_CHECKS`, or ""."""
    if check == "data_corruption" and runner.id in health.differences():
        return health.difference or "its state differs"
    if check == "linearizable_read":
        # Reads go on while disks hang, so only `health` knows of that.
        if health.stall:
            return f"this node cannot commit: {health.stall}"
        return await _try_read(runner)
    if check == "non_learner" and runner.id not in runner.node.configuration.voters:
        return "this node has no vote yet"
    return ""


async def _try_read(runner: NodeRunner) -> str:
    """Why a linearizable read fails, or "". It shows that a majority answers and that the node has caught up."""
    try:
        await runner.read(b"", READY_TIMEOUT_S)
    except NotTaken, OutcomeUnknown, NodeStopped:
        return "this node is behind, or no majority answers" if runner.node.leader else "no leader is known"
    return ""


def status_of(runner: NodeRunner, connected: dict[int, bool], health: Health) -> dict[str, Any]:
    """A node's status."""
    node = runner.node
    return {
        "id": number_of(node.id),
        "role": Role(node.role).name.lower(),
        "term": node.term,
        "leader": number_of(node.leader),
        "commit": node.commit_index,
        "applied": node.last_applied,
        "last": node.log.last_index,
        "durable": node.log.durable,
        "snapshot": node.snapshot.index,
        "voters": [number_of(member) for member in node.configuration.voters],
        "learners": [number_of(member) for member in node.configuration.learners],
        "connected": [number for number, is_there in connected.items() if is_there],
        "syncs": runner.storage.syncs,
        "bytes_written": runner.storage.bytes_written,
        "log_bytes": runner.snapshots.log_bytes,
        "problem": health.problem,
        "note": health.note,
        "difference": health.difference,
        "agreed": runner.comparison.agreed_index if runner.comparison is not None else 0,
    }
