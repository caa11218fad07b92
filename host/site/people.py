"""Lists the people for whom plugins keep something, and removes a person from all plugins."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from typing import Final, TypeVar

import structlog
import trio

from host.base.belongings import Belongings, Holder
from host.base.crashes import crash_in, first_line
from host.base.errors import HostError, HttpProblem, ServiceError, ServiceUnavailable
from host.base.person import SIGN_IN_PLUGIN, Person
from host.runtime.removals import REMOVAL_S
from host.sign_in.issuer_record import KnownPeople
from host.workers.whole_host import WholeHost

log: structlog.stdlib.BoundLogger = structlog.get_logger("quartet.people")

T = TypeVar("T")
_HOOK: Final = "quartet_belongings"
_LISTING_S: Final = 10.0
_HOLDERS_PER_TURN: Final = 1000
_SOCKETS_CLOSED: Final = (
    "Closed the person's WebSockets on this host. Other hosts close theirs within sign_in.websocket_max_age."
)


@dataclass(frozen=True, slots=True)
class Failure:
    """Why a plugin has not done its part. With `is_refusal`, the plugin works, and the administrator must act."""

    plugin: str
    reason: str
    is_refusal: bool = False


@dataclass(frozen=True, slots=True)
class Note:
    """What a plugin says about a person."""

    plugin: str
    text: str


@dataclass(slots=True)
class Listed:
    """A person, and what each plugin keeps for them."""

    person: Person
    holds: list[Note] = field(default_factory=list)


@dataclass(slots=True)
class Listing:
    """The people by their ids. It lacks those whom only the plugins of `failures` know."""

    people: dict[str, Listed] = field(default_factory=dict)
    failures: list[Failure] = field(default_factory=list)

    def person(self, person_id: str, role: str) -> Person:
        """The person with this id. Raises `HttpProblem` 404 or 503, which calls the person `role`."""
        if person_id in self.people:
            return self.people[person_id].person
        unknown = f"nothing was changed, because the host knows no {role} with the id {person_id!r}"
        if self.failures:
            reasons = "; ".join(f"{each.plugin}: {each.reason}" for each in self.failures)
            raise HttpProblem(503, f"{unknown}, and some plugins cannot be asked ({reasons})")
        raise HttpProblem(404, f"{unknown}. Take the id from the list of people")


@dataclass(slots=True)
class Removal:
    """What a removal has done, and which parts it has not done."""

    person: Person
    notes: list[Note] = field(default_factory=list)
    failures: list[Failure] = field(default_factory=list)


class People:
    """Asks the plugins that implement `quartet_belongings`. If one fails, the others still do their parts."""

    def __init__(self, whole: WholeHost) -> None:
        self._whole = whole

    async def listing(self) -> Listing:
        """Everybody for whom a plugin keeps something."""
        plugins = self._plugins()
        answers = await self._ask_all(plugins, _holders, _LISTING_S)
        listing = Listing(failures=self._not_loaded())
        for plugin, answer in answers.items():
            if isinstance(answer, Failure):
                listing.failures.append(answer)
                continue
            for number, holder in enumerate(answer):
                if number % _HOLDERS_PER_TURN == 0:
                    await trio.lowlevel.checkpoint()
                listed = listing.people.setdefault(holder.person.id, Listed(holder.person))
                listed.holds.append(Note(plugin, holder.summary))
                # A plugin that knows no name gives the id.
                if listed.person.name == listed.person.id:
                    listed.person = holder.person
        return listing

    async def everybody(self) -> list[Person]:
        """The people of a complete listing. Raises `ServiceUnavailable` if a plugin cannot be asked."""
        listing = await self.listing()
        if listing.failures:
            reasons = "; ".join(f"{each.plugin}: {each.reason}" for each in listing.failures)
            raise ServiceUnavailable(f"some plugins cannot list their people ({reasons})")
        return [listed.person for listed in listing.people.values()]

    async def remove(self, person: Person, successor: Person | None) -> Removal:
        """End the sessions, then the sockets, then all else. In that order, the person cannot make anything anew."""
        removal = Removal(person, failures=self._not_loaded())
        signing_in = [plugin for plugin in self._plugins() if self._signs_in(plugin)]
        others = [plugin for plugin in self._plugins() if plugin not in signing_in]
        # The administrator's connection may break, and a removal that has begun must reach the log.
        with trio.CancelScope(shield=True, relative_deadline=3 * REMOVAL_S):
            await self._record(removal, successor)
            await self._remove_from(signing_in, removal, successor)
            await self._whole.close_sockets(person.id)
            removal.notes.append(Note("host", _SOCKETS_CLOSED))
            await self._remove_from(others, removal, successor)
            if not removal.failures and SIGN_IN_PLUGIN in signing_in:
                await self._release_id(removal)
            facts = {"removed": person.id, "removed_name": person.name, "successor": successor and successor.id}
            if removal.failures:
                log.warning(
                    "a person was removed in part", **facts, not_done=[each.plugin for each in removal.failures]
                )
            else:
                log.info("a person was removed", **facts)
            return removal
        raise HttpProblem(503, "the removal took too long, and is not complete. Repeat it")

    async def _record(self, removal: Removal, successor: Person | None) -> None:
        """Disabled plugins do their parts from this record."""
        try:
            await self._whole.site.supervisor.removals.record(removal.person.id, successor, self._plugins())
        except HostError as error:
            removal.failures.append(Failure("host", f"Disabled plugins will not do their parts, because {error}."))

    async def _remove_from(self, plugins: Sequence[str], removal: Removal, successor: Person | None) -> None:
        async def remove(belongings: Belongings) -> list[str]:
            return _checked(await belongings.remove(removal.person.id, successor), str)

        answers = await self._ask_all(plugins, remove, REMOVAL_S)
        for plugin, answer in answers.items():
            if isinstance(answer, Failure):
                removal.failures.append(answer)
            else:
                removal.notes += [Note(plugin, sentence) for sentence in answer]

    async def _release_id(self, removal: Removal) -> None:
        """Only now may a new issuer's person have the id, because no plugin has data for it any more."""

        async def release(people: Belongings) -> None:
            assert isinstance(people, KnownPeople)
            if people.record is not None:
                await people.record.release(removal.person.id)

        failure = await self._ask(SIGN_IN_PLUGIN, release, REMOVAL_S)
        if failure is not None:
            removal.failures.append(failure)

    def _plugins(self) -> list[str]:
        """Those that sign people in come first, because they have the newest names."""
        names = self._whole.site.supervisor.extensions_of(_HOOK).names
        return sorted(names, key=self._signs_in, reverse=True)

    def _signs_in(self, plugin: str) -> bool:
        return plugin in (SIGN_IN_PLUGIN, *self._whole.site.supervisor.extensions_of("quartet_person").names)

    def _not_loaded(self) -> list[Failure]:
        reason = "It could not be loaded, so the host cannot tell what it keeps. Repair it or disable it."
        return [Failure(plugin, reason) for plugin in sorted(self._whole.site.not_loaded)]

    async def _ask_all(
        self, plugins: Sequence[str], ask: Callable[[Belongings], Awaitable[T]], timeout_s: float
    ) -> dict[str, T | Failure]:
        """Ask the plugins at the same time, and return their answers in the order of `plugins`."""
        answers: dict[str, T | Failure] = {}

        async def collect(plugin: str) -> None:
            answers[plugin] = await self._ask(plugin, ask, timeout_s)

        async with trio.open_nursery() as nursery:
            for plugin in plugins:
                nursery.start_soon(collect, plugin)
        return {plugin: answers[plugin] for plugin in plugins}

    async def _ask(self, plugin: str, ask: Callable[[Belongings], Awaitable[T]], timeout_s: float) -> T | Failure:
        extensions = self._whole.site.supervisor.extensions_of(_HOOK)
        try:
            with trio.move_on_after(timeout_s):
                await extensions.wait(plugin)
                with extensions.use(plugin) as belongings:
                    return await ask(belongings)
        except HttpProblem as refusal:
            return Failure(plugin, refusal.detail or refusal.title, is_refusal=refusal.status < 500)
        except ServiceError as error:
            return Failure(plugin, first_line(error))
        except BaseException as error:
            if crash_in(error)[0] is None:
                raise
            log.exception("a plugin failed to list or remove people", plugin=plugin)
            return Failure(plugin, f"It failed: {first_line(error)}")
        return Failure(plugin, f"It did not answer within {timeout_s:g} s.")


async def _holders(belongings: Belongings) -> list[Holder]:
    return _checked(await belongings.holders(), Holder)


def _checked(answer: object, kind: type[T]) -> list[T]:
    """A plugin's answer as a list. A single text is refused, because it would become a list of letters."""
    if isinstance(answer, str) or not isinstance(answer, Sequence) or not all(isinstance(it, kind) for it in answer):
        raise TypeError(f"expected a list of {kind.__name__}, found {type(answer).__name__}")
    return list(answer)
