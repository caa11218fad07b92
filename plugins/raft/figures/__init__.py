"""The figures of the Raft article. Each is a function of the reader's choices, run on the node that ships."""
