"""The table of mounts: which app answers for a path, who owns it, and what its owner's requests are doing."""

import math
import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from typing import Literal

import structlog
import trio

from host.asgi.form_routes import MountWithForms
from host.asgi.forms import FORM_TYPES
from host.base.errors import HostError, HttpProblem
from host.descriptors import ASGIApp, Mount, Page, RateLimit, WebSocketPolicy
from host.http.answer import Answer
from host.http.pages.rendering import Pages
from host.http.server.limits import Limits
from host.http.shadowing import Shadow, find_shadows

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.http")

ANSWER_POLL_S = 0.05

# What is remembered of paths looked up: so many, and none longer than this.
_FOUND_MAX = 1024
_FOUND_CHARS_MAX = 128
_FORM_TYPES = frozenset(kind.encode() for kind in FORM_TYPES)


@dataclass(frozen=True, slots=True)
class OwnerStatistics:
    """An owner's counts since it was first mounted. `statuses` has the keys "1xx" to "5xx".

    A request that ended without an answer is in `requests` alone; `in_flight` includes streams and WebSockets.
    """

    is_open: bool
    requests: int
    in_flight: int
    websockets: int
    statuses: dict[str, int]
    crashes: int
    timeouts: int
    rate_limited_total: int


class Owner:
    """The owner of a set of mounts, with its open state, active requests and counters."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.is_open = True
        self.requests = 0
        self.websockets = 0
        self.crashes = 0
        self.timeouts = 0
        self.rate_limited = 0
        self.waits_for = ""
        # The requests of detached mounts that run on without a client.
        self.background: set[trio.CancelScope] = set()
        self._by_class = [0] * 6
        self._retry_after_s = 1.0
        self._under_way: dict[trio.CancelScope, Answer | None] = {}
        self._overdue: set[trio.CancelScope] = set()
        self._waiting: trio.Event | None = None

    @property
    def is_idle(self) -> bool:
        """Whether none of its requests is under way."""
        return not self._under_way

    def check_open(self) -> None:
        """Raise the `HttpProblem` 503 that a closed owner answers with."""
        if not self.is_open:
            retry = {"Retry-After": str(math.ceil(self._retry_after_s))}
            why = f": it waits for {self.waits_for}" if self.waits_for else ""
            raise HttpProblem(503, f"{self.name} is not running now{why}", headers=retry, plugin=self.name)

    def close(self, retry_after_s: float) -> None:
        """Let nothing more in."""
        self.is_open = False
        self._retry_after_s = retry_after_s

    def enter(self, scope: trio.CancelScope, answer: Answer | None = None) -> None:
        """Note a request, cancelled by `scope` when the owner, or the limit of its answer, cannot wait for it."""
        self._under_way[scope] = answer

    def leave(self, scope: trio.CancelScope) -> None:
        """The request has ended."""
        del self._under_way[scope]
        if self._waiting is not None:
            self._waiting.set()
            self._waiting = None

    def expire(self, now_s: float) -> None:
        """Cancel the requests whose answers should have begun by now."""
        for scope, answer in self._under_way.items():
            if answer is not None and now_s >= answer.expires_at and not answer.has_begun:
                scope.cancel(reason="the request took too long")

    def count(self, status: int) -> None:
        """Count an answer; 0 is one that never came."""
        self.requests += 1
        self._by_class[status // 100 if status < 600 else 5] += 1

    def enter_websocket(self) -> None:
        """Note a WebSocket."""
        self.requests += 1
        self.websockets += 1

    def leave_websocket(self) -> None:
        """The WebSocket has ended."""
        self.websockets -= 1

    def unanswered(self) -> set[trio.CancelScope]:
        """The requests whose answers have not begun."""
        return {scope for scope, answer in self._under_way.items() if answer is not None and not answer.has_begun}

    def stop_waiting_for(self, requests: set[trio.CancelScope]) -> None:
        """These requests have had their time, so the next `drain` gives them no `answer_s`."""
        self._overdue = requests

    async def drain(self, timeout_s: float, cancel_s: float, answer_s: float = 0) -> None:
        """See `Dispatcher.drain`. Requests that have no answer after `timeout_s` get `answer_s` more."""
        with trio.move_on_after(timeout_s):
            await self._wait_until_ended(self._under_way)
        unanswered, self._overdue = self.unanswered() - self._overdue, set()
        with trio.move_on_after(answer_s):
            await self._wait_until_ended(unanswered)
        for scope in self._under_way:
            scope.cancel(reason=f"{self.name} is stopping")
        with trio.move_on_after(cancel_s):
            await self._wait_until_ended(self._under_way)

    def statistics(self) -> OwnerStatistics:
        """The counts now."""
        return OwnerStatistics(
            is_open=self.is_open,
            requests=self.requests,
            in_flight=len(self._under_way),
            websockets=self.websockets,
            statuses={f"{digit}xx": self._by_class[digit] for digit in range(1, 6)},
            crashes=self.crashes,
            timeouts=self.timeouts,
            rate_limited_total=self.rate_limited,
        )

    async def _wait_until_ended(self, requests: Collection[trio.CancelScope]) -> None:
        while any(scope in self._under_way for scope in requests):
            if self._waiting is None:
                self._waiting = trio.Event()
            await self._waiting.wait()


@dataclass(frozen=True, slots=True)
class Entry:
    """One path prefix of the table, with its limits settled."""

    owner: Owner
    path: str
    app: ASGIApp
    body_bytes_max: int
    request_s: float
    content_types: frozenset[bytes] = frozenset({b"application/json"})
    cross_origin: bool = False
    websocket: WebSocketPolicy = field(default_factory=WebSocketPolicy)
    rate_limit: Literal["site", "none"] | RateLimit = "site"
    detached: bool = False
    own_cors: bool = False
    gives_way: bool = False
    own_sign_in: bool = False
    form_routes: re.Pattern[str] | None = None

    def content_types_of(self, method: str, path: str) -> frozenset[bytes]:
        """The mount's content types, and those of forms if the route declares a form."""
        if self.form_routes is not None and self.form_routes.fullmatch(f"{method} {path}"):
            return self.content_types | _FORM_TYPES
        return self.content_types


