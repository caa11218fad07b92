"""Serves the files of one folder, with conditional requests. Small files are cached, large ones streamed.

Text goes out compressed to whoever takes that, as a copy that is made once.

A file is served when every segment of its path is a plain name (no dots in front, so neither `..` nor hidden
files), its suffix is in `MEDIA_TYPES`, and what it resolves to, symbolic links followed, is a regular file below the
folder.
"""

import hashlib
import os
import stat
from dataclasses import dataclass
from email.utils import formatdate
from pathlib import Path

import trio
from cachetools import LRUCache
from werkzeug.http import parse_date

from host.asgi import RawHeaders, Request, Response, problem_response
from host.base.errors import HttpProblem
from host.descriptors import Receive, Scope, Send
from host.http.pages.cached_document import knows_tag
from host.http.pages.compression import COMPRESSED_BYTES_MIN, ENCODED, VARY, accepts_gzip, gzipped
from host.http.pages.own_scripts import as_served
from host.http.server.limits import KIB, MIB

# What is not listed is not served: a folder may hold templates, sources and notes beside what the browser needs.
MEDIA_TYPES = {
    ".avif": b"image/avif",
    ".css": b"text/css; charset=utf-8",
    ".gif": b"image/gif",
    ".ico": b"image/x-icon",
    ".jpeg": b"image/jpeg",
    ".jpg": b"image/jpeg",
    ".js": b"text/javascript; charset=utf-8",
    ".json": b"application/json",
    ".map": b"application/json",
    ".mjs": b"text/javascript; charset=utf-8",
    ".mp4": b"video/mp4",
    ".pdf": b"application/pdf",
    ".png": b"image/png",
    ".svg": b"image/svg+xml",
    ".txt": b"text/plain; charset=utf-8",
    ".wasm": b"application/wasm",
    ".webm": b"video/webm",
    ".webmanifest": b"application/manifest+json",
    ".webp": b"image/webp",
    ".woff2": b"font/woff2",
}
# What gets smaller; pictures, films and fonts are compressed already.
TEXT_SUFFIXES = {".css", ".js", ".json", ".map", ".mjs", ".svg", ".txt", ".webmanifest"}
# More would hold the loop for longer than a few milliseconds when it is first asked for.
COMPRESSED_BYTES_MAX = 128 * KIB
# Names are not hashed, so a browser asks each time whether its copy still holds, and mostly hears 304.
CACHE_CONTROL = b"no-cache"
# What a page registers to answer for it while this host is away: it may do so for the page at the folder's own path.
SERVICE_WORKER = "service-worker.js"
# Beyond, a file is read part by part in a thread. Reading this much from the kernel's cache takes well under 1 ms.
KEPT_FILE_BYTES_MAX = 512 * KIB
KEPT_BYTES_MAX = 32 * MIB
PART_BYTES = 256 * KIB


@dataclass(frozen=True, slots=True)
class _File:
    real_path: str
    mtime_ns: int
    size: int
    headers: RawHeaders
    etag: bytes
    content: bytes | None
    gzipped: "_File | None" = None
    """The compressed copy: a representation of its own, with a tag of its own (RFC 9110 §8.8.3)."""

    @property
    def kept_bytes(self) -> int:
        """The space it occupies, in bytes."""
        return self.size + (self.gzipped.size if self.gzipped is not None else 0)


