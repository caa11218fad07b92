"""Lets a team move in from LiteLLM's proxy. Nothing here prints a value that may be secret.

`fates.toml` says of each setting and column whether it is carried over, harmless or blocking. Any other name blocks,
and so does a carried setting that no code has taken. `Findings` collects the notes and the blocking entries.

The file: `source` reads it, and `conversion` writes ours. It gets targets from `deployments` (with `providers`,
`parameters` and `prices`), names from `groups`, and the rest from `proxy_settings`.

The database: `database` reads it, and `accounts` makes keys and teams. `ownership` decides whose limits bind a key,
`restrictions` finds those of a row, and `model_grants` expands a list of models. `stored_settings` checks the rest.

`requests` serves LiteLLM's apps.
"""
