"""A deterministic simulation of `core` nodes: network, disks, clocks, clients and faults, all from one seed.

    from plugins.raft.sim.days import plan_of
    from plugins.raft.sim.world import World

    outcome = World(plan_of(seed=7)).run()
    outcome.violation, outcome.trace_hash

`plan` says what happens in a run and is all that a run depends on, `days` draws one; `world` makes it happen, event by
event, from the heap in `loop`; `network`, `disk` and `clients` are its parts, `faults` breaks them.
After each event `invariants` looks at what changed, and `spec` at whether the published TLA+ specification allows it;
at the end `recovery` asks whether the group has recovered, and `linearizability` judges what the clients saw.
`rules` names the rules of Raft, and `faulty_nodes` lack one each; `shrink` makes a run that fails short; `link` writes
a run as a link. `wide` adds the store, watchers, leases and identities; `soak.world_of` runs either kind of plan.
Nothing here knows Trio, the clock of the machine, or an order that differs between two Pythons.
"""
