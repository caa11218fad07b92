"""`quartet raft node`: one Raft node as a process, with a key-value store. Three or five of them form a cluster.

`NodeProcess` joins the library's runner, storage and network with a `Store`, and serves it over HTTP, with its own API
and with etcd's. The other commands change the members, make and restore backups, and recover a group. `LocalGroup`
starts such processes for tests, benchmarks and the `chaos` command.

This package must not decide anything about consensus or change the store directly. Every write goes through the log.
Without a secret, anybody who reaches the peers' port can act as a peer, so beyond loopback that needs `--insecure`.
"""
