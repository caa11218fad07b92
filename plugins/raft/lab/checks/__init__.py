"""Checks the lab's nodes while they run, and in replays.

`Watch` checks Raft's invariants after each step, `Explainer` names the step's action in the TLA+ specification, and
`History` checks that the clients' operations are linearizable. A check reports what it finds. It must not stop or
change a node, and its memory must stay bounded.
"""
