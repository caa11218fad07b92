"""Serves one client's WebSocket: checks its hello, key and password, then passes its frames to the room."""

import hashlib
from collections.abc import Iterable
from itertools import chain
from typing import Any, Final

import trio

from host.api import (
    ClientDisconnected,
    HttpProblem,
    Operation,
    Request,
    Scope,
    ServiceError,
    TokenBucket,
    WebSocket,
    WebSocketClosed,
    person_of,
)
from plugins.liveboard.access import permissions
from plugins.liveboard.access.demo_boards import is_landing, wants_demo
from plugins.liveboard.access.passwords import BoardPasswords
from plugins.liveboard.api.authorship import Author
from plugins.liveboard.core import frames as f
from plugins.liveboard.core.admission import Refused
from plugins.liveboard.core.errors import CodecError, Refusal
from plugins.liveboard.core.ids import SERVER_SITES
from plugins.liveboard.core.opset import Entry, entry_of
from plugins.liveboard.core.properties import StandIn
from plugins.liveboard.core.redaction import Redaction
from plugins.liveboard.core.spent import Spent
from plugins.liveboard.core.versions import missing_ranges, sorted_versions
from plugins.liveboard.rooms.fanout import Goodbye, Subscriber
from plugins.liveboard.rooms.presence import Present
from plugins.liveboard.rooms.redactor import viewer_frames
from plugins.liveboard.rooms.registry import NoRoom, RoomEnded, Rooms, RoomsFull
from plugins.liveboard.rooms.room import CLOSE_BASE, Room
from plugins.liveboard.storage.committer import Offered, disk_bytes
from plugins.liveboard.storage.quotas import Full
from plugins.liveboard.storage.store import RoomRow
from plugins.liveboard.storage.usage import OPERATION_ROW_BYTES

SUBPROTOCOL: Final = "liveboard.v1"
LEAN: Final = "lean"
"""A client offers this as a second subprotocol to do without spent operations."""
_RULES: Final = "rules"
"""A client offers this subprotocol to get the frame `OwnerRules`."""
_SHARED: Final = "shared"
"""A client offers this subprotocol to let the server add a `visibility` to its sites; see `core.taking_back`."""
_POSTPONED_TOLD_MAX: Final = 16
"""Refusals per offer that must wait. One for each operation of a long offline session would overrun the client."""
BYE_S: Final = 5.0
"""How long the goodbye may take to be sent."""
VISITOR_SOCKETS_MIN: Final = 2000
"""A visitor may have this many sockets per worker, or two full rooms if that is more."""
SITES_MAX: Final = 64
"""The most sites one client may write for: its own, plus earlier pages' sites with unsaved work."""
_PRESENCE: Final = bytes([f.NUMBERS[f.Presence]])


