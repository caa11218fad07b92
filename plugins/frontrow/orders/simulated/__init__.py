"""A simulated payment provider for demo sales and tests.

`SimulatedProvider` answers HTTP on loopback, sends signed webhooks, and fails in the way that a card's name asks for.
Its `Ledger` is a table that all hosts share. It moves no money, and the checkout must reach it only over HTTP.
"""
