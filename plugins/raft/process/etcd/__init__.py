"""etcd's v3 JSON gateway, as etcd 3.4 serves it. docs/raft/etcd.md lists the calls and the differences.

`fields` and `messages` read requests, `answers` writes results, `errors` has etcd's error texts, `watching` streams
events, and `gateway` routes the calls to the store.
"""
