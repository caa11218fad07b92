"""A lesson, and how lessons change a request that is ready for its provider."""

import math
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import Any, Final

from pydantic_core import from_json

from plugins.gateway.core.dialects.claude_messages import with_thinking
from plugins.gateway.core.dialects.openai import PassedOn
from plugins.gateway.core.families.claude import STOP_MODES
from plugins.gateway.core.fitting import for_client
from plugins.gateway.core.lessons.hints import EFFORT, HINT_AT, THINKING, THOUGHTS, TOOLS, Hints, Value
from plugins.gateway.core.normal_form import normal_form
from plugins.gateway.core.reading import Outgoing, reading_client_input
from plugins.gateway.core.tables import Path, with_member, without_member
from plugins.gateway.core.translation.conversation import Reasoning
from plugins.gateway.core.translation.efforts import budget_of, effort_of
from plugins.gateway.core.usage import nested

CHAT: Final = "/chat/completions"


@dataclass(frozen=True, slots=True)
class Lesson:
    """A model refuses `value` at `place`, and gets `replacement` instead. None stands for no such member.

    `api` is the only API in which that holds, or "" for all. `beside` has each `Hints.fact` that a request must
    share with the refused one. `value` is JSON, and `expires_at` is in Unix seconds.
    """

    api: str
    place: Path
    value: str | None
    replacement: Value | None
    beside: tuple[tuple[str, str | None], ...] = ()
    expires_at: float = field(default=math.inf, compare=False)

    @property
    def prefers_responses(self) -> bool:
        """Whether the model refuses this effort only beside the tools of Chat Completions."""
        return self.api == CHAT and self.place == (EFFORT,) and dict(self.beside).get(TOOLS) is not None

    def applies_to(self, hints: Hints, api: str) -> bool:
        if hints.texts.get(self.place) != self.value or self.api not in ("", api):
            return False
        return all(hints.fact(name) == text for name, text in self.beside)


def _parsed(outgoing: Outgoing) -> dict[str, Any]:
    """The result may share its members with the call, so nobody may change it in place."""
    if isinstance(outgoing, PassedOn) and outgoing.content is outgoing.first_content:
        return outgoing.body
    # A translation nests a schema more deeply than the client did.
    with reading_client_input():
        request: dict[str, Any] = from_json(outgoing.content)
    return request


class Draft:
    """A request that lessons change. `tried` has the values that they have replaced. May raise `ApiError` 400."""

    def __init__(self, outgoing: Outgoing, api: str) -> None:
        self.api = api
        self.request = _parsed(outgoing)
        self.hints = Hints(self.request)
        self.tried: list[tuple[Path, Value]] = []
        self.prefers_responses = False
        self._written = outgoing
        self._changed: list[Path] = []

    def apply(self, lessons: Iterable[Lesson]) -> None:
        """Apply each lesson at most once. Older ones come first, so a request changes as it did when it was refused."""
        unused = list(lessons)
        while lesson := next((each for each in unused if each.applies_to(self.hints, self.api)), None):
            unused = [each for each in unused if each is not lesson]
            self.take([lesson])

    def take(self, lessons: Iterable[Lesson]) -> None:
        """Apply lessons that are known to concern this request."""
        for lesson in lessons:
            place = lesson.place
            if place in self.hints.values:
                self.tried.append((place, self.hints.values[place]))
            self.prefers_responses |= lesson.prefers_responses
            if place[-2:] == (THINKING, "type"):
                self._change_mode(place[:-1], lesson.replacement)
            else:
                self._change(place, lesson.replacement)
        self.hints = Hints(self.request)

    def outgoing(self) -> Outgoing:
        """The request as it is now, with the names of the changes."""
        written = self._written
        if not self._changed:
            return written
        names = [self._name_of(place) for place in self._changed]
        left_out = dict.fromkeys((*written.left_out, *for_client(names, written.names)))
        return replace(written, content=normal_form(self.request), left_out=tuple(left_out))

    def _name_of(self, place: Path) -> str:
        if self._written.names is None:
            return ".".join(place)
        hint = HINT_AT.get(place, THINKING)
        if hint not in (THINKING, THOUGHTS):
            return hint
        return THINKING if THINKING in self._written.names else EFFORT

    def _change(self, place: Path, value: Any) -> None:
        self.request = without_member(self.request, place) if value is None else with_member(self.request, place, value)
        self._changed.append(place)

    def _change_mode(self, place: Path, mode: Value | None) -> None:
        """Give Claude's `thinking` another type. How much it thinks moves between the budget and the effort."""
        is_converse = len(place) > 1
        effort_place = ("outputConfig" if is_converse else "output_config", "effort")
        given = nested(self.request, *place)
        effort = nested(self.request, *effort_place)
        thinking: dict[str, Any] | None = None if mode is None else {"type": mode}
        if thinking is not None and mode not in STOP_MODES and "display" in given:
            thinking["display"] = given["display"]
        if mode == "enabled":
            limit = nested(self.request, "inferenceConfig", "maxTokens") or self.request.get("max_tokens")
            budget = budget_of(Reasoning(str(effort)), limit if isinstance(limit, int) else None)
            thinking = {**(thinking or {}), "budget_tokens": budget} if budget else None
        elif mode == "adaptive" and effort is None:
            budget = given.get("budget_tokens")
            self.request = with_member(self.request, effort_place, effort_of(budget if isinstance(budget, int) else 0))
        if is_converse:
            self._change(place, thinking)
            return
        before = self.request.get("context_management")
        self.request = with_thinking(self.request, thinking)
        self._changed.append(place)
        if self.request.get("context_management") != before:
            self._changed.append(("context_management", "edits"))
