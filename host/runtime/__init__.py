"""Runs the plugins: starts them, restarts those that fail, and reports their state.

The `Supervisor` has one task for each plugin. Each start is a new `PluginRun`, which opens the services that the plugin
declared, mounts its routes and runs its tasks. When the run ends, all of these end with it. A plugin's failure must not
stop the host, or any plugin that does not depend on it.
"""
