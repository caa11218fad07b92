"""Nodes that talk to each other over TCP.

Files: `wire` frames · `handshake` how a connection begins · `transport` messages to peers · `server` what comes in ·
`lane` a client that sends many commands ahead · `forward` commands for the leader · `directory` who and where the nodes
are · `folder` opening a node's folder · `joining` how a node finds its group · `peering` whom it lets in ·
`upgrade` the end of a rolling upgrade · `members` adding, replacing and removing nodes · `options`.
"""
