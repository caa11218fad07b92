"""The accounts and sessions of the people who work in the office.

`Accounts` checks passwords, limits guesses and stores only digests of passwords and cookies. Buyers have no accounts.
This package must not depend on the sale.
"""
