"""Just enough of the two protocols to see that a server answers, and to make the database: no driver, no pool.

Postgres: the start-up and simple-query messages of protocol 3.0 (postgresql.org/docs, chapter "Frontend/Backend
Protocol").
Redis: one inline PING.
"""

import struct
from pathlib import Path

import trio

_PROTOCOL_3_0 = 196608
_MESSAGE_BYTES_MAX = 1 << 20


class Refused(Exception):
    """The server answered with an error. `code` is the SQLSTATE, or the first word of a Redis error."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(f"{message} ({code})")
        self.code = code


async def postgres_session(socket_path: Path, user: str, database: str, statements: tuple[str, ...] = ()) -> str:
    """Log in, run each of `statements` on its own, log out. Returns the server's version.

    Raises:
        Refused: the server says no, to the login or to a statement (the rest is not sent then).
        OSError, trio.BrokenResourceError: nobody answers.
    """
    stream = await trio.open_unix_socket(str(socket_path))
    async with stream:
        parameters = f"user\0{user}\0database\0{database}\0application_name\0quartet supervisor\0\0".encode()
        await stream.send_all(struct.pack("!ii", len(parameters) + 8, _PROTOCOL_3_0) + parameters)
        version = await _until_ready(stream)
        for statement in statements:
            query = statement.encode() + b"\0"
            await stream.send_all(b"Q" + struct.pack("!i", len(query) + 4) + query)
            await _until_ready(stream)
        await stream.send_all(b"X" + struct.pack("!i", 4))
    return version


async def redis_ping(socket_path: Path) -> None:
    """Ask a Redis for a PONG.

    Raises:
        Refused: it answers something else, such as `LOADING`.
        OSError, trio.BrokenResourceError: nobody answers.
    """
    stream = await trio.open_unix_socket(str(socket_path))
    async with stream:
        await stream.send_all(b"PING\r\n")
        answer = b""
        while not answer.endswith(b"\r\n") and len(answer) < _MESSAGE_BYTES_MAX:
            answer += await _receive(stream, 1)
    if answer != b"+PONG\r\n":
        text = answer[1:-2].decode(errors="replace")
        raise Refused(text.partition(" ")[0], text)


async def _until_ready(stream: trio.SocketStream) -> str:
    """Read up to ReadyForQuery; the server_version if it was among the messages."""
    version = ""
    while True:
        kind, length = struct.unpack("!cI", await _receive(stream, 5))
        if not 0 <= length - 4 <= _MESSAGE_BYTES_MAX:
            raise trio.BrokenResourceError("not the protocol of Postgres")
        body = await _receive(stream, length - 4)
        if kind == b"Z":
            return version
        if kind == b"S":
            name, value = body.split(b"\0")[:2]
            version = value.decode() if name == b"server_version" else version
        elif kind == b"E":
            fields = {field[:1]: field[1:].decode(errors="replace") for field in body.split(b"\0") if field}
            raise Refused(fields.get(b"C", ""), fields.get(b"M", ""))
        elif kind == b"R" and body[:4] != b"\0\0\0\0":
            raise Refused("28000", "the server asks for a password")


async def _receive(stream: trio.SocketStream, size: int) -> bytes:
    """Read an exact amount from a stream."""
    data = b""
    while len(data) < size:
        if not (part := await stream.receive_some(size - len(data))):
            raise trio.BrokenResourceError("the server closed the connection")
        data += part
    return data
