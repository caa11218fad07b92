"""The routes of etcd's API: gRPC, `/version`, `/health`, and the calls in JSON under `/v3`."""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final
from urllib.parse import parse_qsl

import trio

from host.api import DeclaredInputs, HttpProblem, Receive, Request, Response, Scope, Send, json_response
from plugins.raft.process.etcd import answers
from plugins.raft.process.etcd.answers import Stream
from plugins.raft.process.etcd.calls import Asked, Call
from plugins.raft.process.etcd.checks import health_app
from plugins.raft.process.etcd.errors import FAILURES, NOT_FOUND, NOT_STARTED, UNIMPLEMENTED, EtcdError, translate
from plugins.raft.process.etcd.fields import QUOTED_CHARACTERS_MAX, parse, parse_stream
from plugins.raft.process.etcd.grpc import is_grpc, serve_grpc
from plugins.raft.process.etcd.maintenance import Alarm, raised_alarms
from plugins.raft.process.etcd.member import VERSIONS, Member
from plugins.raft.process.etcd.messages import BODY_BYTES_MAX, OPEN_BODY_BYTES_MAX, parse_transaction
from plugins.raft.process.etcd.meters import Meter
from plugins.raft.process.etcd.room import Hold, hold_body
from plugins.raft.process.etcd.service import Service
from plugins.raft.process.login import Login
from plugins.raft.process.store_client import StoreClient
from plugins.raft.process.watch import Feed
from quartet_raft.core.store.records import Range
from quartet_raft.health import Health

PREFIXES: Final = ("/v3/", "/v3beta/")
PROBES: Final = ("/version", "/health")
HEALTH_TIMEOUT_S: Final = 1.0
_READING: Final = ("GET", "HEAD")
_NO_LEADER: Final = "RAFT NO LEADER"
_NEEDS_LEADER: Final = (b"grpc-metadata-hasleader", b"true")
_WATCH_DENIED: Final = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

Pieces = Iterable[bytes]


def is_for_gateway(scope: Scope) -> bool:
    """Whether a request belongs to etcd's API."""
    return scope["type"] == "http" and (scope["path"].startswith(PREFIXES) or scope["path"] in PROBES or is_grpc(scope))


def _reporting_query(send: Send, query: bytes) -> Send:
    """A call takes its fields from the body, and ignores a query as etcd does. The answer names what was ignored."""
    names = [name for name, _ in parse_qsl(query.decode(errors="replace"), keep_blank_values=True)]
    added = [(name.encode(), value.encode()) for name, value in DeclaredInputs.headers_for(names).items()]

    async def send_with_report(message: Any) -> None:
        if message["type"] == "http.response.start":
            message = {**message, "headers": [*message["headers"], *added]}
        await send(message)

    return send_with_report


