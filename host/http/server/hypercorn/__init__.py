"""The reference engine: hypercorn's protocols with a guard, bounded sends and limits."""
