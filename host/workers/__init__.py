"""Several processes that act as one host, for `[server] workers`.

The process that was started becomes the manager. It binds the sockets, runs the embedded servers and keeps the workers
up, and it chooses one of them as the leader. Each worker runs an `Application`. A plugin runs in every worker or only
in the leader, and the other workers relay its requests there over Unix sockets. Readiness, metrics and the overview are
merged from all workers. The manager must run no plugin.
"""
