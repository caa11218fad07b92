"""The ASGI app in front of the dispatcher that serves the site below a path."""

import gzip
import hashlib
from collections.abc import Callable, Collection
from functools import partial
from typing import AnyStr, Final

import trio
from cachetools import LRUCache

from host.asgi import RawHeaders
from host.descriptors import ASGIApp, Message, Receive, Scope, Send
from host.path_prefix.links import Change, Links, is_prefix

FORWARDED: Final = "x-forwarded-prefix"
LIVE: Final = "/-/live"
"""This path is followed by an event stream's address, which also includes the prefix."""
BUFFER_BYTES_MAX: Final = 16 * 2**20
"""A longer answer is passed on as it is, its addresses unchanged."""
THREAD_BYTES_MIN: Final = 100_000
KEPT_BYTES_MAX: Final = 16 * 2**20
_GZIP_LEVEL: Final = 5
_PREFIXES_MAX: Final = 16
"""A proxy says one prefix, or a few."""

_Kept = LRUCache[tuple[bytes, bytes], bytes]
"""The changed bodies of answers that have an ETag."""


class PathPrefix:
    """Serves `app` under `prefix` or, if that is `FORWARDED`, under a trusted proxy's per-request prefix.

    Whether the proxy takes the prefix off a request or leaves it there makes no difference. `mounts` gives the paths of
    all mounts.
    """

    def __init__(self, app: ASGIApp, prefix: str, mounts: Callable[[], Collection[str]]) -> None:
        self._app = app
        self._prefix = prefix
        self._mounts = mounts
        self._links: LRUCache[str, tuple[frozenset[str], Links, bytes]] = LRUCache(_PREFIXES_MAX)
        self._kept: _Kept = LRUCache(KEPT_BYTES_MAX, len)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request."""
        prefix = _forwarded(scope) if self._prefix == FORWARDED else self._prefix
        if not prefix:
            await self._app(scope, receive, send)
            return
        links, suffix = self._links_for(prefix)
        scope = _without_prefix(scope, prefix, suffix)
        if scope["type"] == "websocket":
            change = links.document if scope["path"].startswith(f"{LIVE}/") else None
            await self._app(scope, receive, send if change is None else partial(_send_event, send, change))
            return
        answer = _Answer(links, suffix, self._kept, scope, send)
        await self._app(scope, receive, answer.send)

    def _links_for(self, prefix: str) -> tuple[Links, bytes]:
        """The links, and what tells the tags of changed answers from those of others."""
        mounts = frozenset(self._mounts())
        known = self._links.get(prefix)
        if known is None or known[0] != mounts:
            digest = hashlib.sha256("\n".join([prefix, *sorted(mounts)]).encode()).hexdigest()[:8]
            known = mounts, Links(prefix, mounts), b"-" + digest.encode()
            self._links[prefix] = known
        return known[1], known[2]


class _Answer:
    """One answer on its way out. What holds addresses is gathered first, and then changed as a whole."""

    def __init__(self, links: Links, suffix: bytes, kept: _Kept, scope: Scope, send: Send) -> None:
        self._links = links
        self._suffix = suffix
        self._kept = kept
        self._send = send
        self._is_head = scope["method"] == "HEAD"
        self._origin = scope["scheme"].encode() + b"://" + dict(scope["headers"]).get(b"host", b"localhost")
        self._start: Message = {}
        self._change: Change | None = None
        self._parts: list[bytes] = []
        self._size = 0

    async def send(self, message: Message) -> None:
        """Intercept a message from the app on its way to the outer `send`."""
        if message["type"] == "http.response.start":
            await self._begin(message)
        elif message["type"] != "http.response.body" or self._change is None:
            if self._start:
                # A file that is sent by its name goes out unchanged.
                await self._send(self._start)
                self._start = {}
            await self._send(message)
        elif not self._start:
            await self._send({**message, "body": self._change(message.get("body", b""))})
        else:
            await self._gather(message)

    async def _begin(self, message: Message) -> None:
        headers = [(name, self._links.header(name, value)) for name, value in message.get("headers", ())]
        by_name = dict(headers)
        media_type = by_name.get(b"content-type", b"")
        # A changed part would not fit its Content-Range.
        self._change = None if message["status"] == 206 else self._links.by_media_type(media_type, self._origin)
        if self._change is not None:
            # The length will be another, and what was changed has a tag of its own.
            dropped = {b"last-modified"} if message["status"] == 304 else {b"last-modified", b"content-length"}
            headers = [(name, value) for name, value in headers if name not in dropped]
        if self._change is not None or (message["status"] == 304 and not media_type):
            headers = [(name, self._tagged(value) if name == b"etag" else value) for name, value in headers]
        message = {**message, "headers": headers}
        if self._change is None or media_type.startswith(b"text/event-stream"):
            await self._send(message)
        elif self._is_head or message["status"] in (204, 304):
            self._change = None
            await self._send(message)
        else:
            self._start = message

    def _tagged(self, etag: bytes) -> bytes:
        return etag[:-1] + self._suffix + b'"' if etag.endswith(b'"') else etag

    async def _gather(self, message: Message) -> None:
        self._parts.append(message.get("body", b""))
        self._size += len(self._parts[-1])
        is_last = not message.get("more_body", False)
        if not is_last and self._size <= BUFFER_BYTES_MAX:
            return
        start, body = self._start, b"".join(self._parts)
        self._start, self._parts = {}, []
        if is_last:
            body = await self._changed(start["headers"], body)
            start["headers"].append((b"content-length", b"%d" % len(body)))
        self._change = None
        await self._send(start)
        await self._send({**message, "body": body})

    async def _changed(self, headers: RawHeaders, body: bytes) -> bytes:
        assert self._change is not None
        by_name = dict(headers)
        etag, encoding = by_name.get(b"etag", b""), by_name.get(b"content-encoding", b"")
        if encoding not in (b"", b"gzip") or not body:
            return body
        # An app may give one tag to several documents, or to a compressed and a plain body.
        key = (etag and etag + hashlib.sha256(body).digest(), by_name[b"content-type"])
        if etag and (kept := self._kept.get(key)) is not None:
            return kept
        work = partial(_rewrite, self._change, body, is_packed=encoding == b"gzip")
        changed = work() if len(body) < THREAD_BYTES_MIN else await trio.to_thread.run_sync(work)
        if etag and len(changed) <= KEPT_BYTES_MAX // 8:
            self._kept[key] = changed
        return changed


def _rewrite(change: Change, body: bytes, *, is_packed: bool) -> bytes:
    if not is_packed:
        return change(body)
    plain = gzip.decompress(body)
    changed = change(plain)
    return body if changed == plain else gzip.compress(changed, _GZIP_LEVEL, mtime=0)


async def _send_event(send: Send, change: Change, message: Message) -> None:
    if message["type"] == "websocket.send" and message.get("bytes"):
        message = {**message, "bytes": change(message["bytes"])}
    await send(message)


def _forwarded(scope: Scope) -> str:
    """The prefix the proxy reports having stripped from the path; "" if missing or invalid."""
    said: str = scope.get("quartet.forwarded_prefix", "").rstrip("/")
    return said if is_prefix(said) else ""


def _without_prefix(scope: Scope, prefix: str, suffix: bytes) -> Scope:
    """The request as it would have come without a prefix, its tags as the app gave them."""
    path, raw_path = _cut(scope["path"], prefix), _cut(scope.get("raw_path") or b"", prefix.encode())
    if path.startswith(f"{LIVE}{prefix}/"):
        path = LIVE + path.removeprefix(LIVE + prefix)
        raw_path = LIVE.encode() + raw_path.removeprefix((LIVE + prefix).encode())
    headers = scope["headers"]
    if any(name == b"if-none-match" for name, _ in headers):
        own = suffix + b'"'
        headers = [(name, value.replace(own, b'"') if name == b"if-none-match" else value) for name, value in headers]
    return {**scope, "path": path, "raw_path": raw_path, "headers": headers, "quartet.path_prefix": prefix}


def _cut(path: AnyStr, prefix: AnyStr) -> AnyStr:
    """The path without the prefix, if it has it: all that is left of the prefix itself is a slash."""
    slash: AnyStr = path[:1]
    if path == prefix:
        return slash
    return path[len(prefix) :] if path.startswith(prefix + slash) else path
