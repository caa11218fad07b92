"""The plugin host: it loads plugins, gives them Postgres, Redis and HTTP, serves their routes and restarts them.

`Application` joins the parts into one program. `loader` finds and configures the plugins, `runtime` supervises them,
and `http` serves them. Each folder imports only the folders below it; `pyproject.toml` has their order.

Plugins import `host.api`, and their tests import `host.testing`. The host never imports a plugin by name.
"""

import sys

_PACKAGES = (f"{__name__}.", f"{__name__.removesuffix('host')}plugins.", "quartet_raft.")


class _LastFinder:
    """Asks `quartet.aliases` for a module that has no file, and loads it only then: `host.cli` must import nothing."""

    def find_spec(self, fullname: str, path: object, target: object = None) -> object:
        if not fullname.startswith(_PACKAGES):
            return None
        from quartet import aliases

        aliases.install()
        return aliases.find_second_name(fullname)


# The precise types would need imports.
sys.meta_path.append(_LastFinder())  # type: ignore[arg-type]
