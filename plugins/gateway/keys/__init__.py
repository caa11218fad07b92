"""Virtual keys and teams: who may call, which models they may use, and how much."""
