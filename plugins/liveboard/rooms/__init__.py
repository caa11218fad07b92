"""The boards that are open in this worker, and their delivery to the clients.

`Rooms` opens and closes them within a memory budget, and exchanges hints with other hosts through Redis. A `Room` runs
the tasks of one board. Its `Fanout` builds each frame once and sends it to every `Subscriber`. Everything here is a
copy that a crash may lose. A room must not send an uncommitted operation, or wait for a slow client.
"""
