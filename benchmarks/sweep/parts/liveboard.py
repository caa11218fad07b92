"""Liveboard's routes, its socket and its commands."""

import io
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from PIL import Image
from websockets.sync.client import ClientConnection, connect

from benchmarks.sweep.parts.liveboard_page import use_page
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import REQUEST_S, Site, open_site
from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.codec import encode_operation
from tests.host.sign_in.kit import PROXY_SECRET, signed_in
from tests.plugins.liveboard.api.test_pdfs import worksheet
from tests.plugins.liveboard.conftest import NOTHING

BOARDS: Final = 900
OBJECTS: Final = 5000
PAGE_OBJECTS: Final = 2000
PDF_PAGES: Final = 5
SIZES: Final = (
    f"The usual site has {BOARDS} boards. The one in use has {OBJECTS:,} strokes and notes, of which a fifth is "
    f"deleted. It gets a picture of 0.2 MB, and a PDF of {PDF_PAGES} pages. "
    f"The browser works on a board of {PAGE_OBJECTS:,} objects, and its processes count. "
    "`operations_burst` is raised, so that no figure includes a wait for a client's rate limit."
)
LEFT_OUT: Final[dict[str, str]] = {}
REASONS: Final = {
    "the browser": "A browser holds the whole board, and builds or reads the file from it.",
    "DELETE .*/history": "All deleted objects leave in one step, so that no reader sees a part of them come back.",
    "quartet liveboard verify": "The check rebuilds the whole board in memory, as a browser does.",
    r"WEBSOCKET .* \((open|join to view|paste)": "An open board lies in memory, within `memory_bytes_max`.",
}
BEHIND_A_PROXY: Final = """
sign_in.proxy_secret = { env = "SWEEP_PROXY_SECRET" }
sign_in.id_header = "Remote-id"
sign_in.name_header = "Remote-name"
sign_in.private_paths = []
"""
_SETTINGS: Final = """
plugins.liveboard.crash_interval = "1s"
plugins.liveboard.operations_burst = 100_000
"""
_API: Final = "/api/liveboard"
_SOCKET: Final = f"WEBSOCKET {_API}/rooms/{{room}}/socket"
_OFFERED_AT_ONCE: Final = 500
_SEED_BOARDS: Final = """
WITH made AS (
    INSERT INTO liveboard.rooms (id, title, access, secret, owned_by, listed, made_by, bytes, used_at)
    SELECT 'board-' || n, 'Meeting ' || n, 'open', sha256(n::text::bytea), 'owner', n %% 3 = 0,
           liveboard.pseudonym((n / 2)::text), n * 7919 %% 100000, now() - n * interval '1 minute'
    FROM generate_series(1, %s) AS n RETURNING id, made_by, bytes, substr(id, 7)::int AS n
), shared AS (INSERT INTO liveboard.shares SELECT id, made_by, bytes FROM made)
INSERT INTO liveboard.owners (person, name, room, renewals)
SELECT 'person-' || owner, 'Person ' || owner, id, 0 FROM made,
       LATERAL (SELECT CASE WHEN n %% 20 = 0 THEN 0 ELSE n / 2 + 1 END AS owner) AS chosen
"""


