"""The marker of a plugin's own hooks. `host.hookspecs` has that of the host's hooks."""

import pluggy

hookspec = pluggy.HookspecMarker("quartet")(firstresult=True)
"""Marks a hook that a plugin [declares for other plugins](docs/plugins/extending.md#declare-a-hook)."""
