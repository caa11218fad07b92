"""Finds the plugins, imports the enabled ones, checks their settings and puts them in starting order.

The result is an `Inventory`, which the host and commands such as `quartet routes` both read. A reload builds a new one,
so a mistake in the configuration changes nothing. The loader starts no plugin and imports no disabled one.
"""

from pathlib import Path

BUILT_IN_FOLDER = Path(__file__).parents[2] / "plugins"
BUILT_IN_PACKAGE = __package__.rpartition("host")[0] + "plugins"
"""`plugins` in a checkout, `quartet.plugins` in an installed distribution."""
