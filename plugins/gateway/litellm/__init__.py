"""Lets a team move in from LiteLLM's proxy. Nothing here prints a value that may be secret.

`source` reads its file, `deployments` makes providers and targets, and `conversion` makes the rest. A setting that none
of them takes is reported. `accounts` reads its database, and `requests` serves its apps.
"""
