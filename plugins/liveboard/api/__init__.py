"""What clients talk to: the WebSocket, the HTTP routes and the pages.

`WebSocketHandler` admits a client, and its `Session` passes the client's frames to the room. `RoomRoutes` serves the
same rooms over HTTP. This package checks a caller's rights and translates errors into goodbyes and HTTP problems. It
must not keep a board's state or write SQL.
"""
