"""HTTP in both directions: serving the plugins' routes, and the client that plugins use.

An engine in `server` reads requests from sockets and calls the `Dispatcher`. The dispatcher applies the checks in
`guards`, finds the request's mount in the `MountTable`, and calls the mount's ASGI app. A crash of that app fails only
its own request. `pages` renders templates and serves files. This package must not know how plugins start or stop.
"""
