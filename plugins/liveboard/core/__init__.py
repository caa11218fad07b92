"""The board as data: operations, their encoding, the set that they form, its digests and its picture.

An `OperationSet` merges by union, and a `Picture` folds the operations in any order. `admit` decides whether a board
accepts an operation. This package must not use I/O, a clock or randomness. `web/liveboard/core` is the same in
JavaScript, and the vectors in `tests/plugins/liveboard/vectors` test both.
"""
