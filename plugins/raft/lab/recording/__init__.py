"""Records the inputs of a cluster, stores them as files and replays them.

A `Recording` has the nodes' initial state, every later step, and a hash over the steps and their effects. The live
cluster makes one through a `Recorder`; simulation runs and lessons use a `StepWriter`. `Replay` feeds the steps to the
nodes again and compares the hash, and `ReplayScene` turns a replay into the page's documents.

Files of earlier releases must keep replaying to their hash. Reading a file must never run code from it.
"""