async def await_answers(owners: Collection[Owner], timeout_s: float) -> None:
    pending = {owner: owner.unanswered() for owner in owners}
    if any(pending.values()):
        log.info("the restart waits for requests under way", requests=sum(map(len, pending.values())))
    with trio.move_on_after(timeout_s):
        while any(pending.values()):
            # The start of an answer sets no event, which keeps it cheap.
            await trio.sleep(ANSWER_POLL_S)
            pending = {owner: requests & owner.unanswered() for owner, requests in pending.items()}
    for owner, requests in pending.items():
        owner.stop_waiting_for(requests)


class MountTable:
    """Finds the longest prefix of a path, on segment boundaries. Synchronous."""

    def __init__(self, limits: Limits, pages: Pages | None) -> None:
        self._limits = limits
        self._pages = pages
        self._entries: dict[str, Entry] = {}
        self._firm: frozenset[str] = frozenset()
        self._wanted: dict[str, list[Entry]] = {}
        # Paths that were asked for, as long as the entries stay the same.
        self._found: dict[str, Entry] = {}
        self._owners: dict[str, Owner] = {}
        self._routes: dict[str, Sequence[Mount | Page]] = {}
        self.nobody = Owner("")

    @property
    def is_idle(self) -> bool:
        """Whether no request is under way."""
        return all(owner.is_idle for owner in self._owners.values())

    @property
    def shortest_request_s(self) -> float:
        """The shortest time limit of all mounts."""
        return min((entry.request_s for entry in self._entries.values()), default=math.inf)

    def owner(self, name: str) -> Owner:
        """The owner of that name, made when it is new."""
        return self._owners.setdefault(name, Owner(name))

    def mount(self, name: str, routes: Sequence[Mount | Page]) -> None:
        owner = self.owner(name)
        entries: dict[str, Entry] = {}
        for route in routes:
            if isinstance(route, Mount):
                entry = self._entry(owner, route)
                if entries.setdefault(entry.path, entry) is not entry:
                    raise HostError(f"{name} mounts {entry.path} twice")
        for entry in self._page_entries(owner, [route for route in routes if isinstance(route, Page)]):
            if entries.setdefault(entry.path, entry) is not entry:
                raise HostError(f"{name} has a mount and a page at {entry.path}")
        others = {path: entry for path, entry in self._entries.items() if entry.owner is not owner}
        for path, entry in entries.items():
            if path in others and not entry.gives_way and not others[path].gives_way:
                raise HostError(
                    f"{name} cannot have {path}: it belongs to {others[path].owner.name} — choose another path"
                )
        self._wanted[name] = list(entries.values())
        self._routes[name] = routes
        self._settle()
        owner.is_open = True

    @property
    def paths(self) -> Collection[str]:
        """The path of each mount that does not give way."""
        return self._firm

    @property
    def has_background_work(self) -> bool:
        """Whether a request of a detached mount runs on without a client."""
        return any(owner.background for owner in self._owners.values())

    def shadows(self) -> list[Shadow]:
        """The paths that take requests from another owner's routes."""
        return list(find_shadows({path: entry.owner.name for path, entry in self._entries.items()}, self._routes))

    def entries_of(self, name: str) -> list[Entry]:
        return [entry for entry in self._entries.values() if entry.owner.name == name]

    def remove(self, name: str) -> None:
        owner = self.owner(name)
        owner.close(1.0)
        self._routes.pop(name, None)
        self._wanted.pop(name, None)
        self._settle()

    def _settle(self) -> None:
        wanted = [entry for entries in self._wanted.values() for entry in entries]
        self._entries = {entry.path: entry for entry in wanted if not entry.gives_way}
        self._firm = frozenset(self._entries)
        for entry in wanted:
            if entry.gives_way and not any(_compete(entry, other) for other in self._entries.values()):
                self._entries[entry.path] = entry
        self._found.clear()

    def find(self, path: str) -> Entry | None:
        """The entry with the longest prefix of `path` that ends at a slash or at the path's end."""
        found = self._found.get(path)
        if found is not None:
            return found
        entries, prefix = self._entries, path
        entry = entries.get(path)
        while entry is None and prefix:
            prefix = prefix[: prefix.rfind("/")]
            entry = entries.get(prefix)
        entry = entry or entries.get("/")
        if entry is not None and len(path) <= _FOUND_CHARS_MAX:
            if len(self._found) >= _FOUND_MAX:
                self._found.clear()
            self._found[path] = entry
        return entry

    def expire(self, now_s: float) -> None:
        """See `Owner.expire`, of all owners."""
        for owner in self._owners.values():
            owner.expire(now_s)

    def statistics(self) -> dict[str, OwnerStatistics]:
        """The counts of all owners."""
        return {owner.name: owner.statistics() for owner in (self.nobody, *self._owners.values())}

    def _entry(self, owner: Owner, mount: Mount) -> Entry:
        return Entry(
            owner=owner,
            path=_checked(mount.path),
            app=mount.app,
            body_bytes_max=self._limits.body_bytes_max if mount.body_bytes_max is None else mount.body_bytes_max,
            request_s=self._limits.request_s if mount.request_timeout_s is None else mount.request_timeout_s,
            content_types=frozenset(kind.lower().encode() for kind in mount.content_types),
            cross_origin=mount.cross_origin,
            websocket=mount.websocket,
            rate_limit=mount.rate_limit,
            detached=mount.detached,
            own_cors=mount.own_cors,
            gives_way=mount.gives_way,
            own_sign_in=mount.own_sign_in,
            form_routes=mount.form_routes if isinstance(mount, MountWithForms) else None,
        )

    def _page_entries(self, owner: Owner, pages: Sequence[Page]) -> list[Entry]:
        if not pages:
            return []
        if self._pages is None:
            raise HostError(f"{owner.name} has pages, but no folder of pages was given to the dispatcher")
        apps = self._pages.apps(pages, owner.name)
        limits = self._limits
        return [
            Entry(owner, _checked(path), app, limits.body_bytes_max, limits.request_s) for path, app in apps.items()
        ]


def _compete(one: Entry, other: Entry) -> bool:
    shorter, longer = sorted((f"{one.path}/", f"{other.path}/"), key=len)
    return one.owner is not other.owner and longer.startswith(shorter)


def _checked(path: str) -> str:
    segments = path.split("/")[1:]
    is_plain = path.startswith("/") and not any(mark in path for mark in "{}?#%\\\0 ")
    if path != "/" and (not is_plain or any(segment in ("", ".", "..") for segment in segments)):
        raise HostError(f"{path!r} cannot be mounted — write a path such as /api/name, without a slash at its end")
    return path
