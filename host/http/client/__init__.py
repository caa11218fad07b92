"""The HTTP client for plugins: httpx's API over our own HTTP/1.1 on Trio.

`TrioTransport` takes a `Connection` from its `Pool`, sends the request, and returns a `Reply`, which owns the
connection until its body is read or closed. A connection moves bytes through a `PlainWire` or a `WatchedTlsWire`, and
parses them with a `ResponseParser`. A `Timer` holds the deadlines of one exchange.

A cancelled or failed exchange must close its connection. A body that ends early must raise an error. Redirects, cookies
and decoding are left to httpx.
"""
