"""Hides the restarts of a reload from visitors: requests wait for their plugin instead of getting 503."""

from collections.abc import Iterator
from contextlib import contextmanager

from host.http.dispatcher import Dispatcher
from host.runtime.status import Site
from host.runtime.supervisor import SETTLED, UP, Supervised


class PlannedRestarts:
    """Tells the dispatcher and the site which plugins are expected back."""

    def __init__(self, site: Site, dispatcher: Dispatcher) -> None:
        self._site = site
        self._dispatcher = dispatcher
        self._is_changing = False
        site.supervisor.subscribe(self._release_settled)

    @contextmanager
    def changing(self, affected: set[str]) -> Iterator[None]:
        """Expect the affected plugins that are up back, during the block and then until each is up or has failed."""
        up = {name for name, unit in self._site.supervisor.units.items() if unit.state in UP}
        self._expect(self._site.restarting | (up & affected))
        self._is_changing = True
        try:
            yield
        except BaseException:
            # The host stops, so a plugin that is down stays down.
            self._expect(set())
            raise
        finally:
            self._is_changing = False
            self._release_settled()

    def _release_settled(self, _changed: Supervised | None = None) -> None:
        if self._site.restarting and not self._is_changing:
            unsettled = {name for name, unit in self._site.supervisor.units.items() if unit.state not in SETTLED}
            self._expect(self._site.restarting & unsettled)

    def _expect(self, names: set[str]) -> None:
        self._site.restarting = names
        self._dispatcher.expect_back(names)
