"""Checks the deadlines of all connections in one task, and finds closed connections on systems without epoll."""

import socket
from typing import NoReturn

import trio

from host.base.loggers import get_logger
from host.base.ticks import next_tick
from host.http.server.native.http1 import HttpConnection
from host.http.server.native.server_state import ServerState

log = get_logger("quartet.http")

# By the number of the socket.
OpenConnections = dict[int, HttpConnection]

# The shortest and longest time between two looks at the clocks.
TICK_S_MIN, TICK_S_MAX = 0.02, 0.4
# Connections that are looked at before others have their turn.
_LOOKS_PER_TURN = 256


async def run_clocks(server_state: ServerState, connections: OpenConnections) -> None:
    """Hold every connection to its deadlines, and keep the date, for ever."""
    limits = server_state.limits
    waits = (limits.header_read_s, limits.keep_alive_s, limits.write_stall_s, limits.websocket_ping_s or TICK_S_MAX)
    shortest_s = min(*waits, limits.tls_handshake_s, limits.websocket_pong_s, limits.websocket_close_s)
    while True:
        server_state.note_time()
        for count, (number, connection) in enumerate(list(connections.items()), 1):
            if not count % _LOOKS_PER_TURN:
                await trio.lowlevel.checkpoint()
            if connections.get(number) is not connection:
                # It has ended meanwhile, and another may have its number.
                continue
            try:
                connection.tick(server_state.now_s)
            except Exception:
                log.exception("the clock of a connection failed")
                connection.abort("its clock failed")
        await next_tick(min(TICK_S_MAX, max(TICK_S_MIN, shortest_s / 4)))


async def run_leaver_search(connections: OpenConnections) -> NoReturn:
    """Notify exchanges of client disconnects, forever. Replaces `SocketWatch` where epoll is missing."""
    while True:
        await trio.sleep(TICK_S_MIN)
        for connection in list(connections.values()):
            wire = connection.wire
            if connection.cycle is not None and not wire.has_ended and _has_left(wire.sock):
                wire.has_ended = True
                connection.peer_left()


def _has_left(sock: socket.socket) -> bool:
    try:
        return not sock.recv(1, socket.MSG_PEEK)
    except BlockingIOError:
        return False
    except OSError:
        return True
