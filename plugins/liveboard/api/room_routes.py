"""The HTTP API: rooms, links, images, past digests, certificates and the simulation."""

import hashlib
import json
import secrets
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from typing import Any, Final
from urllib.parse import unquote

import trio

from host.api import (
    ChildProcess,
    HttpProblem,
    Operation,
    Request,
    Response,
    Router,
    ServiceError,
    ServiceUnavailable,
    Turns,
    json_response,
    media_type,
    operations_of,
)
from plugins.liveboard.access import permissions
from plugins.liveboard.access.demo_boards import is_demo, is_landing, require_demo
from plugins.liveboard.access.passwords import BoardPasswords
from plugins.liveboard.api.images import image_type
from plugins.liveboard.api.models import VISITOR_SEEDS_MAX, ProofAnswer, ProofRequest, RoomAnswer, RoomRequest
from plugins.liveboard.api.owner_routes import OwnerRoutes, expiry_of, open_room
from plugins.liveboard.api.qr_codes import QR_CODE, qr_code_maker
from plugins.liveboard.api.titles import RENAME, UNTITLED, renamer
from plugins.liveboard.certificates import certified, public_key, signed
from plugins.liveboard.core.frames import EDIT, VIEW
from plugins.liveboard.core.operations import IMAGE_TYPES
from plugins.liveboard.rooms.redactor import without_deleted
from plugins.liveboard.rooms.registry import RoomEnded, Rooms
from plugins.liveboard.rooms.room import Room
from plugins.liveboard.simulation.soak import play
from plugins.liveboard.storage.quotas import WHY_FULL, Full
from plugins.liveboard.storage.shared_demos import SharedDemos
from plugins.liveboard.storage.store import LINKS, LOAD_ROWS, RoomRow
from plugins.liveboard.storage.usage import IMAGE_ROW_BYTES

ROOMS_LISTED_MAX: Final = 200
PART_CHARS: Final = 64 * 1024
"""About how much of a certificate or an image is sent at a time."""
TRANSFERS_AT_ONCE: Final = 16
"""Images of one visitor in memory, in each direction. Further transfers wait without theirs."""
_IMAGE_HEADERS: Final = (
    # A name is a hash, so what is behind it never changes; a key may be needed to see it, so no shared cache keeps it.
    (b"cache-control", b"private, max-age=31536000, immutable"),
    # Opened by itself it is shown, and may do nothing.
    (b"content-security-policy", b"default-src 'none'; sandbox; frame-ancestors 'none'"),
)

_ENTRY: Final = {
    403: "This needs the room's key, or its password.",
    404: "The room or the item does not exist.",
    429: "Too many wrong passwords from this address; Retry-After says when to try again.",
}


