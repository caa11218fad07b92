"""The native engine: HTTP/1.1, HTTP/2 and WebSocket on Trio's sockets.

`NativeEngine` accepts connections, and each `HttpConnection` runs in one task. It reads and writes through a `Wire`,
which is a socket with or without TLS. It serves HTTP/1.1 itself, or hands the connection to an `Http2Session` or a
`WebSocket`. An app sees one request and its answer as a `RequestResponseCycle`. The parsers do no I/O.

A plain request must cost no task, no cancel scope and no time-out. So the app runs in the connection's own task, which
reads the socket only when the app asks for more of the body. One epoll reports which of all connections have data or
were closed. Deadlines are plain numbers, which one task compares with the time.

The engine stays pure Python. Compiling its HTTP/1 modules with mypyc saved only 1 to 12% of a request's processor time.
"""