class StaticFolder:
    """Serves the files of `folder` below the path `prefix`. An ASGI app; `serve` is for use inside another.

    Contents up to `KEPT_BYTES_MAX` in all are kept, the least used dropped first; a changed file is seen at once.
    """

    def __init__(self, folder: Path, prefix: str) -> None:
        self.folder = os.path.realpath(folder)
        self._prefix = prefix.rstrip("/") + "/"
        self._kept: LRUCache[str, _File] = LRUCache(KEPT_BYTES_MAX, lambda file: file.kept_bytes)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Serve one request."""
        relative = scope["path"].removeprefix(self._prefix) if scope["path"].startswith(self._prefix) else ""
        try:
            answer = await self.serve(Request(scope, receive, send), relative)
        except HttpProblem as problem:
            if scope["type"] == "websocket":
                raise  # The dispatcher refuses the handshake.
            answer = problem_response(problem)
        if answer is not None:
            await answer.send(send, head=scope["method"] == "HEAD")

    async def serve(self, request: Request, relative: str) -> Response | None:
        """The answer with the file at `relative`; None when it was big and has been sent already.

        Raises:
            HttpProblem: 404 when there is no such file to be had, 405 for methods that do not read.
        """
        if request.method not in ("GET", "HEAD"):
            raise HttpProblem(405, f"{request.path} is a file", headers={"Allow": "GET, HEAD"})
        file = self._find(relative)
        if file is None:
            raise HttpProblem(404, f"there is nothing at {request.path}")
        if file.gzipped is not None and accepts_gzip(request):
            file = file.gzipped
        if _is_current(request, file):
            return Response(304, b"", file.headers)
        if file.content is not None:
            return Response(200, file.content, file.headers)
        await self._stream(request, file)
        return None

    def has(self, path: str) -> bool:
        """Whether a request for `path` gets a file."""
        return path.startswith(self._prefix) and self._find(path.removeprefix(self._prefix)) is not None

    def _find(self, relative: str) -> _File | None:
        kept = self._kept.get(relative)
        # Looked at on the loop: the kernel has it in memory, and a thread would cost fifty times as much.
        if kept is not None and _stamp(kept.real_path) == (kept.mtime_ns, kept.size):
            return kept
        self._kept.pop(relative, None)
        return self._load(relative)

    def _load(self, relative: str) -> _File | None:
        segments = relative.split("/")
        suffix = os.path.splitext(segments[-1])[1].lower()
        media_type = MEDIA_TYPES.get(suffix)
        if media_type is None or not all(map(_is_plain, segments)):
            return None
        real_path = os.path.realpath(os.path.join(self.folder, *segments))
        if not real_path.startswith(self.folder + os.sep):
            return None
        stamp = _stamp(real_path)
        if stamp is None:
            return None
        mtime_ns, size = stamp
        content = None
        tag = f"{mtime_ns:x}-{size:x}"
        if size <= KEPT_FILE_BYTES_MAX:
            try:
                content = Path(real_path).read_bytes()
            except OSError:
                return None
            size, content = len(content), as_served(real_path, content)
            tag = hashlib.sha256(content).hexdigest()[:32]
        etag = f'"{tag}"'.encode()
        headers = [
            (b"content-type", media_type),
            (b"cache-control", CACHE_CONTROL),
            (b"last-modified", formatdate(mtime_ns // 10**9, usegmt=True).encode()),
        ]
        if segments[-1] == SERVICE_WORKER:
            headers.append((b"service-worker-allowed", self._prefix.rstrip("/").encode() or b"/"))
        copy = None
        if content is not None and suffix in TEXT_SUFFIXES and COMPRESSED_BYTES_MIN <= size <= COMPRESSED_BYTES_MAX:
            headers.append(VARY)
            packed, its_etag = gzipped(content), f'"{tag}-gzip"'.encode()
            copy = _File(real_path, mtime_ns, len(packed), [*headers, ENCODED, (b"etag", its_etag)], its_etag, packed)
        file = _File(real_path, mtime_ns, size, [*headers, (b"etag", etag)], etag, content, copy)
        if content is not None and file.kept_bytes <= self._kept.maxsize:
            self._kept[relative] = file
        return file

    async def _stream(self, request: Request, file: _File) -> None:
        headers = [*file.headers, (b"content-length", b"%d" % file.size)]
        if "http.response.pathsend" in (request.scope.get("extensions") or {}):
            await request.send({"type": "http.response.start", "status": 200, "headers": headers})
            await request.send({"type": "http.response.pathsend", "path": file.real_path})
            return
        async with await trio.open_file(file.real_path, "rb") as opened:
            await request.send({"type": "http.response.start", "status": 200, "headers": headers})
            left = file.size if request.method == "GET" else 0
            while left:
                part = await opened.read(min(left, PART_BYTES))
                if not part:
                    # It shrank after the length was promised: the answer stays unfinished, and the host says so.
                    return
                left -= len(part)
                await request.send({"type": "http.response.body", "body": part, "more_body": left > 0})
        if request.method == "HEAD":
            await request.send({"type": "http.response.body", "body": b""})


def _is_plain(segment: str) -> bool:
    return bool(segment) and segment[0] != "." and not any(mark in segment for mark in "\\\0:")


def _stamp(path: str) -> tuple[int, int] | None:
    """When the file changed last (nanoseconds) and its size, None unless it is a regular file."""
    try:
        found = os.stat(path)
    except OSError:
        return None
    return (found.st_mtime_ns, found.st_size) if stat.S_ISREG(found.st_mode) else None


def _is_current(request: Request, file: _File) -> bool:
    """Whether the client's copy still holds (RFC 9110 §13.2.2: the tag decides when there is one)."""
    if "if-none-match" in request.headers:
        return knows_tag(request, file.etag.decode())
    since = parse_date(request.headers.get("if-modified-since"))
    return since is not None and file.mtime_ns // 10**9 <= since.timestamp()
