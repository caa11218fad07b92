"""The host as a process of the operating system: signals, systemd, listening sockets and the start's output.

The `Watchdog` is a thread that names a plugin which blocks the event loop, and it handles stop signals meanwhile.
Nothing here starts or stops a plugin.
"""
