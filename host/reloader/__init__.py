"""`quartet run --reload`: a parent process that starts the host again when a file changes.

The parent (`Reloader`) keeps the sockets and the embedded servers. It imports no plugin, so no mistake in one can end
it. Through `Parent`, the host tells it which files to watch and which servers to start.
"""
