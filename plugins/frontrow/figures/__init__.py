"""The article's figures, in which the reader orders the steps of two buyers.

`FigureRoutes` runs the real selling code on a `Scratch` seat. The seat exists in a transaction that is rolled back, so
a figure must leave no rows behind.
"""
