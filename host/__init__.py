"""The plugin host: it loads plugins, gives them Postgres, Redis and HTTP, serves their routes and restarts them.

`Application` joins the parts into one program. `loader` finds and configures the plugins, `runtime` supervises them,
and `http` serves them. Each folder imports only the folders below it; `pyproject.toml` has their order.

Plugins import `host.api`, and their tests import `host.testing`. The host never imports a plugin by name.
"""
