"""Lists and forgets the lessons for administrators, and shares new ones with the other workers."""

from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime
from typing import Any, Final

import trio
from pydantic import TypeAdapter

from host.api import HttpProblem, Operation, PluginContext, Request, Response, json_response
from plugins.gateway.core.lessons.lesson import Lesson
from plugins.gateway.providers.lessons import Lessons, id_of
from plugins.gateway.providers.targets import Targets
from plugins.gateway.workers import Workers

PATH: Final = "/api/gateway/providers/{name}/lessons"
UNSHARED_MAX: Final = 1024
"""A worker that is not told a lesson learns it from the next refusal."""
_LESSONS: Final = TypeAdapter(list[Lesson])
_Learned = tuple[str, list[Lesson]]


class LessonRoutes:
    """The handlers, and the task that tells the other workers."""

    def __init__(self, ctx: PluginContext, lessons: Lessons, targets: Callable[[], Targets], workers: Workers) -> None:
        self._ctx = ctx
        self._lessons = lessons
        self._targets = targets
        self._workers = workers
        self._learned, self._unshared = trio.open_memory_channel[_Learned](UNSHARED_MAX)
        lessons.on_learn = self._share_soon
        workers.register("add_lessons", self._add)
        workers.register("list_lessons", self._list)
        workers.register("forget_lesson", self._forget)

    @Operation(
        "GET",
        PATH,
        "What the gateway has learned from a provider's refusals",
        responses={200: "The lessons", 404: "No such provider"},
        admin=True,
    )
    async def show(self, request: Request) -> Response:
        """A provider's lessons."""
        self._ctx.require_admin(request.scope)
        name = request.params["name"]
        if name not in self._targets().providers:
            raise HttpProblem(404, "There is no such provider.")
        lessons = await self.documents([name])
        return json_response({"lessons": lessons}, headers={"Cache-Control": "no-store"})

    @Operation(
        "DELETE",
        f"{PATH}/{{id}}",
        "Forget a lesson, so that the provider gets the value again",
        responses={204: "Forgotten", 404: "No such lesson"},
        admin=True,
    )
    async def forget(self, request: Request) -> Response:
        """Forget one lesson in every worker."""
        self._ctx.require_admin(request.scope)
        found = await self._workers.change_all("forget_lesson", request.params["name"], request.params["id"])
        if not any(found):
            raise HttpProblem(404, "There is no such lesson. It may have expired.")
        return Response(204)

    async def documents(self, providers: list[str]) -> list[dict[str, Any]]:
        """The lessons of these providers. A worker that has started since lacks the older ones."""
        answers = await self._workers.call_all("list_lessons", providers)
        by_id = {document["id"]: document for answer in answers for document in answer}
        return list(by_id.values())

    async def run(self) -> None:
        """Tell the other workers each new lesson, until cancelled."""
        async for target, lessons in self._unshared:
            await self._workers.call_others("add_lessons", target, _LESSONS.dump_json(lessons).decode())

    def _share_soon(self, target: str, lessons: list[Lesson]) -> None:
        with suppress(trio.WouldBlock):
            self._learned.send_nowait((target, lessons))

    async def _add(self, target: str, lessons: str) -> None:
        self._lessons.add(target, _LESSONS.validate_json(lessons))

    async def _list(self, providers: list[str]) -> list[dict[str, Any]]:
        return [_document(*each) for provider in providers for each in self._lessons.of_provider(provider)]

    async def _forget(self, provider: str, lesson_id: str) -> bool:
        return self._lessons.forget(provider, lesson_id)


def _document(target: str, lesson: Lesson) -> dict[str, Any]:
    provider, _, model = target.partition("/")
    return {
        "id": id_of(target, lesson),
        "provider": provider,
        "model": model,
        "api": lesson.api or None,
        "parameter": ".".join(lesson.place),
        "refused": lesson.value,
        "beside": dict(lesson.beside),
        "replacement": lesson.replacement,
        "prefers_responses": lesson.prefers_responses,
        "expires_at": datetime.fromtimestamp(lesson.expires_at, UTC).isoformat(timespec="seconds"),
    }