class WebSocketHandler:
    """Accepts a WebSocket, admits its client to a room, and runs its session."""

    def __init__(self, rooms: Rooms, passwords: BoardPasswords) -> None:
        self.rooms = rooms
        self.passwords = passwords
        self.settings = rooms.settings

    @Operation(
        "WEBSOCKET",
        "/api/liveboard/rooms/{room}/socket",
        "Take part in a board.",
        parameters=({"name": "demo", "in": "query", "schema": {"type": "boolean"}},),
    )
    async def serve(self, request: Request) -> None:
        """Serve one client until either side leaves. A cancellation closes the socket without a goodbye."""
        offered = request.scope.get("subprotocols") or ()
        chosen = SUBPROTOCOL if SUBPROTOCOL in offered else None
        with trio.CancelScope() as scope:
            try:
                async with WebSocket(request.scope, request.receive, request.send, subprotocol=chosen) as socket:
                    try:
                        await self._serve(request, socket)
                    except Goodbye as goodbye:
                        scope.deadline = trio.current_time() + BYE_S
                        await socket.send(goodbye.frame)
                        await socket.close(CLOSE_BASE + goodbye.reason)
                    # Not every engine closes by itself what takes nothing.
                    scope.deadline = trio.current_time() + BYE_S
            except OSError, ClientDisconnected, WebSocketClosed:
                # The client left while something was being sent to it, or before it said who it is.
                pass

    async def _serve(self, request: Request, socket: WebSocket) -> None:
        visitors, clients_max = self.rooms.visitors, self.settings.clients_per_room_max
        visitor = visitors.name(request.scope)
        try:
            with visitors.place(visitor, None, max(VISITOR_SOCKETS_MIN, 2 * clients_max)):
                hello = await self._hello(socket)
                room, role, password = await self._enter(request, hello)
                # A tenth of a room's places stays free for other addresses.
                with (
                    visitors.place(visitor, room.id, clients_max - clients_max // 10),
                    self.rooms.memory.hold(room, visitor),
                ):
                    await Session(self, room, hello, role, password, socket).run()
        except HttpProblem as problem:
            raise Goodbye(f.ByeReason.FULL, problem.detail, _wait_ms(problem)) from None

    async def _hello(self, socket: WebSocket) -> f.Hello:
        with trio.move_on_after(self.settings.hello_timeout):
            hello = read(await next_message(socket, self.settings.frame_bytes_max))
            if not isinstance(hello, f.Hello):
                raise Goodbye(f.ByeReason.PROTOCOL, "the first frame is not a hello")
            if hello.version != f.PROTOCOL_VERSION:
                versions = f"version {hello.version} of the protocol, and this server only version {f.PROTOCOL_VERSION}"
                raise Goodbye(f.ByeReason.PROTOCOL, f"this client speaks {versions}; reload or update it")
            return hello
        raise Goodbye(f.ByeReason.SILENT, "nothing was said")

    async def _enter(self, request: Request, hello: f.Hello) -> tuple[Room, int, bytes | None]:
        """Return the room, the client's role in it, and the hash of the password that the client has shown."""
        if self.rooms.is_leaving:
            raise Goodbye(f.ByeReason.RESTART, "the server restarts", 1000)
        try:
            room = await self._open(request, hello)
            role = permissions.role_of(room.row, hello.key)
            if role is None:
                raise Goodbye(f.ByeReason.NO_ACCESS, permissions.why_refused(room.row, hello.key))
            row = room.row
            await self._check_password(row, request, hello)
            _check_space(room)
            self.rooms.visitors.claims.take(request.scope)
            if room.row.demo and not wants_demo(room.id, request.scope, self.settings):
                # Somebody takes it for a real board, so it must not expire early or be crashed.
                await self.rooms.store.end_demo(room.id)
                await self.rooms.changed(room.id)
            if role == f.EDIT and not await self.claim_site(room, request.scope, hello.key, hello.site, hello.token):
                raise Goodbye(f.ByeReason.SITE_TAKEN, "another client owns this site; choose a new one", 100)
        except ServiceError as error:
            raise Goodbye(f.ByeReason.UNAVAILABLE, "the database does not answer", 1000) from error
        except RoomEnded as ended:
            raise Goodbye(f.ByeReason.NO_ROOM, str(ended)) from None
        except NoRoom:
            raise Goodbye(f.ByeReason.NO_ROOM, "A board's name has only a-z, digits and hyphens.") from None
        except RoomsFull:
            raise Goodbye(f.ByeReason.FULL, "the host has reached its limit of rooms") from None
        return room, role, row.password

    async def claim_site(self, room: Room, scope: Scope, key: str, site: bytes, token: bytes) -> bool:
        """Claim a site for the client that has entered with this scope and key. Return whether its token owns it."""
        if site in SERVER_SITES:
            return False
        digest = hashlib.sha256(token).digest()
        is_shared = _SHARED in (scope.get("subprotocols") or ())
        of_owner = permissions.is_sole_owner(room.row, key)
        return await self.rooms.store.claim_site(room.id, site, digest, is_shared=is_shared, of_owner=of_owner)

    async def _open(self, request: Request, hello: f.Hello) -> Room:
        name = request.params["room"]
        if name in self.rooms.open:
            await self.rooms.current_row(name)
        # A key belongs to a board that existed. A new, open one would give its holder more rights.
        # A landing board was open to them before, and its links outlive it.
        may_create = not hello.key or (self.settings.demo and is_landing(name))
        return await self.rooms.get(name, request.scope, may_create=may_create)

    async def _check_password(self, row: RoomRow, request: Request, hello: f.Hello) -> None:
        try:
            if await self.passwords.opens(row, hello.password, hello.key, request):
                return
            text = "Wrong password." if hello.password else "This needs a password."
        except HttpProblem as problem:
            if problem.status == 503:
                raise Goodbye(f.ByeReason.UNAVAILABLE, problem.detail, _wait_ms(problem)) from None
            text = f"Too many wrong passwords. Try again in {_wait_ms(problem) // 1000} s."
        # Never to come back by itself: it would be with the same password.
        raise Goodbye(f.ByeReason.PASSWORD, text)


class Session:
    """One admitted client. The task of its connection runs it."""

    def __init__(
        self,
        handler: WebSocketHandler,
        room: Room,
        hello: f.Hello,
        role: int,
        password: bytes | None,
        socket: WebSocket,
    ) -> None:
        rooms, settings = handler.rooms, handler.settings
        now = trio.current_time()
        self.rooms = rooms
        self._handler = handler
        self._storage = rooms.storage
        self._visitor = rooms.visitors.name(socket.scope)
        self.settings = settings
        self.room = room
        self.hello = hello
        self.role = role
        self._password = password
        self._scope = trio.CancelScope()
        self.subscriber = Subscriber(room.fanout, socket, rooms.start_soon, self._end, visitor=self._visitor)
        self.sites = {hello.site}
        self.is_lean = LEAN in (socket.scope.get("subprotocols") or ())
        self._spent_told = 0
        self._author = Author(room, rooms.store, self.sites)
        self._is_owner = permissions.is_sole_owner(room.row, hello.key)
        self._rules_told: f.OwnerRules | None = None
        self._socket = socket
        self._operations = TokenBucket(settings.operations_per_s, settings.operations_burst, now)
        self._presence = TokenBucket(settings.presence_per_s, settings.presence_per_s, now)
        self._present: Present
        # While a client that was told to resync says what it has.
        self._awaits_known = False
        # By site: the first operation that found no space, and why. Later ones would only be refused for a gap.
        self._postponed: dict[bytes, tuple[int, Full]] = {}
        # What this client must not get; None for an editor.
        self._redaction: Redaction | None = None

    @property
    def _is_frozen(self) -> bool:
        return self.room.row.frozen and not self._is_owner

    async def run(self) -> None:
        """Welcome the client and serve it. Raises `Goodbye` when it is sent away."""
        hello, room = self.hello, self.room
        if self.role != f.EDIT:
            # Before it enters: the welcome must be its first frame.
            self._redaction = await room.redactor.redaction(room.log)
        if room.is_closed:
            raise Goodbye(f.ByeReason.RESTART, "the room has just closed", 100)
        # The room may have filled, or its link or password been changed, while this client waited to enter.
        _check_space(room)
        if refusal := self._lost_access():
            raise refusal
        for other in [each for each in room.sessions if hello.site in each.sites and each.role <= self.role]:
            # A page that lost its connection comes back before the old one is found dead; or a tab was duplicated,
            # and then the older draws a new site.
            other.bye(Goodbye(f.ByeReason.TAKEN_OVER, "another connection came with this site", 0))
        color, name = hello.color, hello.name.strip() or "somebody"
        if person := person_of(self._socket.scope):
            name = person.name.encode()[: f.NAME_BYTES_MAX].decode(errors="ignore")
        self._present = room.enter(
            self.subscriber, hello.site, self.role, color, name, trio.current_time(), is_owner=self._is_owner
        )
        room.sessions.add(self)
        try:
            with self._scope:
                self._welcome()
                await self._read()
        except ServiceError:
            raise Goodbye(f.ByeReason.UNAVAILABLE, "the database does not answer", 1000) from None
        finally:
            self.subscriber.end()
            room.sessions.discard(self)
            room.leave(self.subscriber, self._present, trio.current_time())
            room.moved()
        if self.subscriber.goodbye is not None:
            raise self.subscriber.goodbye

    def bye(self, goodbye: Goodbye) -> None:
        """Send this client away."""
        self.subscriber.bye(goodbye)

    def check_access(self) -> None:
        """Send this client away if it has lost its access, or else tell it the owner's new rules."""
        if refusal := self._lost_access():
            self.bye(refusal)
        else:
            self._tell_rules()

    def _lost_access(self) -> Goodbye | None:
        """Why this client may no longer be here."""
        row = self.room.row
        if permissions.role_of(row, self.hello.key) is None:
            return Goodbye(f.ByeReason.NO_ACCESS, permissions.why_refused(row, self.hello.key))
        if row.password not in (None, self._password):
            return Goodbye(f.ByeReason.PASSWORD, "The owner has set a new password.")
        return None

    def _tell_rules(self) -> None:
        row, told = self.room.row, self._rules_told
        self._rules_told = rules = f.OwnerRules(row.frozen, row.others, row.gatherings, tuple(row.gathered_view))
        if rules != told and _RULES in (self._socket.scope.get("subprotocols") or ()):
            self.subscriber.control(f.encode_frame(rules))
        elif told and told.others != row.others and self.role == f.EDIT and not self._is_owner:
            # A client without that subprotocol learns this only from a welcome.
            self.bye(Goodbye(f.ByeReason.RESYNC, "the owner has changed who may edit what", 100))

    def watch(self, now: float) -> None:
        """Find out whether the client says or takes nothing any more; called now and then."""
        settings = self.settings
        sending_since = self.subscriber.sending_since
        if sending_since is not None and now - sending_since > settings.send_stall:
            self.subscriber.end()
        silent_s = now - self._present.heard_at
        if silent_s > settings.silence_max:
            self.bye(Goodbye(f.ByeReason.SILENT, f"nothing was heard for {settings.silence_max:g} s", 100))
        elif silent_s > settings.presence_ttl:
            self.room.presence.leave(self._present.person.number)

    def _end(self) -> None:
        self._scope.cancel(reason="the session ends")

    def _welcome(self) -> None:
        """Send the board's state. Nothing waits between here and `stream_from`, so no task can interleave."""
        hello, room, log, redaction = self.hello, self.room, self.room.log, self._redaction
        last = log.rev if redaction is None else redaction.rev
        is_prefix = hello.rev <= last and (hello.rev == 0 or log.digest_at(hello.rev) == hello.digest)
        room.counts["resynced" if not is_prefix else "resumed" if hello.rev else "joined"] += 1
        spent = room.committer.rules.spent
        skips_spent = self.is_lean and hello.rev == 0 and 0 < spent.rev <= last
        has_blanks = redaction is not None and max(redaction.blanked, default=0) > hello.rev
        lacks_revived = self.is_lean and 0 < hello.rev < room.revived_at
        is_resync = not is_prefix or lacks_revived or (has_blanks and not skips_spent)
        versions = sorted_versions(log.board.versions)[: f.VERSIONS_SITES_MAX] if is_resync else ()
        welcome = f.Welcome(
            f.PROTOCOL_VERSION,
            self.role,
            self._present.person.number,
            log.rev,
            0,
            is_resync,
            permissions.may_change_others(room.row, hello.key),
            room.row.title.encode()[: f.NAME_BYTES_MAX].decode(errors="ignore"),
            versions,
        )
        self.subscriber.control(f.encode_frame(welcome))
        self._tell_rules()
        if is_resync:
            self._awaits_known = True
        elif skips_spent:
            self._stream_live(spent, last)
        elif redaction is None:
            self.subscriber.stream_from(hello.rev, self._synced)
        else:
            self._stream_redacted(range(hello.rev + 1, last + 1), redaction, is_resync=False)

    def _stream_live(self, spent: Spent, last: int) -> None:
        log, bytes_max = self.room.log, self.settings.chunk_bytes
        revs = chain(spent.live_revs, range(spent.rev + 1, last + 1))
        if self._redaction is None:
            frames = log.frames_without_revision(revs, bytes_max)
        else:
            frames = viewer_frames(log, revs, self._redaction, bytes_max, is_resync=True)
        balance = f.committed_bytes(0, [(bytes(f.RECEIPT_BYTES), spent.balance)])
        self._spent_told = spent.operations
        self.subscriber.stream_after(chain(frames, [balance]), last, self._synced)

    def _tell_live(self, digest: bytes) -> None:
        """Tell a lean client that is up to date which operations it still needs."""
        log, spent = self.room.log, self.room.committer.rules.spent
        if self.is_lean and spent.operations > self._spent_told and digest == log.digest_at(log.rev):
            self._spent_told = spent.operations
            runs = (*spent.live_runs, *missing_ranges(spent.versions, log.board.versions))
            self.subscriber.control(f.encode_frame(f.Live(digest, runs)))

    def _resync(self, versions: dict[bytes, int]) -> None:
        missing = self.room.log.board.missing_in(versions)
        if self._redaction is None:
            self.subscriber.stream_missing(missing, self._synced)
        else:
            self._stream_redacted(missing, self._redaction, is_resync=True)

    def _stream_redacted(self, revs: Iterable[int], redaction: Redaction, *, is_resync: bool) -> None:
        log, bytes_max = self.room.log, self.settings.chunk_bytes
        frames = viewer_frames(log, revs, redaction, bytes_max, is_resync=is_resync)
        self.subscriber.stream_after(frames, redaction.rev, self._synced)

    def _synced(self, rev: int) -> bytes:
        return f.encode_frame(f.Synced(rev, self.room.log.digest_at(rev)))

    async def _read(self) -> None:
        """Handle the client's messages until it disconnects."""
        fanout = self.room.fanout
        self._socket.read_on_tick(lambda: fanout.is_busy)
        while True:
            try:
                data = _checked(await self._socket.receive_unhandled(self._move), self.settings.frame_bytes_max)
            except WebSocketClosed:
                return
            await self.rooms.slices.take(self._visitor)
            await self._take(read(data))

    def _move(self, data: str | bytes) -> bool:
        """Take a presence frame within the client's rate. All other messages need the session's task."""
        room, now = self.room, trio.current_time()
        room.presence.hear(self._present, now)
        if isinstance(data, str) or data[:1] != _PRESENCE or not self._presence.try_take(1, now):
            return False
        frame = read(data)
        room.presence.move(self._present, f.Presence(frame.state, b"") if self._is_frozen else frame)
        room.moved()
        return True

    async def _take(self, frame: Any) -> None:
        match frame:
            case f.Presence():
                self.room.counts["presence_dropped"] += 1
            case f.Offer(operations):
                await self._offer([(data, None) for data in operations])
            case f.Restore(operations):
                await self._offer([(data, receipt) for receipt, data in operations], is_restore=True)
            case f.Ping(number):
                self.subscriber.control(f.encode_frame(f.Pong(number)))
            case f.Report(rev, digest):
                self.room.presence.report(self._present, rev, digest)
                self.room.check(rev, digest)
                self._tell_live(digest)
            case f.Probe(level, index):
                await self.room.settle()
                self.subscriber.control(f.encode_frame(self._nodes(level, index)))
            case f.Claim(site, token):
                await self._claim(site, token)
            case f.Known(versions) if self._awaits_known:
                self._awaits_known = False
                self._resync(dict(versions))
            case _:
                raise Goodbye(f.ByeReason.PROTOCOL, f"a {type(frame).__name__} is not expected now")

    async def _offer(self, operations: list[tuple[bytes, bytes | None]], *, is_restore: bool = False) -> None:
        """Put operations in line to be saved; a client that is too fast, or ahead of the database, waits here."""
        offered: list[Offered] = []
        for data, receipt in operations:
            await self.rooms.slices.take(self._visitor)
            try:
                entry = entry_of(data, with_points=False)
            except CodecError as error:
                raise Goodbye(f.ByeReason.PROTOCOL, f"an operation is malformed: {error}"[:250]) from None
            refusal = self._refusal(entry, receipt)
            if refusal is not None:
                self._refused(entry, Refused(refusal))
                continue
            may_change = None if self.room.row.others or self._is_owner or is_restore else self._author.may_change
            offered.append(Offered(entry, self._known, self._refused, may_change))
        await self._author.look_up(each.entry.operation for each in offered if each.may_change)
        wait_s = self._operations.take(len(operations), trio.current_time())
        await self.room.committer.offer(await self._with_space(offered, is_restore=is_restore))
        if wait_s:
            await trio.sleep(wait_s)

    async def _with_space(self, offered: list[Offered], *, is_restore: bool) -> list[Offered]:
        """Return the operations that neither a freeze nor a lack of space delays. The client offers the rest again."""
        saved = self.room.log.board.versions
        fresh: list[Offered] = []
        old: list[Offered] = []
        size = 0
        for each in offered:
            operation = each.entry.operation
            if operation.seq <= saved.get(operation.site, 0):
                old.append(each)
                continue
            fresh.append(each)
            size += len(each.entry.data)
            if not is_restore:
                each.known, each.refused = self._refund_known, self._refund_refused
        if not fresh:
            return offered
        site, seq = fresh[0].entry.operation.site, fresh[0].entry.operation.seq
        first, full = self._postponed.get(site, (seq, None))
        if self._is_frozen and not is_restore:
            full = Full.FROZEN
        elif not saved.get(site, 0) < first < seq:
            full = None if self.rooms.memory.grow(len(fresh), size, self._visitor) else Full.MEMORY
            # The server takes back what it once acknowledged, even when the disk limit is reached.
            if full is None and not is_restore:
                full = await self._storage.take(self.room.row, self._visitor, size + len(fresh) * OPERATION_ROW_BYTES)
        if full is None:
            self._postponed.pop(site, None)
            return offered
        self._postponed[site] = (min(first, seq), full)
        for each in fresh[:_POSTPONED_TOLD_MAX]:
            self._refused(each.entry, Refused(Refusal.RATE, int(full)))
        return old

    def _refund_known(self, entry: Entry) -> None:
        self._storage.refund(self.room.row, self._visitor, disk_bytes(entry))
        self._known(entry)

    def _refund_refused(self, entry: Entry, refused: Refused) -> None:
        self._storage.refund(self.room.row, self._visitor, disk_bytes(entry))
        self._refused(entry, refused)

    def _refusal(self, entry: Entry, receipt: bytes | None) -> Refusal | None:
        if self.role != f.EDIT:
            return Refusal.FORBIDDEN
        if receipt is not None:
            return None if self.room.log.is_receipt(receipt, entry.leaf) else Refusal.SITE
        if isinstance(entry.operation.body, StandIn):
            return Refusal.MALFORMED
        return None if entry.operation.site in self.sites else Refusal.SITE

    def _known(self, entry: Entry) -> None:
        site = entry.operation.site
        self.subscriber.control(f.encode_frame(f.Have(site, entry.operation.seq)))

    def _refused(self, entry: Entry, refused: Refused) -> None:
        operation = entry.operation
        frame = f.Refused(operation.site, operation.seq, int(refused.reason), refused.detail)
        self.subscriber.control(f.encode_frame(frame))

    def _nodes(self, level: int, index: int) -> f.Nodes:
        tree = self.room.log.board.tree
        left = right = None
        if 0 < level <= 64:
            left, right = tree.node(level - 1, 2 * index), tree.node(level - 1, 2 * index + 1)
        return f.Nodes(self.room.log.rev, tree.height, tree.root(), level, index, left or b"", right or b"")

    async def _claim(self, site: bytes, token: bytes) -> None:
        if len(self.sites) >= SITES_MAX and site not in self.sites:
            # A page takes a new site after each refusal, so an honest one gets here on a full board.
            raise Goodbye(f.ByeReason.PROTOCOL, f"more than {SITES_MAX} sites are claimed", 1000)
        scope = self._socket.scope
        self.rooms.visitors.claims.take(scope)
        if self.role == f.EDIT and await self._handler.claim_site(self.room, scope, self.hello.key, site, token):
            self.sites.add(site)
        else:
            frame = f.Refused(site, 0, int(Refusal.SITE), 0)
            self.subscriber.control(f.encode_frame(frame))


def _check_space(room: Room) -> None:
    if len(room.fanout.subscribers) >= room.settings.clients_per_room_max:
        raise Goodbye(f.ByeReason.FULL, "the room is full", 5000)


def _wait_ms(problem: HttpProblem) -> int:
    return int(problem.headers["Retry-After"]) * 1000


async def next_message(socket: WebSocket, bytes_max: int) -> bytes:
    """The next binary message. Raises `Goodbye` for text or oversized ones, `WebSocketClosed` on close."""
    return _checked(await socket.receive(), bytes_max)


def _checked(data: str | bytes, bytes_max: int) -> bytes:
    if isinstance(data, str):
        raise Goodbye(f.ByeReason.PROTOCOL, "frames are binary messages")
    if len(data) > bytes_max:
        raise Goodbye(f.ByeReason.PROTOCOL, f"a frame is longer than {bytes_max} bytes")
    return data


def read(data: bytes) -> Any:
    """Decode a client's frame. Raises `Goodbye` if it is malformed."""
    try:
        return f.decode_client_frame(data)
    except CodecError as error:
        raise Goodbye(f.ByeReason.PROTOCOL, f"a frame is malformed: {error}"[:250]) from None
