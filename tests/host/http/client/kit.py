"""TLS contexts and watched requests for the tests of the HTTP client."""

import contextlib
import ssl
from collections.abc import AsyncIterator

import trio
import trio.testing
import trustme

from host.http.client.transport import TrioTransport

AUTHORITY = trustme.CA()


def server_context(*names: str, authority: trustme.CA = AUTHORITY) -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    authority.issue_cert(*(names or ("127.0.0.1", "localhost"))).configure_cert(context)
    return context


def trusting(authority: trustme.CA = AUTHORITY) -> ssl.SSLContext:
    context = ssl.create_default_context()
    authority.configure_trust(context)
    return context


@contextlib.asynccontextmanager
async def watched(transport: TrioTransport) -> AsyncIterator[trio.Nursery]:
    """The transport with its watch, which ends when the nursery is cancelled, or with the block."""
    async with transport, trio.open_nursery() as nursery:
        nursery.start_soon(transport.run_watch)
        await trio.testing.wait_all_tasks_blocked()
        yield nursery
        nursery.cancel_scope.cancel()
