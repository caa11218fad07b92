"""The judge behind the `chaos` command. It knows the nodes only by their command line and their HTTP.

It shares no code with the Raft and the store that it judges, so it cannot share their mistakes. `faults` breaks the
group. Meanwhile `registers`, `tokens`, `watches` and `leases` each use it and check one promise.
"""
