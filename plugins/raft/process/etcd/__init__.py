"""etcd's v3 JSON gateway, as etcd 3.4 serves it. docs/raft/etcd.md lists the calls and the differences.

The gateway parses each request into one of the store's records, and hands it to the store's client. It writes results,
watch events and errors in etcd's format. It only translates, so the rules for keys, revisions and leases must stay in
`quartet_raft.core.store`.
"""
