"""etcd's v3 API as etcd 3.5 serves it, over gRPC and JSON. docs/raft/etcd.md lists the calls.

`service` turns each request into the store's records, and hands them to the store's client. Two encodings lead to it:
`grpc` with `protobuf` and `schema`, and the JSON `gateway` with `answers`. This package only translates, so the rules
for keys, revisions and leases must stay in `quartet_raft.core.store`.
"""
