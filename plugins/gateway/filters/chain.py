"""Chooses the filters of a key, and calls them."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from typing import Final

import trio

from host.api import ServiceUnavailable
from plugins.gateway.config.filters import FilterSettings
from plugins.gateway.core.errors import ApiError
from plugins.gateway.extension import Filter
from plugins.gateway.extension_calls import ExtensionCalls, log
from plugins.gateway.filters.unseen import UNSEEN
from plugins.gateway.keys.admission import Admission, Key

_START_S: Final = 0.5
"""The gateway may start just before its filters, so its health check looks twice."""
_FOR_ALL: Final = FilterSettings()
_RUNNING: Final[ContextVar[tuple[str, ...]]] = ContextVar("filters", default=())
"""The filters that wait for the current request, because they have called a model."""


@dataclass(slots=True)
class Guard:
    """One plugin's filter with its settings, for one request. Its methods raise `ApiError`."""

    name: str
    settings: FilterSettings
    calls: ExtensionCalls[Filter]
    is_needed: Callable[[str], bool] = lambda name: True
    _kept: Filter | None = None

    async def wait(self) -> None:
        """Wait for the end of a reload. Call it before `use`."""
        if self._kept is None:
            await self.calls.extensions.wait(self.name)
            if not self.is_needed(self.name):
                self._kept = Filter()

    @contextmanager
    def use(self) -> Iterator[Filter]:
        """Lend the filter. Any error in the block counts as its failure."""
        if self.name in _RUNNING.get():
            message = f"The filter {self.name!r} called a model with a key that it guards. Add the key to except_keys."
            raise ApiError(400, "filter_loop", message)
        before = _RUNNING.set((*_RUNNING.get(), self.name))
        try:
            with self.calls.use(self.name, self.settings.timeout, self._kept) as found:
                if self._kept is None and self.calls.extensions.may_keep(self.name):
                    # The answer gets the filter that saw its request, whatever a reload changes.
                    self._kept = found
                yield found
        finally:
            _RUNNING.reset(before)

    def reads_answers(self) -> bool:
        """Whether the filter has its own `answer`."""
        with self.use() as found:
            return getattr(found.answer, "__func__", None) is not Filter.answer

    def allows(self, kind: str) -> bool:
        """Whether this may pass unread, because the operator allows it or the filter guards nothing."""
        return kind in self.settings.allow or not self.calls.declares(self.name, "guards")

    def check_unseen(self, kind: str) -> None:
        """Refuse what the filter cannot read, unless it is allowed."""
        if not self.allows(kind):
            message = f"The filter {self.name!r} guards this key, and cannot read {UNSEEN[kind]}."
            raise ApiError(403, "not_filterable", f"{message} Send text, or ask the administrator.")


class Filters:
    """The filters of one run. `required` follows the configuration."""

    def __init__(self, calls: ExtensionCalls[Filter], required: Mapping[str, FilterSettings]) -> None:
        self.calls = calls
        self.required = required

    def of(self, key: Key) -> tuple[Guard, ...]:
        """The key's filters: the required ones in their order, then all others that are loaded."""
        loaded = self.calls.extensions.names
        known = {name: self.required.get(name, _FOR_ALL) for name in (*self.required, *loaded)}
        chosen = [name for name, each in known.items() if _guards(each, key)]
        return tuple(Guard(name, known[name], self.calls, partial(self._is_needed, key, chosen)) for name in chosen)

    async def ready_for(self, key: Key) -> tuple[Guard, ...]:
        """The key's filters, after a reload that is under way."""
        for guard in self.of(key):
            await guard.wait()
        return self.of(key)

    def _is_needed(self, key: Key, chosen: list[str], name: str) -> bool:
        """A request may go on without a removed filter, unless its key got another one, which the request lacks."""
        is_enabled = name in self.required or name in self.calls.extensions.names
        return is_enabled or any(guard.name not in chosen for guard in self.of(key))

    def check_unseen(self, kind: str, key: Key) -> None:
        """Raises `ApiError` 403 unless all of the key's filters allow this."""
        for guard in self.of(key):
            guard.check_unseen(kind)

    async def check(self) -> None:
        """Raises `ServiceUnavailable` while a filter does not run."""
        if self._trouble():
            await trio.sleep(_START_S)
        if trouble := self._trouble():
            raise ServiceUnavailable(f"the keys that a filter guards get 503: {trouble}")

    def _trouble(self) -> str:
        for name in (*self.required, *self.calls.extensions.names):
            try:
                with self.calls.extensions.use(name):
                    # Realtime needs the answer during a restart, and cannot wait.
                    self.calls.declares(name, "guards")
            except ServiceUnavailable as error:
                return str(error)
        return ""

    def warn_of_gaps(self, admission: Admission) -> None:
        """Log the settings under which a request could go unfiltered by mistake."""
        for name, each in self.required.items():
            unknown = {*each.keys} - admission.by_name.keys() | {*each.teams} - admission.teams.keys()
            if unknown and not admission.awaits_stored_keys:
                log.warning("a filter names keys or teams that do not exist", filter=name, names=sorted(unknown))


def _guards(settings: FilterSettings, key: Key) -> bool:
    return any(settings.guards(each.name, each.team_name) for each in (key, *key.twins))


def expect_none(result: object) -> None:
    """A filter that returns its changes would otherwise let the original pass."""
    if result is not None:
        raise TypeError("a filter returns nothing: assign to text.value, or raise Refusal")
