"""The HTTP engines, which turn bytes on sockets into ASGI calls, with their limits and TLS certificates.

`Engine` is the interface, and `server.engine` in the configuration chooses `native` or `hypercorn`. Both enforce the
same `Limits` and pass the same tests. An engine serves one ASGI app, and must not know of mounts or plugins.
"""
