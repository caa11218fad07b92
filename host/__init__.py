"""The plugin host: it loads plugins, gives them Postgres, Redis and HTTP, serves their routes and restarts them.

`Application` joins the parts into one program. `loader` finds and configures the plugins, `runtime` supervises them,
and `http` serves them. Each folder imports only the folders below it; `pyproject.toml` has their order.

Plugins import `host.api`, and their tests import `host.testing`. The host never imports a plugin by name.
"""

import sys

_PACKAGES = (f"{__name__}.", f"{__name__.removesuffix('host')}plugins.", "quartet_raft.")


class _FirstImport:
    """Loads `quartet.aliases` with the first of our modules, unless that is `host.cli`, which must import nothing."""

    def find_spec(self, fullname: str, path: "list[str] | None", target: object = None) -> object:
        if "quartet.aliases" in sys.modules or not fullname.startswith(_PACKAGES) or fullname == f"{__name__}.cli":
            return None
        from quartet.aliases import Finder

        return Finder().find_spec(fullname, path)


# The precise types would need imports.
sys.meta_path.insert(0, _FirstImport())  # type: ignore[arg-type]
