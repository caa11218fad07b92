"""The LLM gateway: many providers behind `<host>/v1`, with a cache, circuit breakers, retries and fallback.

README.md lists the folders, the promises and their tests.
"""

from typing import TYPE_CHECKING

from host.api import lazy_hooks

if TYPE_CHECKING:
    from plugins.gateway.hooks import *  # noqa: F403
else:
    __getattr__, __dir__ = lazy_hooks(globals())
