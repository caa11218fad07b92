"""Keeps the lessons of all targets until they expire. It outlives a reload of the configuration."""

import time
from collections.abc import Callable, Container, Iterable, Iterator, Sequence
from dataclasses import replace
from hashlib import sha256
from typing import Final

from plugins.gateway.core.lessons.lesson import Lesson

KEPT_S: Final = 3600.0
"""A provider may begin to take a hint, and an alias may move to another model."""
LESSONS_MAX: Final = 256
"""Of one target. The oldest goes first."""
TARGETS_MAX: Final = 500


class Lessons:
    """`on_learn` is told what this process has learned, so that it can tell the other workers."""

    def __init__(self) -> None:
        self.on_learn: Callable[[str, list[Lesson]], None] | None = None
        self._by_target: dict[str, list[Lesson]] = {}

    def of(self, target: str) -> Sequence[Lesson]:
        """The lessons of `provider/model`, the oldest first."""
        lessons = self._by_target.get(target)
        if lessons is None:
            return ()
        now = time.time()
        if lessons[0].expires_at > now:
            return lessons
        self._set(target, [lesson for lesson in lessons if lesson.expires_at > now])
        return self._by_target.get(target, ())

    def learn(self, target: str, lessons: Iterable[Lesson]) -> None:
        """Keep lessons that have saved a request."""
        expires_at = time.time() + KEPT_S
        dated = [replace(lesson, expires_at=expires_at) for lesson in lessons]
        self.add(target, dated)
        if self.on_learn is not None:
            self.on_learn(target, dated)

    def add(self, target: str, lessons: Iterable[Lesson]) -> None:
        """Keep lessons that have their expiry. Requests that were refused at the same time bring the same ones."""
        kept = list(dict.fromkeys((*self.of(target), *lessons)))
        self._set(target, kept[-LESSONS_MAX:])
        if len(self._by_target) > TARGETS_MAX:
            del self._by_target[next(iter(self._by_target))]

    def of_provider(self, provider: str) -> Iterator[tuple[str, Lesson]]:
        """The lessons of a provider, each with the name of its target."""
        for target in sorted(name for name in self._by_target if _provider_of(name) == provider):
            yield from ((target, lesson) for lesson in self.of(target))

    def forget(self, provider: str, lesson_id: str) -> bool:
        """Forget the lesson with this `id_of`. Returns whether there was one."""
        for target, lesson in self.of_provider(provider):
            if id_of(target, lesson) == lesson_id:
                self._set(target, [each for each in self.of(target) if each != lesson])
                return True
        return False

    def keep_only(self, providers: Container[str]) -> None:
        """Forget the lessons of all other providers."""
        self._by_target = {name: kept for name, kept in self._by_target.items() if _provider_of(name) in providers}

    def _set(self, target: str, lessons: list[Lesson]) -> None:
        self._by_target.pop(target, None)
        if lessons:
            self._by_target[target] = lessons


def id_of(target: str, lesson: Lesson) -> str:
    """A lesson's name in the API. It is the same in every worker."""
    parts = (target, lesson.api, lesson.place, lesson.value, lesson.replacement, lesson.beside)
    return sha256(ascii(parts).encode()).hexdigest()[:16]


def _provider_of(target: str) -> str:
    return target.partition("/")[0]
