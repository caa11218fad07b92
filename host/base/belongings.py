"""What a plugin keeps for people, such as sessions, keys and boards. The host lists it, and ends it at a removal."""

from collections.abc import Sequence
from dataclasses import dataclass

from host.base.person import Person


@dataclass(frozen=True)
class Holder:
    """A person for whom a plugin keeps something."""

    person: Person
    """The person."""
    summary: str
    """What the plugin keeps, such as "2 keys"."""


class Belongings:
    """Ends a person's access when an administrator [removes that person](docs/operating/people.md).

    Return an object of your subclass from `quartet_belongings`, and override the methods that you need. The plugin must
    run in every worker. The host calls a method in only one worker of one host, so keep the data in Postgres or Redis.

    Since plugin API 1.7.
    """

    async def holders(self) -> Sequence[Holder]:
        """Return a `Holder` for each person for whom the plugin keeps something. It has 10 seconds."""
        return ()

    async def remove(self, person_id: str, successor: Person | None) -> Sequence[str]:
        """End the person's access, and give `successor` whatever needs an owner.

        It has 20 seconds, and must be safe to repeat. Keep the person among your `holders` until it has finished. The
        host first calls the plugins that implement `quartet_person`, then closes the person's WebSockets, and then
        calls the other plugins. If your plugin is disabled then, the host calls this at its next start, after its tasks
        have started and before it serves a request.

        Returns:
            Sentences for the administrator, which say what was done or is left to do.

        Raises:
            HttpProblem: raise 409 if you cannot finish. Say in its detail what the administrator must do.
        """
        return ()

    async def learn(self, person: Person, known_at: float) -> None:
        """Learn which groups the person had at the Unix time `known_at`.

        The host may repeat a call, and a call with an older time may come after one with a newer time.
        """
