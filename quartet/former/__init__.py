"""Code that only programs written for earlier releases use. It forwards to today's code, which never imports it.

Programs reach it by the released names, through the tables in `quartet.moved`. The names here are no interface. A
function whose first parameter is `self` is a former method.
"""

from host.api import Router


def add_to(self: object, router: Router) -> None:
    """Add the object's routes to a router."""
    router.include(self)
