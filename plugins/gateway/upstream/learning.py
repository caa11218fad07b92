"""Asks a target again without the hints that it refuses, and remembers what has saved the request.

The further tries belong to one attempt. So they use no retry and no reservation, and the breaker sees only the last.
"""

from collections.abc import Awaitable, Callable
from typing import Final

import trio

from plugins.gateway.core.counting import COUNTED
from plugins.gateway.core.dialects.table import codec_of
from plugins.gateway.core.lessons.lesson import Draft, Lesson
from plugins.gateway.core.lessons.refusals import refusal_in
from plugins.gateway.core.lessons.remedies import lessons_from
from plugins.gateway.core.reading import Codec, Outgoing
from plugins.gateway.large_work import computed
from plugins.gateway.providers.lessons import Lessons
from plugins.gateway.providers.targets import Target
from plugins.gateway.upstream.calls import AttemptFailed, Call
from plugins.gateway.upstream.response import UpstreamResponse
from plugins.gateway.upstream.response_ways import CHAT_ONLY_S, lacks_route

REPEATS_MAX: Final = 12
"""Of one request. Each repeat has changed a hint, so only a request with many refused hints gets this far."""
_WITH_HINTS: Final = frozenset(("chat", "responses", "messages", "completions", "responses/compact", *COUNTED))
_CAUSES: Final = ("unsupported", "client_error")


class Learning:
    """One request to one target. `write` and `send` raise `AttemptFailed`."""

    __slots__ = ("_call", "_lessons", "_new", "_repeats", "_send", "_target", "_write")

    def __init__(
        self,
        lessons: Lessons,
        call: Call,
        target: Target,
        write: Callable[[Codec], Outgoing],
        send: Callable[[Codec, Outgoing], Awaitable[UpstreamResponse]],
    ) -> None:
        self._lessons = lessons
        self._call = call
        self._target = target
        self._write = write
        self._send = send
        self._new: list[Lesson] = []
        self._repeats = 0

    async def ask(self, codec: Codec, written: Outgoing | None = None) -> UpstreamResponse:
        """The answer. Raises `AttemptFailed` with the first error that no lesson can remedy."""
        is_large = self._call.is_large
        written = written or await computed(is_large, self._write, codec)
        known = self._lessons.of(self._target.name)
        listed = self._target.listed.lessons
        draft = None
        if (known or listed) and self._call.endpoint in _WITH_HINTS:
            draft = await computed(is_large, Draft, written, self._api_of(written))
            draft.apply((*listed, *known))
        while True:
            if draft is not None and draft.prefers_responses and (opened := await self._ask_responses()):
                return opened
            outgoing = written if draft is None else await computed(is_large, draft.outgoing)
            try:
                opened = await self._send(codec, outgoing)
            except AttemptFailed as failed:
                if not self._may_be_about_hint(failed):
                    raise
                draft = draft or await computed(is_large, Draft, written, self._api_of(written))
                if not self._learn(draft, failed):
                    raise
                draft.apply((*listed, *known))
                continue
            if self._new:
                # An error can quote the request. Only an answer proves that the hint was the cause.
                self._lessons.learn(self._target.name, self._new)
            return opened

    def _api_of(self, written: Outgoing) -> str:
        """The `Lesson.api`. OpenAI's APIs take different hints, and so does counting."""
        if self._call.endpoint in COUNTED:
            return self._call.endpoint
        return written.path if self._target.wire_format == "openai" else ""

    def _may_be_about_hint(self, failed: AttemptFailed) -> bool:
        is_refusal = failed.failure.status in (400, 422) and failed.failure.cause in _CAUSES
        return is_refusal and self._call.endpoint in _WITH_HINTS and self._repeats < REPEATS_MAX

    def _learn(self, draft: Draft, failed: AttemptFailed) -> bool:
        """Change the draft by what the error says. Returns whether it says anything."""
        refusal = refusal_in(failed.failure.error, draft.request, self._target.model)
        lessons = [] if refusal is None else lessons_from(refusal, draft.hints, draft.api, draft.tried)
        draft.take(lessons)
        self._new += lessons
        self._repeats += 1
        return bool(lessons)

    async def _ask_responses(self) -> UpstreamResponse | None:
        """Ask through Responses. None if the target lacks that API, or if the request has no translation."""
        target = self._target
        if self._call.endpoint not in ("chat", "messages") or not target.may_have_responses(trio.current_time()):
            return None
        codec = codec_of(target.dialect, self._call.endpoint, ("responses",))
        assert codec is not None
        try:
            written = await computed(self._call.is_large, self._write, codec)
        except AttemptFailed:
            return None
        try:
            return await self.ask(codec, written)
        except AttemptFailed as failed:
            if not lacks_route(failed):
                raise
        target.lacks_responses_until_s = trio.current_time() + CHAT_ONLY_S
        return None
