"""The routes of etcd's API: `/version`, `/health`, and the calls under `/v3`."""

from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Final, NamedTuple, cast

import trio

from host.api import HttpProblem, Receive, Request, Response, Scope, Send, json_response
from plugins.raft.process.etcd import answers, messages
from plugins.raft.process.etcd.answers import Stream, number
from plugins.raft.process.etcd.errors import (
    FAILURES,
    INVALID_ARGUMENT,
    NO_LEADER,
    NO_LOGIN,
    NOT_FOUND,
    UNAVAILABLE,
    UNIMPLEMENTED,
    EtcdError,
    translate,
)
from plugins.raft.process.etcd.fields import QUOTED_CHARACTERS_MAX, parse, parse_stream
from plugins.raft.process.etcd.idle import IdleWatches
from plugins.raft.process.etcd.member import VERSIONS, Member
from plugins.raft.process.etcd.watching import WatchStream
from plugins.raft.process.login import Login
from plugins.raft.process.store_client import StoreClient
from plugins.raft.process.watch import Feed
from quartet_raft.core.store import check, is_read
from quartet_raft.core.store.records import (
    KeepAlive,
    LeaseList,
    LeaseResult,
    ListLeases,
    Operation,
    OperationResult,
    Range,
    Revoke,
    StoreError,
    TimeToLive,
)
from quartet_raft.health import Health

PREFIXES: Final = ("/v3/", "/v3beta/")
PROBES: Final = ("/version", "/health")
HEALTH_TIMEOUT_S: Final = 1.0
OPEN_BODY_BYTES_MAX: Final = 64 * 1024
"""The longest body that is parsed for a client without a login."""
_NEEDS_LEADER: Final = (b"grpc-metadata-hasleader", b"true")
_WATCH_DENIED: Final = (
    b',"created":true,"canceled":true,'
    b'"cancel_reason":"rpc error: code = PermissionDenied desc = etcdserver: permission denied"'
)

Pieces = Iterable[bytes]


class _Call(NamedTuple):
    """`serve` returns the answer or, if the call streams, sends it to the `Stream` that it is given."""

    serve: Callable[..., Awaitable[Any]]
    is_stream: bool = False
    is_open: bool = False
    """Whether it is served without a login."""
    body_bytes_max: int = messages.BODY_BYTES_MAX


def is_for_gateway(scope: Scope) -> bool:
    """Whether a request belongs to etcd's API."""
    return scope["type"] == "http" and (scope["path"].startswith(PREFIXES) or scope["path"] in PROBES)


