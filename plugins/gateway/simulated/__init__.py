"""Simulated providers, for the demos, the proofs and the tests.

A `SimulatedProvider` is an HTTP server on loopback that speaks a real provider's wire format and paces its tokens. A
`Fault` makes it fail on command. Its answers are invented, and must say so: the headers and the fingerprint of each
answer mark it as simulated.
"""
