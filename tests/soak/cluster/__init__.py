"""The manual's deployment on loopback, under load, while each of its parts is killed or frozen once.

`manual` reads the files of deploy/cluster. `deployment` starts everything and has the operator's steps, with `programs`
and `database` below it. `front` is the visitors' way in, and `payments` is their payment provider. `faults` breaks the
parts, `probes` measures when they serve again, and `recounts` looks for losses. `run` puts these together.
"""
