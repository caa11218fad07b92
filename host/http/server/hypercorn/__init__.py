"""The reference engine: hypercorn's protocols with a guard, bounded sends and limits.

`HypercornEngine` accepts the connections itself, so that an error in one of them cannot end the others. The tests
compare the native engine's answers with this engine's. It gets no features of its own.
"""
