"""The pages of the office, as a Quart app.

Each `*Pages` class adds its routes through `Guard`, which checks the session and the role. `Form` reads and validates
what was typed. The rules of selling and refunding must stay in `office` and `orders`.
"""