class Gateway:
    """An ASGI app for the gateway's requests. `run` first."""

    def __init__(
        self,
        client: StoreClient,
        feed: Feed,
        member: Member,
        health: Health,
        login: Login | None,
        more_calls: Mapping[str, Call] | None = None,
        meters: dict[str, Meter] | None = None,
    ) -> None:
        self._client = client
        self._member = member
        self._health = health
        self._health_app = health_app(self._why_unhealthy)
        self.service = Service(client, feed, member, health, login, meters)
        self.service.calls.update(more_calls or {})
        calls = self.service.calls.copy()
        calls |= {f"kv/lease/{name}": calls[f"lease/{name}"] for name in ("revoke", "timetolive", "leases")}
        self._calls = {prefix + name: call for prefix in PREFIXES for name, call in calls.items()}

    async def run(self) -> None:
        """Do the gateway's background work until cancelled."""
        await self.service.run()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one HTTP request."""
        if is_grpc(scope):
            await serve_grpc(self.service, scope, receive, send)
            return
        if scope["path"] == "/health" and scope["method"] in _READING:
            await self._health_app(scope, receive, send)
            return
        call = self._calls.get(scope["path"])
        if call is None or scope["method"] != "POST":
            await (await self._answer_other(scope)).send(send, head=scope["method"] == "HEAD")
            return
        if scope["query_string"]:
            send = _reporting_query(send, scope["query_string"])
        stream = Stream(send, self.service.answers)
        try:
            with self.service.answers.claim() as hold:
                if pieces := await self._serve(call, Request(scope, receive, send), stream, hold):
                    await answers.send_pieces(send, pieces, hold, self._client.take_turn)
                else:
                    await stream.end()
        except* FAILURES as errors:
            answer = translate(errors).response(is_stream=call.is_stream)
            await (stream.end(answer.body) if stream.has_begun else answer.send(send))

    async def _serve(self, call: Call, request: Request, stream: Stream, hold: Hold) -> Pieces | None:
        """Return the answer or, if the call streams, send it."""
        scope = request.scope
        needs_leader = _NEEDS_LEADER in scope["headers"]
        try:
            self.service.admit(call, scope, needs_leader=needs_leader)
        except HttpProblem:
            if not scope["path"].endswith("/watch"):
                raise
            # etcd refuses a watch with a message in the stream.
            await stream.answer(self._member.answer(0, created=True, canceled=True, cancel_reason=_WATCH_DENIED))
            return None
        bytes_max = OPEN_BODY_BYTES_MAX if call.is_open else BODY_BYTES_MAX
        if call.is_stream:
            stream.requests = parse_stream(await request.body(bytes_max))
            await call.serve(stream, needs_leader=needs_leader)
            return None
        with self.service.requests.claim() as hold_request:
            request.receive = hold_body(scope, request.receive, hold_request, bytes_max)
            body = await request.body(bytes_max)
            document = parse_transaction(body) if scope["path"].endswith("/txn") else parse(body)
            answer = await call.serve(Asked(document, len(body), scope))
        if isinstance(answer, dict):
            return answers.write_fields(answer)
        answer = await self.service.read_out(answer, hold)
        return answers.write_operation(self._member.header(answer.revision), answer)

    async def _answer_other(self, scope: Scope) -> Response:
        path = scope["path"]
        if path == "/version" and scope["method"] in _READING:
            return json_response(VERSIONS)
        if path in self._calls or path in PROBES:
            allowed = "POST" if path in self._calls else "GET"
            answer = EtcdError(UNIMPLEMENTED, f"{path} takes only {allowed}", 405).response()
            answer.headers.append((b"allow", allowed.encode()))
            return answer
        return EtcdError(NOT_FOUND, f"the call {path[:QUOTED_CHARACTERS_MAX]} is not supported").response()

    async def _why_unhealthy(self, excluded: frozenset[str], is_serializable: bool) -> str:
        """The reasons begin as etcd's do. Another member's alarm does not count, because this node serves on.

        A full store does not count either. Deletions end that state, and a balancer must let them reach the node.
        """
        for member, alarm in raised_alarms(self._member, self._client.store, self._health):
            if member == self._member.number and alarm is not Alarm.NOSPACE and alarm.name not in excluded:
                return f"ALARM {alarm.name}"
        if is_serializable:
            return ""
        with trio.move_on_after(HEALTH_TIMEOUT_S), suppress(*FAILURES):
            await self._client.execute(Range(b"health", count_only=True))
            return self._health.stall
        return "RANGE ERROR:etcdserver: request timed out" if self._member.has_leader else _NO_LEADER


async def serve_starting(scope: Scope, receive: Receive, send: Send) -> None:
    """The app for the gateway's requests of a node that does not run yet. Its error makes clients try another node."""
    if is_grpc(scope):
        await serve_grpc(None, scope, receive, send)
        return
    if scope["path"] == "/health":
        await _STARTING_HEALTH(scope, receive, send)
        return
    if scope["path"] == "/version":
        answer = json_response(VERSIONS)
    else:
        is_stream = scope["path"].endswith(("/watch", "/keepalive", "/observe"))
        answer = EtcdError(*NOT_STARTED).response(is_stream=is_stream)
    await answer.send(send, head=scope["method"] == "HEAD")


async def _why_starting_is_unhealthy(excluded: frozenset[str], is_serializable: bool) -> str:
    """A liveness probe must not restart a node that waits for its group."""
    return "" if is_serializable else _NO_LEADER


_STARTING_HEALTH: Final = health_app(_why_starting_is_unhealthy)
