"""A deterministic simulation of `core` nodes: network, disks, clocks, clients and faults, all from one seed.

    from plugins.raft.sim.days import plan_of
    from plugins.raft.sim.world import World

    outcome = World(plan_of(seed=7)).run()
    outcome.violation, outcome.trace_hash

A run depends only on its `Plan`, which a seed generates and a link stores. A `World` carries the plan out, one event at
a time. Clients, faults and the final checks reach it through `Environment`. After each event, `Invariants` checks the
paper's guarantees, and `Spec` checks that the published TLA+ specification allows the step. At the end the group must
have recovered, and the clients' history must be linearizable. A failed check ends the run with a `Violation`.

A plan can remove one `Rule` of Raft, to show that the checks notice. The `wide` package adds the store, watchers,
leases and identities, and `soak.world_of` runs either kind of plan.

Nothing here may use Trio, a real clock, or an order that differs between two Pythons. Released links must keep
giving the same trace.
"""
