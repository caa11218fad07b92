"""The figures of the gateway's article. They run the core on an integer clock and touch no provider or state."""
