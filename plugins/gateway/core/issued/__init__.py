"""The state that a provider issues with an answer, and that clients send back with the next turn.

Signatures, encrypted thoughts, compaction items and ids are valid only for the account that issued them. Each module
knows the places of these *values* in one API of clients. It finds them in answers and in requests, and removes them
from a request. `apis.PLACES` has the three. `members` is about the further members of Chat Completions' messages.

A request has not been checked when its values are read, so any member may have any type.
"""
