"""FrontRow: seats that are never sold twice, and a stampede that anybody can start to see it.

Redis decides who waits for a seat, and Postgres decides who owns it. `hooks.py` has the host's hooks, and
`service.FrontRow` holds the parts. No sale may depend on the memory of one process, because any number of workers and
hosts share the database. README.md has the promises and their tests.
"""

from typing import TYPE_CHECKING

from host.api import lazy_hooks

if TYPE_CHECKING:
    from plugins.frontrow.hooks import *  # noqa: F403
else:
    __getattr__, __dir__ = lazy_hooks(globals())
