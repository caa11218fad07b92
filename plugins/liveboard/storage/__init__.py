"""How boards are saved, compacted and counted towards the disk quotas.

Postgres has the only durable copy, and `Store` and `Usage` hold all SQL. A room's `Committer` validates operations,
commits them in batches, and then appends them to the `BoardLog`, the copy in memory. Several hosts may commit to one
board and compact it at once. This package must not know sockets, roles or Redis.
"""