class Board:
    """A board that the sweep draws on, as one browser tab of its owner."""

    def __init__(self, sweep: Sweep, site: Site, made: dict[str, Any]) -> None:
        self._random = sweep.random
        self._site = site
        self._width = int(80_000 * sweep.scale**0.5)
        self.room: str = made["room"]
        self.path = f"{_API}/rooms/{self.room}"
        self.key: str = made["owner_key"]
        self.site_id = self._random.randbytes(8)
        self.token = self._random.randbytes(16)
        self.seq = 0

    @contextmanager
    def joined(self, key: str) -> Iterator[ClientConnection]:
        """A socket over which the whole board has arrived."""
        url = f"{self._site.url.replace('http', 'ws')}{self.path}/socket"
        headers = {"x-admin-token": self._site.token}
        with connect(url, additional_headers=headers, max_size=None, proxy=None, ping_interval=None) as socket:
            hello = f.Hello(f.PROTOCOL_VERSION, self.site_id, self.token, key, "", "Ada", 0x123456, 0, NOTHING)
            socket.send(f.encode_frame(hello))
            _wait_for(socket, f.Synced)
            yield socket

    def save(self, socket: ClientConnection, bodies: list[o.Body]) -> None:
        for at in range(0, len(bodies), _OFFERED_AT_ONCE):
            socket.send(f.encode_frame(f.Offer(tuple(map(self._encoded, bodies[at : at + _OFFERED_AT_ONCE])))))
            while _last_rev(_wait_for(socket, f.Committed)) < self.seq:
                continue

    def new_object(self) -> o.Body:
        style = o.Style(self._random.getrandbits(24), 24, 100)
        x, y = self._random.randrange(self._width), self._random.randrange(self._width * 5 // 8)
        if self._random.random() < 0.2:
            return o.Text("note", style, 0xFFEC9A, x, y, 1600, f"Idea {self._random.getrandbits(64):x}")
        points = [start + step * self._random.randrange(40) for step in range(30) for start in (x, y)]
        return o.Stroke("pen", style, tuple(points))

    def _encoded(self, body: o.Body) -> bytes:
        self.seq += 1
        return encode_operation(o.Operation(self.site_id, self.seq, self.seq, body))


def _wait_for(socket: ClientConnection, kind: type) -> Any:
    while True:
        frame = f.decode_frame(socket.recv(REQUEST_S, decode=False))
        if isinstance(frame, kind):
            return frame
        if isinstance(frame, f.Bye | f.Refused):
            raise RuntimeError(f"the board says {frame}")


def _last_rev(frame: f.Committed) -> int:
    return frame.rev + len(frame.operations) - 1


def seed_boards(site: Site, count: int) -> None:
    """Empty boards. `person-0` owns every twentieth, and each other person two."""
    with site.postgres() as database:
        database.execute(_SEED_BOARDS, (count,))
        database.execute("ANALYZE")


def run(sweep: Sweep) -> None:
    sweep.environment["SWEEP_PROXY_SECRET"] = PROXY_SECRET
    with open_site(sweep, BEHIND_A_PROXY + _SETTINGS) as site:
        seed_boards(site, BOARDS * sweep.scale)
        made = site.call("POST", f"{_API}/rooms", json={"title": "Review"}).json()
        board = Board(sweep, site, made)
        deleted = _draw(sweep, board)
        site.stop()
        site.start()
        site.http.headers["x-liveboard-key"] = board.key
        _read(sweep, site, board, made["view_key"])
        _upload(sweep, site, board)
        _use_demos(sweep, site)
        _manage(site, board, deleted)
        del site.http.headers["x-liveboard-key"]
        _use_browser(sweep, site)
        site.call("POST", f"{_API}/faults/crash", json={})


def _use_browser(sweep: Sweep, site: Site) -> None:
    made = site.http.post(f"{_API}/rooms", json={"title": "Workshop"}).json()
    board = Board(sweep, site, made)
    with board.joined(board.key) as socket:
        board.save(socket, [board.new_object() for _ in range(PAGE_OBJECTS * sweep.scale)])
    use_page(sweep, site, made["owner_url"], board.seq)


def _draw(sweep: Sweep, board: Board) -> list[int]:
    """Fill the board, and return the seqs of the deleted objects."""
    count = OBJECTS * sweep.scale
    objects = [board.new_object() for _ in range(count)]
    deleted = sorted(sweep.random.sample(range(1, count + 1), count // 5))
    groups = [deleted[at : at + 100] for at in range(0, len(deleted), 100)]
    erasures = [o.Erase(tuple(o.OpId(board.site_id, seq) for seq in seqs), ((),) * len(seqs)) for seqs in groups]
    with board.joined(board.key) as socket:
        with sweep.timed(f"{_SOCKET} (paste all objects)", bulk=True):
            board.save(socket, objects)
        with sweep.timed(f"{_SOCKET} (delete a fifth)", bulk=True):
            board.save(socket, [*erasures])
        with sweep.timed(f"{_SOCKET} (draw one stroke)"):
            board.save(socket, [board.new_object()])
    return deleted


def _read(sweep: Sweep, site: Site, board: Board, view_key: str) -> None:
    for variant, key in (("open a closed board", board.key), ("join", board.key), ("join to view", view_key)):
        with sweep.timed(f"{_SOCKET} ({variant})", bulk=True), board.joined(key):
            pass
    certificate = site.call("GET", f"{board.path}/certificate")
    (sweep.folder / "board.json").write_bytes(certificate.content)
    sweep.command("liveboard", "verify", "board.json", bulk=True)
    site.call("GET", f"{board.path}/certificate", variant="to view", headers={"x-liveboard-key": view_key})
    site.call("GET", f"{_API}/my-boards", headers=signed_in("person-0"))
    site.call("GET", f"{_API}/storage", params={"visitor": "192.0.2.1"}, variant="one visitor")
    site.call("GET", f"{_API}/storage")
    lookups = [{"room": f"board-{number}"} for number in range(1, 10 * sweep.scale + 1)]
    site.call("POST", f"{_API}/lookups", json={"rooms": lookups})
    site.get_the_rest("/", {"room": board.room, "rev": board.seq // 2})


def _upload(sweep: Sweep, site: Site, board: Board) -> None:
    noise = Image.frombytes("L", (1000, 200 * sweep.scale), sweep.random.randbytes(200_000 * sweep.scale))
    noise.save(file := io.BytesIO(), "PNG")
    kept = site.call("POST", f"{board.path}/images", content=file.getvalue(), headers={"content-type": "image/png"})
    site.call("GET", kept.json()["url"])
    pdf = worksheet(PDF_PAGES * sweep.scale)
    site.call("POST", f"{_API}/pdf/{board.room}", content=pdf, headers={"content-type": "application/pdf"})


def _use_demos(sweep: Sweep, site: Site) -> None:
    site.call("POST", f"{_API}/proof", json={"seed": 1, "seeds": 10 * sweep.scale}, bulk=True)
    sweep.command("liveboard", "soak", "--seeds", str(10 * sweep.scale), bulk=True)
    room = site.call("POST", f"{_API}/demo", json={}).json()["room"]
    demo = Board(sweep, site, {"room": room, "owner_key": ""})
    with demo.joined("") as socket:
        demo.save(socket, [demo.new_object() for _ in range(100 * sweep.scale)])
    site.call("POST", f"{demo.path}/crash", json={}, headers={"x-liveboard-key": ""})


def _manage(site: Site, board: Board, deleted: list[int]) -> None:
    marks = {board.site_id.hex(): deleted[::2]}
    site.call("POST", f"{_API}/revivals/{board.room}", json={"token": board.token.hex(), "marks": marks})
    site.call("DELETE", f"{board.path}/history", bulk=True)
    site.call("PATCH", board.path, json={"title": "Retrospective"})
    site.call("PATCH", f"{board.path}/rules", json={"others": False})
    site.call("POST", f"{board.path}/qr-code", json={"link": f"{site.url}/liveboard/{board.room}"})
    site.call("POST", f"{board.path}/owners", json={}, headers=signed_in("person-0"))
    site.call("PUT", f"{board.path}/kept", json={})
    site.call("DELETE", f"{board.path}/kept")
    site.call("PUT", f"{board.path}/password", json={"password": "quince"})
    site.call("DELETE", f"{board.path}/password", headers={"x-liveboard-password": "quince"})
    site.call("POST", f"{board.path}/links/view", json={})
    site.call("POST", f"{_API}/storage/board-1/owner-link", json={})
    site.call("DELETE", f"{_API}/storage/board-1")
    site.call("DELETE", board.path, bulk=True)
