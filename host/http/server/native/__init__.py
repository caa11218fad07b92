"""The native engine: HTTP/1.1, HTTP/2 and WebSocket on Trio sockets, ASGI 3 above.

Read it in this order:

- `engine`: the accept loop, the guard around each connection, the drain, the counts.
- `server_state`: what all connections of one `serve` have in common.
- `watch`: the clocks of all connections in one task, and the news of all sockets in another.
- `wire`: a socket, and what it has not taken yet; `tls_wire`: the same with TLS.
- `cycle`: a request and its answer as an app sees them.

The HTTP/1.1 lane:

- `request`: llhttp's callbacks to requests; everything that is refused, with its status.
- `connection`: what apps' answers and WebSockets need of their connection.
- `http1`: one connection: the next request, its app, the end of its exchange.
- `response`: an app's messages to bytes, with the framing that the request calls for.
- `handshake`: how a WebSocket begins there.

The HTTP/2 lane, on connections that agreed on it:

- `http2`: one connection: the task that reads for all streams, the limits, and its end.
- `http2_frames`: bytes to frames, and the two kinds of error; pure.
- `http2_states`: the states of streams, and the windows for receiving; pure.
- `http2_receiver`: what each frame does, and whether its fault ends a stream or the connection.
- `http2_writer`: the frames that all streams send.
- `http2_request`: headers to requests.
- `http2_stream`: the bytes of one stream, as far as its windows allow.
- `http2_exchange`: an app's answer, or a WebSocket, on a stream.

The WebSocket lane:

- `frames`: WebSocket frames to messages and back; pure.
- `send_queue`: what waits to be sent, and the mount's policy for a slow peer.
- `websocket`: one WebSocket: messages, pings, close.
- `carrier`: what it needs of the connection or stream below.

A plain request costs no task, no cancel scope and no time-out: the app runs in the connection's own task, which reads
the socket only when the app asks for more of the body. Who sent something and who has left is known from one epoll for
all connections, and clocks are plain numbers that one task compares with the time.
"""
