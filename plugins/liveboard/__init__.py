"""Liveboard: a shared whiteboard on which every screen ends with the same picture.

A board is a grow-only set of operations, ordered by (Lamport clock, site, sequence number). An operation passes from
a client's session (`api`) to the room's committer (`storage`), and then to the room's fan-out (`rooms`). No client
receives an operation before Postgres has committed it. Each folder imports only those below it: `api`, `rooms`,
`access`, `storage`, `core`. README.md lists the guarantees and their tests.
"""

from typing import TYPE_CHECKING

from host.api import lazy_hooks

if TYPE_CHECKING:
    from plugins.liveboard.hooks import *  # noqa: F403
else:
    __getattr__, __dir__ = lazy_hooks(globals())
