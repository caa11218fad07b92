"""What a plugin or the host offers, for commands that run outside an event loop."""

from pathlib import Path
from typing import Any, Final

import trio

from host.descriptors import Mount, Page
from host.loader.discovery import LoadedPlugin
from host.review.offers import Offer as Offer
from host.review.offers import collect_offer
from host.review.offers import host_routes as host_routes
from host.site.routes import described

# Only handed on, never looked into.
_WEB: Final = Path()


def offer_of(plugin: LoadedPlugin, config: Any) -> Offer:
    """Call all hooks of a plugin once, in the order of a start.

    Raises:
        PluginError: a hook raised, or returned something else than its descriptors.
    """
    return trio.run(collect_offer, plugin, config)


def host_offer() -> list[Mount | Page]:
    """The routes of the host itself."""
    pages = [route for route in host_routes(_WEB) if isinstance(route, Page)]
    return [described(), *pages]