class RoomRoutes:
    """The handlers. A key is shown in the header `x-liveboard-key`, a room's password in `x-liveboard-password`."""

    def __init__(
        self,
        rooms: Rooms,
        passwords: BoardPasswords,
        threads: trio.CapacityLimiter,
        figures: Callable[[], dict[str, Any]],
        demos: SharedDemos | None = None,
    ) -> None:
        self.rooms = rooms
        self.passwords = passwords
        self.threads = threads
        self._figures = figures
        self._demos = demos
        self._storage = rooms.storage
        self.simulator = ChildProcess()
        self.simulated: Counter[str] = Counter()
        """The sums of this worker's proofs."""
        self._proofs = Turns("proofs", rooms.visitors.is_admin)
        # One image at a time is counted and stored, so that simultaneous uploads cannot pass a limit together.
        self._storing = trio.Lock()

    def add_to(self, router: Router) -> None:
        rename = renamer(self._enter_to_rename, self.rooms.store)
        owner_routes = OwnerRoutes(self.rooms, self.passwords, self._admit)
        router.include(self, rename, qr_code_maker(self._admit), owner_routes)

    @Operation(
        "GET",
        "/api/liveboard/rooms",
        "The rooms that their makers have listed, the latest used first.",
        responses={200: "Rooms."},
    )
    async def list_rooms(self, request: Request) -> Response:
        listed = await self.rooms.store.listed_rooms(ROOMS_LISTED_MAX)
        here = {name: len(room.fanout.subscribers) for name, room in self.rooms.open.items()}
        rooms = [
            {"room": room, "title": title, "operations": rev, "used_at": used_at, "clients": here.get(room, 0)}
            for room, title, rev, used_at in listed
        ]
        return json_response({"rooms": rooms})

    @Operation(
        "POST",
        "/api/liveboard/rooms",
        "Make a room and get its links.",
        request=RoomRequest,
        responses={
            201: RoomAnswer,
            429: "The address has made too many rooms.",
            503: "The host has reached rooms_max.",
        },
    )
    async def create(self, request: Request) -> Response:
        wish: RoomRequest = await request.json(RoomRequest)
        name = permissions.new_room_name()
        async with self.rooms.visitors.line(request.scope, "open"):
            visitor = await self.rooms.admit_maker(request.scope)
            password = await self.passwords.hash(wish.password, request.scope) if wish.password else None
            row = await self.rooms.store.create_room(
                name,
                wish.title if wish.title.strip() else UNTITLED,
                wish.access,
                wish.others,
                secrets.token_bytes(32),
                password,
                self.rooms.settings.rooms_max,
                "owner",
                visitor,
                listed=wish.listed,
            )
        if row is None:
            raise HttpProblem(503, "the host has reached its limit of rooms")
        await self.rooms.store.add_owner(row, request.person)
        keys = {f"{link}_key": permissions.key_of(row, link) for link in LINKS}
        answer = {"room": name, "title": row.title, "access": row.access, **keys, **permissions.links_for(row, "owner")}
        return json_response({**answer, "listed": row.listed}, status=201)

    @Operation(
        "GET",
        "/api/liveboard/rooms/{room}",
        "A room: its name, revision, digest and expiry, and the caller's role and links.",
        responses={200: "The room.", **_ENTRY},
    )
    async def show(self, request: Request) -> Response:
        row = await self._admit(request)
        is_shared = await self._is_shared(row.id)
        room = await open_room(self.rooms, request)
        await room.settle()
        log = room.log
        role = permissions.role_name(row, request.headers.get("x-liveboard-key", ""))
        demo = is_demo(row, self.rooms.settings)
        return json_response(
            {
                "demo": demo,
                "shared": is_shared,
                "may_crash": demo and role != "view" and self.rooms.settings.crash_interval > 0,
                # Who may draw may let others draw, or look.
                **permissions.links_for(row, role),
                **expiry_of(row, self.rooms.settings),
                "role": role,
                "owned_by": row.owned_by,
                "room": room.id,
                "title": row.title,
                "access": room.row.access,
                "listed": row.listed,
                "has_password": row.password is not None,
                "others": room.row.others,
                "frozen": room.row.frozen,
                "rev": log.rev,
                "digest": log.digest_at(log.rev).hex(),
                "root": log.board.tree.root().hex(),
                "key": public_key(room.row.secret, room.id),
                "bytes": log.board.bytes,
                "clients": len(room.presence.people()),
                "checks_passed": room.counts["checks_passed"],
                "checks_failed": room.counts["checks_failed"],
            },
            # The links hold keys.
            headers={"Cache-Control": "no-store"},
        )

    @Operation(
        "GET",
        "/api/liveboard/rooms/{room}/digests/{rev}",
        "The digest of the board as it stood at a revision.",
        responses={200: "The digest.", **_ENTRY},
    )
    async def digest(self, request: Request) -> Response:
        await self._admit(request)
        room = await open_room(self.rooms, request)
        rev = _revision(request)
        if not 0 <= rev <= room.log.rev:
            raise HttpProblem(404, f"the board has revisions 0 to {room.log.rev}")
        return json_response({"rev": rev, "digest": room.log.digest_at(rev).hex()})

    @Operation(
        "GET",
        "/api/liveboard/rooms/{room}/times",
        "When the revisions were saved.",
        responses={200: "The first revision of each minute, with its Unix time.", **_ENTRY},
    )
    async def times(self, request: Request) -> Response:
        row = await self._admit(request, EDIT)
        self.rooms.visitors.reads.take(request.scope, row.rev)
        times = await self.rooms.store.history.times(row.id)
        return json_response({"times": [{"rev": rev, "at": at} for rev, at in times]})

    @Operation(
        "GET",
        "/api/liveboard/rooms/{room}/certificate",
        "All operations with receipts, digest and root, signed.",
        responses={200: "The certificate.", **_ENTRY},
    )
    async def certificate(self, request: Request) -> None:
        """Everything that is needed to recompute the digest and the root without this server.

        Sent as it is written: of a large board it is twice `board_bytes_max`, which must not lie in memory for each
        client.
        """
        row = await self._admit(request)
        room = await open_room(self.rooms, request)
        visitor = self.rooms.visitors.name(request.scope)
        self.rooms.visitors.reads.take(request.scope, room.log.rev)
        await room.settle()
        log = room.log
        # All in one step: the board may grow while its operations are written out.
        head = signed(room.row.secret, room.id, log.rev, log.digest_at(log.rev), log.board.tree.root())
        is_viewer = permissions.role_of(row, request.headers.get("x-liveboard-key", "")) == VIEW
        redaction = await room.redactor.redaction(log) if is_viewer else None
        headers = [(b"content-type", b"application/json")]
        await request.send({"type": "http.response.start", "status": 200, "headers": headers})
        parts, size = [json.dumps(head)[:-1], ', "operations": ['], 0
        for at in range(1, head["rev"] + 1):
            await self.rooms.slices.take(visitor)
            data = log.data(at) if redaction is None else without_deleted(log, at, redaction)
            operation = {**certified(data, log.board.leaf(at)), "receipt": log.receipt_of(at).hex()}
            parts.append(("," if at > 1 else "") + json.dumps(operation))
            size += len(parts[-1])
            if size > PART_CHARS:
                body = "".join(parts).encode()
                await request.send({"type": "http.response.body", "body": body, "more_body": True})
                parts, size = [], 0
        await request.send({"type": "http.response.body", "body": "".join([*parts, "]}"]).encode(), "more_body": False})

    @Operation(
        "GET",
        "/api/liveboard/rooms/{room}/archive/{rev}",
        "The next operations after a revision that compaction has pruned, whole. This needs the edit role.",
        responses={200: "Operations with their revisions; none at the end of the archive.", **_ENTRY},
    )
    async def archive(self, request: Request) -> Response:
        row = await self._admit(request, role=EDIT)
        rev = _revision(request)
        if rev < 0:
            raise HttpProblem(404, "a revision is a number from 0 on")
        self.rooms.visitors.reads.take(request.scope, LOAD_ROWS)
        found = await self.rooms.store.archived_after(row.id, rev)
        return json_response({"operations": [{"rev": at, "bytes": data.hex()} for at, data in found]})

    @Operation(
        "POST",
        "/api/liveboard/rooms/{room}/images",
        "Upload an image. Send the file as the body, with its content type.",
        raw_body=True,
        responses={
            201: "Kept.",
            **_ENTRY,
            413: "Too large, too many, or the storage or the address's share of it is full.",
            415: "The file does not match its content type.",
            423: "The owner has frozen the room.",
        },
    )
    async def put_image(self, request: Request) -> Response:
        row = await self.admit_editor(request)
        async with self.rooms.visitors.line(request.scope, "receive", TRANSFERS_AT_ONCE):
            settings, counts = self.rooms.settings, self.rooms.image_counts
            data = await request.body(settings.image_bytes_max)
            kind = image_type(data)
            if kind is None or kind != media_type(request.headers.get("content-type", "")):
                counts["images_refused"] += 1
                raise HttpProblem(415, f"it is none of {', '.join(IMAGE_TYPES)}, or not the one it says")
            return json_response(await self.keep_image(request, row, kind, data), status=201)

    async def keep_image(self, request: Request, row: RoomRow, kind: str, data: bytes) -> dict[str, Any]:
        """Store an image, and describe it. Raises `HttpProblem` 413 when there is no space."""
        sha256, counts = hashlib.sha256(data).digest(), self.rooms.image_counts
        async with self.rooms.visitors.line(request.scope, "upload"), self._storing:
            refusal = await self._store_image(row, self.rooms.visitors.name(request.scope), sha256, kind, data)
        if refusal:
            counts["images_refused"] += 1
            raise HttpProblem(413, refusal)
        counts["images_kept"] += 1
        counts["image_bytes"] += len(data)
        url = f"/api/liveboard/rooms/{row.id}/images/{sha256.hex()}"
        return {"sha256": sha256.hex(), "bytes": len(data), "type": kind, "url": url}

    async def _store_image(self, row: RoomRow, visitor: str, sha256: bytes, kind: str, data: bytes) -> str:
        """Store an image unless the board has it. Returns why there is no space, or nothing."""
        store, bytes_max = self.rooms.store, self.rooms.settings.images_bytes_max
        if await store.history.upload_again(row.id, sha256):
            return ""
        size = len(data) + IMAGE_ROW_BYTES
        if (full := await self._storage.take(row, visitor, size)) is not None:
            return WHY_FULL[full]
        try:
            if await store.put_image(row.id, sha256, kind, data, bytes_max):
                await self._storage.save()
                return ""
        except ServiceUnavailable:
            self._storage.refund(row, visitor, size)
            raise
        self._storage.refund(row, visitor, size)
        return (
            f"the images of a board may take {bytes_max / 2**20:.4g} MiB (images_bytes_max); "
            "delete some, then have the owner choose Delete history under Share"
        )

    @Operation(
        "GET", "/api/liveboard/rooms/{room}/images/{sha256}", "An image.", responses={200: "The image.", **_ENTRY}
    )
    async def image(self, request: Request) -> None:
        row = await self._admit(request)
        try:
            sha256 = bytes.fromhex(request.params["sha256"])
        except ValueError:
            raise HttpProblem(404, "there is no such image") from None
        async with self.rooms.visitors.line(request.scope, "send", TRANSFERS_AT_ONCE):
            found = await self.rooms.store.image(row.id, sha256)
            if found is None:
                raise HttpProblem(404, "there is no such image")
            await _send_image(request, *found)

    @Operation("GET", "/api/liveboard/figures", "Totals of all boards.", responses={200: "Figures."})
    async def figures(self, request: Request) -> Response:
        return json_response(self._figures())

    @Operation(
        "POST",
        "/api/liveboard/proof",
        "Run the network simulation for some seeds.",
        request=ProofRequest,
        responses={
            200: ProofAnswer,
            403: f"More than {VISITOR_SEEDS_MAX} seeds need the admin token.",
            404: "The host runs without the demo.",
            429: "This address has a proof running, or has used its share of time.",
        },
    )
    async def proof(self, request: Request) -> Response:
        require_demo(self.rooms.settings)
        wish: ProofRequest = await request.json(ProofRequest)
        if wish.seeds > VISITOR_SEEDS_MAX and not self.rooms.visitors.is_admin(request.scope):
            raise HttpProblem(403, f"a visitor may run {VISITOR_SEEDS_MAX} seeds at once; more need the admin token")
        seed = secrets.randbits(32) if wish.seed is None else wish.seed
        async with self._proofs.take(request.scope):
            answer = await self.simulator.call(play, seed, wish.seeds)
        self.simulated.update(answer["counts"], saved=answer["operations"], converged=answer["converged"])
        return json_response(ProofAnswer.of(answer))

    async def admit_editor(self, request: Request) -> RoomRow:
        """The current row of a request that may draw in its room now. Raises `HttpProblem`."""
        row = await self._admit(request, EDIT)
        if row.frozen and not permissions.is_sole_owner(row, request.headers.get("x-liveboard-key", "")):
            raise HttpProblem(423, WHY_FULL[Full.FROZEN])
        return row

    async def _is_shared(self, name: str) -> bool | None:
        """None while the database is away: an open room still answers then."""
        try:
            return self._demos is not None and is_landing(name) and await self._demos.is_shared(name)
        except ServiceError:
            return None

    async def _enter_to_rename(self, request: Request) -> Room:
        await self.admit_editor(request)
        return await open_room(self.rooms, request)

    async def _admit(self, request: Request, role: int = VIEW) -> RoomRow:
        """The current row of the request's room, if its key and password grant this role."""
        name, key = request.params["room"], request.headers.get("x-liveboard-key", "")
        if not permissions.ROOM_NAME.fullmatch(name):
            raise HttpProblem(404, "there is no such room")
        row = await self.rooms.current_row(name)
        if row is None:
            ending = (await self.rooms.store.endings([name])).get(name)
            raise HttpProblem(404, str(RoomEnded(ending)) if ending else "there is no such room")
        has = permissions.role_of(row, key)
        if has is None:
            missing = "this needs the room's key in the header x-liveboard-key"
            raise HttpProblem(403, permissions.why_refused(row, key) if key else missing)
        if has < role:
            raise HttpProblem(403, "this needs the room's edit key in the header x-liveboard-key, not its view key")
        sent = request.headers.get("x-liveboard-password", "")
        password = unquote(sent.removeprefix("UTF-8''")) if sent.startswith("UTF-8''") else sent  # RFC 8187
        if not await self.passwords.opens(row, password, key, request):
            raise HttpProblem(403, "this needs the room's password in the header x-liveboard-password")
        return row


def with_room_headers(operation: Operation) -> Operation:
    """Add the headers that open a room to the description of an operation on one."""
    if "{room}" not in operation.path or operation.admin:
        return operation
    names = ("x-liveboard-key", "x-liveboard-password")
    headers = ({"name": name, "in": "header", "schema": {"type": "string"}} for name in names)
    return replace(operation, parameters=(*operation.parameters, *headers))


OPERATIONS: Final = (*operations_of(RoomRoutes, OwnerRoutes), RENAME, QR_CODE)


async def _send_image(request: Request, kind: str, data: bytes) -> None:
    """Send it in parts, so that a slow reader keeps its place instead of filling the connection's buffer."""
    headers = [(b"content-type", kind.encode()), (b"content-length", b"%d" % len(data)), *_IMAGE_HEADERS]
    await request.send({"type": "http.response.start", "status": 200, "headers": headers})
    for at in range(0, len(data), PART_CHARS):
        end = at + PART_CHARS
        await request.send({"type": "http.response.body", "body": data[at:end], "more_body": end < len(data)})


def _revision(request: Request) -> int:
    """The revision in the path; -1 when it is not a number."""
    text = request.params["rev"]
    return int(text) if text.isascii() and text.isdigit() and len(text) < 16 else -1
