"""The TCP connections between nodes, and the membership procedures that need them.

`TcpTransport` keeps an outgoing connection to each peer, and `Server` accepts those of peers and clients. A handshake
checks the peer's group and, if one is set, the shared secret. `Directory` stores the nodes' addresses, and `Addresses`
keeps them current. `Peering` joins these parts for one node, and `Members` adds, replaces and removes nodes. Clients
pipeline commands through a `Lane`.

Sending must never block the node. The transport drops a message that it cannot queue, and Raft sends it again.
"""
