"""The services that the host gives to plugins: Postgres, Redis, migrations, logs, metrics and child processes.

`embedded` runs private Postgres and Redis servers for a host that has no others. A call that fails says whether it had
an effect: `ServiceUnavailable` means that it had none, and `OutcomeUnknown` that it may have had one. A service must
not know which plugins exist, and must not block the event loop.
"""