class Gateway:
    """An ASGI app for the gateway's requests. `run` first."""

    def __init__(self, client: StoreClient, feed: Feed, member: Member, health: Health, login: Login | None) -> None:
        self._client = client
        self._feed = feed
        self._member = member
        self._health = health
        self._login = login
        self._idle = IdleWatches(client.store, feed)
        calls = {
            "kv/range": _Call(self._range),
            "kv/put": _Call(self._put),
            "kv/deleterange": _Call(self._delete),
            "kv/txn": _Call(self._txn),
            "kv/compaction": _Call(self._compact),
            "lease/grant": _Call(self._grant),
            "lease/revoke": _Call(self._revoke),
            "lease/timetolive": _Call(self._time_to_live),
            "lease/leases": _Call(self._leases),
            "lease/keepalive": _Call(self._keep_alive, is_stream=True),
            # It checks the login itself, because etcd refuses a watch with a message in the stream.
            "watch": _Call(self._watch, is_stream=True, is_open=True),
            "cluster/member/list": _Call(self._members, is_open=True, body_bytes_max=OPEN_BODY_BYTES_MAX),
            "maintenance/status": _Call(self._status, is_open=True, body_bytes_max=OPEN_BODY_BYTES_MAX),
            "auth/authenticate": _Call(self._authenticate, is_open=True, body_bytes_max=OPEN_BODY_BYTES_MAX),
        }
        calls |= {f"kv/lease/{name}": calls[f"lease/{name}"] for name in ("revoke", "timetolive", "leases")}
        self._calls = {prefix + name: call for prefix in PREFIXES for name, call in calls.items()}

    async def run(self) -> None:
        """Do the gateway's background work until cancelled."""
        await self._idle.run()

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one HTTP request."""
        call = self._calls.get(scope["path"])
        if call is None or scope["method"] != "POST":
            await (await self._answer_other(scope)).send(send, head=scope["method"] == "HEAD")
            return
        request = Request(scope, receive, send)
        stream = Stream(send) if call.is_stream else None
        try:
            if self._login is not None and not call.is_open:
                self._login.admit(scope)
            if not self._member.has_leader and _NEEDS_LEADER in scope["headers"]:
                raise EtcdError(*NO_LEADER)
            body = await request.body(call.body_bytes_max)
            if stream is None:
                await answers.send_pieces(send, await call.serve(body, scope))
            else:
                await call.serve(body, scope, stream)
                await stream.end()
        except FAILURES as error:
            answer = translate(error).response(is_stream=call.is_stream)
            await (stream.end(answer.body) if stream is not None and stream.has_begun else answer.send(send))

    async def _answer_other(self, scope: Scope) -> Response:
        path, is_get = scope["path"], scope["method"] in ("GET", "HEAD")
        if path == "/version" and is_get:
            return json_response(VERSIONS)
        if path == "/health" and is_get:
            return _health_response(is_healthy=await self._is_healthy())
        if path in self._calls or path in PROBES:
            allowed = "POST" if path in self._calls else "GET"
            answer = EtcdError(UNIMPLEMENTED, f"{path} takes only {allowed}", 405).response()
            answer.headers.append((b"allow", allowed.encode()))
            return answer
        return EtcdError(NOT_FOUND, f"the call {path[:QUOTED_CHARACTERS_MAX]} is not supported").response()

    async def _is_healthy(self) -> bool:
        with trio.move_on_after(HEALTH_TIMEOUT_S):
            try:
                await self._client.execute(Range(b"health", count_only=True))
            except FAILURES:
                return False
            return not self._health.problem
        return False

    async def _range(self, body: bytes, scope: Scope) -> Pieces:
        return await self._operate(body, *messages.read_range(parse(body)))

    async def _put(self, body: bytes, scope: Scope) -> Pieces:
        return await self._operate(body, messages.read_put(parse(body)))

    async def _delete(self, body: bytes, scope: Scope) -> Pieces:
        return await self._operate(body, messages.read_delete(parse(body)))

    async def _txn(self, body: bytes, scope: Scope) -> Pieces:
        return await self._operate(body, *messages.read_txn(body))

    async def _operate(self, body: bytes, operation: Operation, is_serializable: bool = False) -> Pieces:
        if len(body) > messages.WRITE_BYTES_MAX:
            check(operation)
            messages.check_size(operation, is_write=not is_read(operation))
        result = cast("OperationResult", await self._client.execute(operation, stale=is_serializable))
        return answers.write_operation(self._member.header(result.revision), result)

    async def _compact(self, body: bytes, scope: Scope) -> Pieces:
        result = await self._client.execute(messages.read_compaction(parse(body)))
        return (b"{%b}" % self._member.header(result.revision),)

    async def _watch(self, body: bytes, scope: Scope, stream: Stream) -> None:
        store = self._client.store
        try:
            if self._login is not None:
                self._login.admit(scope)
        except HttpProblem:
            await stream.send(self._member.header(0), _WATCH_DENIED)
            return
        requests = [found for one in parse_stream(body) if (found := messages.WATCH.read_one_of(one)) is not None]
        if not requests:
            raise EtcdError(INVALID_ARGUMENT, "the body needs a create_request")
        if not store.is_upgraded:
            await self._client.wait_for_upgrade()
        needs_leader = _NEEDS_LEADER in scope["headers"]
        await WatchStream(stream, store, self._feed, self._member, self._idle, needs_leader=needs_leader).serve(
            requests
        )

    async def _grant(self, body: bytes, scope: Scope) -> Pieces:
        lease = cast("LeaseResult", await self._client.execute(messages.read_grant(parse(body))))
        return (b"{%b}" % answers.write_lease(self._member.header(lease.revision), lease),)

    async def _revoke(self, body: bytes, scope: Scope) -> Pieces:
        result = await self._client.execute(Revoke(messages.REVOKE.read(parse(body)).get("ID", 0)))
        return (b"{%b}" % self._member.header(result.revision),)

    async def _keep_alive(self, body: bytes, scope: Scope, stream: Stream) -> None:
        for lease_id in [messages.KEEP_ALIVE.read(one).get("ID", 0) for one in parse_stream(body)]:
            if (lease := await self._ask_lease(KeepAlive(lease_id))) is None:
                await stream.send(self._member.header(self._client.store.revision), number(b"ID", lease_id))
            else:
                await stream.send(answers.write_lease(self._member.header(lease.revision), lease))

    async def _time_to_live(self, body: bytes, scope: Scope) -> Pieces:
        fields = messages.TIME_TO_LIVE.read(parse(body))
        request = TimeToLive(fields.get("ID", 0), fields.get("keys", False))
        if (lease := await self._ask_lease(request)) is None:
            return (
                b'{%b%b,"TTL":"-1"}' % (self._member.header(self._client.store.revision), number(b"ID", request.id)),
            )
        return answers.write_time_to_live(self._member.header(lease.revision), lease)

    async def _ask_lease(self, request: KeepAlive | TimeToLive) -> LeaseResult | None:
        """None for a lease that does not exist, which is no error in these two calls."""
        try:
            return cast("LeaseResult", await self._client.execute(request))
        except StoreError as error:
            if error.reason != "lease-not-found":
                raise
            return None

    async def _leases(self, body: bytes, scope: Scope) -> Pieces:
        messages.LEASES.read(parse(body))
        # etcd lists them without a majority, too.
        leases = cast("LeaseList", await self._client.execute(ListLeases(), stale=not self._member.has_leader))
        return answers.write_leases(self._member.header(leases.revision), leases)

    async def _members(self, body: bytes, scope: Scope) -> Pieces:
        if messages.MEMBER_LIST.read(parse(body)).get("linearizable"):
            await self._client.execute(Range(b"members", count_only=True))
        return self._member.write_members()

    async def _status(self, body: bytes, scope: Scope) -> Pieces:
        messages.STATUS.read(parse(body))
        return self._member.write_status(self._health.problem)

    async def _authenticate(self, body: bytes, scope: Scope) -> Pieces:
        fields = messages.AUTHENTICATE.read(parse(body))
        if self._login is None:
            raise EtcdError(*NO_LOGIN)
        token = self._login.authenticate(scope, fields.get("name", "").encode(), fields.get("password", "").encode())
        return (b'{%b,"token":"%b"}' % (self._member.header(self._client.store.revision), token),)


async def serve_starting(scope: Scope, receive: Receive, send: Send) -> None:
    """The app for the gateway's requests of a node that does not run yet. Its error makes clients try another node."""
    if scope["path"] == "/version":
        answer = json_response(VERSIONS)
    elif scope["path"] == "/health":
        answer = _health_response(is_healthy=False)
    else:
        error = EtcdError(UNAVAILABLE, "this node has not started yet")
        answer = error.response(is_stream=scope["path"].endswith(("/watch", "/keepalive")))
    await answer.send(send, head=scope["method"] == "HEAD")


def _health_response(*, is_healthy: bool) -> Response:
    return json_response({"health": "true"}) if is_healthy else json_response({"health": "false"}, 503)
