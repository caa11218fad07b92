"""How boards are saved, compacted and counted towards the disk quotas.

Postgres has the only durable copy, and `Store`, `Usage` and `History` hold all SQL. A `Committer` checks operations,
commits them in batches, and then appends them to the `BoardLog`, the copy in memory. Several hosts may commit to one
board and compact it at once. This package must not know sockets, roles or Redis.
"""
