"""A simulation of Anthropic's and OpenAI's APIs, with its own token count, prompt cache and account.

The last mark in a request, such as `[job ann-7 says 700]`, names the job and the tokens of its answer.
"""

import asyncio
import json
import re
import threading
from collections.abc import AsyncIterator, Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from starlette.applications import Starlette
from starlette.requests import Request
from starlette.responses import JSONResponse, Response, StreamingResponse
from starlette.routing import Route, WebSocketRoute
from starlette.websockets import WebSocket, WebSocketDisconnect

from tests.plugins.gateway.month.account import GPT, Account, Amounts

DIRECT: Final = "sk-direct"
GATEWAY: Final = "sk-gateway"
BYTES_PER_TOKEN: Final = 3.7
CACHED_TOKENS_MIN: Final = 1024
ANSWER_S: Final = 0.05
"""An answer to the gateway takes this long, so that requests overlap."""
_MARK: Final = re.compile(r"\[job ([\w-]+) says (\d+)\]")
Json = dict[str, Any]


def mark(job: str, tokens: int) -> str:
    return f"[job {job} says {tokens}]"


def answer_to(job: str) -> str:
    return f"Done with {job}."


@dataclass
class Gate:
    """Holds the rest of an answer back until `opened` is set."""

    reached: threading.Event = field(default_factory=threading.Event)
    opened: threading.Event = field(default_factory=threading.Event)


class Provider:
    """It charges a whole answer when the request arrives. `gates` has the jobs whose answers to the gateway wait."""

    def __init__(self, account: Account) -> None:
        self.account = account
        self.gates: dict[str, Gate] = {}
        self._cached: set[int] = set()
        answers = {"messages": self._message, "chat/completions": self._chat, "responses": self._response}
        routes = [Route(f"/v1/{path}", self._endpoint(answer), methods=["POST"]) for path, answer in answers.items()]
        routes += [
            Route("/v1/embeddings", self._endpoint(self._embeddings), methods=["POST"]),
            Route("/v1/messages/count_tokens", self._count, methods=["POST"]),
        ]
        self.app = Starlette(routes=[*routes, WebSocketRoute("/v1/realtime", self._realtime)])

    def blocks_for(self, body: Json, job: str) -> list[Json]:
        """The content of Claude's answer."""
        return [{"type": "text", "text": answer_to(job)}]

    def job_of(self, text: str) -> tuple[str, int]:
        """The job of a request, and the tokens of its answer."""
        job, tokens = _MARK.findall(text)[-1]
        return job, int(tokens)

    def _endpoint(self, answer: Callable[[str, str, int, Json], tuple[Json, Iterable[Json]]]) -> Callable[..., Any]:
        async def endpoint(request: Request) -> Response:
            text = (await request.body()).decode()
            body, customer = json.loads(text), _customer(request.headers)
            if body["model"] not in self.account.prices:
                return JSONResponse({"error": {"type": "not_found_error", "message": "No such model."}}, 404)
            job, tokens = self.job_of(text)
            whole, events = answer(customer, job, tokens, body)
            if body.get("stream"):
                return StreamingResponse(self._stream(customer, job, list(events)), media_type="text/event-stream")
            await self._work(customer, job)
            return JSONResponse(whole)

        return endpoint

    async def _stream(self, customer: str, job: str, events: list[Json]) -> AsyncIterator[str]:
        lines = [
            (f"event: {each['type']}\n" if "type" in each else "") + f"data: {json.dumps(each)}\n\n" for each in events
        ]
        yield "".join(lines[:-2])
        await self._work(customer, job)
        yield "".join(lines[-2:]) + ("" if "type" in events[0] else "data: [DONE]\n\n")

    async def _work(self, customer: str, job: str) -> None:
        if customer == GATEWAY:
            await asyncio.sleep(ANSWER_S)
            if gate := self.gates.get(job):
                gate.reached.set()
                while not gate.opened.is_set():  # noqa: ASYNC110
                    await asyncio.sleep(ANSWER_S)

    def _prompt(self, customer: str, model: str, parts: list[Any], kept: int) -> tuple[int, int, int]:
        """The tokens that the cache has, that it takes now, and the rest. It takes the first `kept` parts."""
        prefix, total, read, written = hash((customer, model, self.account.today())), 0, 0, 0
        for number, part in enumerate(parts):
            text = _text_of(part)
            prefix, total = hash((prefix, text)), total + _tokens(text)
            if number < kept and total >= CACHED_TOKENS_MIN:
                read, written = total if prefix in self._cached else read, total
                self._cached.add(prefix)
        return read, written - read, total - written

    async def _count(self, request: Request) -> Response:
        return JSONResponse({"input_tokens": sum(_tokens(_text_of(part)) for part in _blocks(await request.json()))})

    def _message(self, customer: str, job: str, tokens: int, body: Json) -> tuple[Json, Iterable[Json]]:
        parts = _blocks(body)
        marks = [(number + 1, part["cache_control"]) for number, part in enumerate(parts) if part.get("cache_control")]
        kept, control = marks[-1] if marks else (0, {})
        read, written, rest = self._prompt(customer, body["model"], parts, kept)
        short, long = (0, written) if control.get("ttl") == "1h" else (written, 0)
        tokens = min(tokens, body["max_tokens"])
        counts = {"input": rest, "cache_read": read, "cache_write": short, "cache_write_1h": long, "output": tokens}
        self.account.charge(customer, job, body["model"], counts)
        usage = {
            "input_tokens": rest,
            "cache_read_input_tokens": read,
            "cache_creation_input_tokens": written,
            "cache_creation": {"ephemeral_5m_input_tokens": short, "ephemeral_1h_input_tokens": long},
            "output_tokens": tokens,
            "service_tier": "standard",
        }
        blocks = self.blocks_for(body, job)
        whole = {"id": f"msg_{job}", "type": "message", "role": "assistant", "model": body["model"], "content": blocks}
        stop = "tool_use" if blocks[-1]["type"] == "tool_use" else "end_turn"
        whole |= {"stop_reason": stop, "stop_sequence": None, "usage": usage}
        return whole, _message_events(whole)

    def _charge_openai(
        self, customer: str, job: str, tokens: int, body: Json, parts: list[Any]
    ) -> tuple[int, int, str]:
        """The prompt's tokens, the cached ones among them, and the tier. Priority is full for every third job."""
        read, written, rest = self._prompt(customer, body["model"], parts, len(parts))
        has_priority = body.get("service_tier") == "priority" and body["model"] == GPT and int(job.split("-")[1]) % 3
        tier = "priority" if has_priority else "default"
        counts: Amounts = {"input": written + rest, "cache_read": read, "output": tokens}
        self.account.charge(customer, job, body["model"], counts, tier)
        return read + written + rest, read, tier

    def _chat(self, customer: str, job: str, tokens: int, body: Json) -> tuple[Json, Iterable[Json]]:
        prompt, read, tier = self._charge_openai(customer, job, tokens, body, body["messages"])
        usage = {"prompt_tokens": prompt, "completion_tokens": tokens, "total_tokens": prompt + tokens}
        usage |= {"prompt_tokens_details": {"cached_tokens": read}}
        head = {"id": f"chatcmpl-{job}", "created": 1, "model": body["model"], "service_tier": tier}
        said, chunk = {"role": "assistant", "content": answer_to(job)}, head | {"object": "chat.completion.chunk"}
        events = [
            chunk | {"choices": [{"index": 0, "delta": said, "finish_reason": None}]},
            chunk | {"choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]},
        ]
        if body.get("stream_options", {}).get("include_usage"):
            events.append(chunk | {"choices": [], "usage": usage})
        choices = [{"index": 0, "message": said, "finish_reason": "stop"}]
        return head | {"object": "chat.completion", "choices": choices, "usage": usage}, events

    def _response(self, customer: str, job: str, tokens: int, body: Json) -> tuple[Json, Iterable[Json]]:
        prompt, read, tier = self._charge_openai(customer, job, tokens, body, [*body["tools"], *body["input"]])
        usage = {"input_tokens": prompt, "output_tokens": tokens, "total_tokens": prompt + tokens}
        usage |= {
            "input_tokens_details": {"cached_tokens": read},
            "output_tokens_details": {"reasoning_tokens": tokens // 2},
        }
        part = {"type": "output_text", "text": answer_to(job), "annotations": []}
        item = {"id": f"msg_{job}", "type": "message", "role": "assistant", "status": "completed", "content": [part]}
        whole = {"id": f"resp_{job}", "object": "response", "created_at": 1, "model": body["model"], "output": [item]}
        whole |= {"status": "completed", "service_tier": tier, "usage": usage}
        begun = whole | {"status": "in_progress", "service_tier": "auto", "output": [], "usage": None}
        place = {"item_id": item["id"], "output_index": 0, "content_index": 0}
        events = [
            {"type": "response.created", "response": begun},
            {"type": "response.output_item.added", "output_index": 0, "item": item | {"content": []}},
            {"type": "response.content_part.added", **place, "part": part | {"text": ""}},
            {"type": "response.output_text.delta", **place, "delta": part["text"]},
            {"type": "response.output_item.done", "output_index": 0, "item": item},
            {"type": "response.completed", "response": whole},
        ]
        return whole, (event | {"sequence_number": number} for number, event in enumerate(events))

    def _embeddings(self, customer: str, job: str, _: int, body: Json) -> tuple[Json, Iterable[Json]]:
        prompt = sum(map(_tokens, body["input"]))
        self.account.charge(customer, job, body["model"], {"input": prompt})
        data = [{"object": "embedding", "index": index, "embedding": [0.6, 0.8]} for index in range(len(body["input"]))]
        usage = {"prompt_tokens": prompt, "total_tokens": prompt}
        return {"object": "list", "model": body["model"], "data": data, "usage": usage}, ()

    async def _realtime(self, socket: WebSocket) -> None:
        """Each response reads the whole conversation: its text, and the sound of the earlier responses."""
        customer, model, conversation, heard = _customer(socket.headers), socket.query_params["model"], "", 0
        await socket.accept()
        with suppress(WebSocketDisconnect):
            await socket.send_json({"type": "session.created", "session": {"type": "realtime", "model": model}})
            async for event in socket.iter_json():
                if event["type"] == "conversation.item.create":
                    conversation += _text_of(event["item"])
                elif event["type"] == "response.create":
                    (job, spoken), read = self.job_of(conversation), _tokens(conversation)
                    self.account.charge(
                        customer, job, model, {"input": read, "input_audio": heard, "output_audio": spoken}
                    )
                    await socket.send_json({"type": "response.created", "response": {"id": f"resp_{job}"}})
                    await socket.send_json({"type": "response.output_audio_transcript.delta", "delta": answer_to(job)})
                    await self._work(customer, job)
                    usage = {
                        "total_tokens": read + heard + spoken,
                        "input_tokens": read + heard,
                        "output_tokens": spoken,
                        "input_token_details": {"text_tokens": read, "audio_tokens": heard, "cached_tokens": 0},
                        "output_token_details": {"text_tokens": 0, "audio_tokens": spoken},
                    }
                    heard += spoken
                    done = {"id": f"resp_{job}", "status": "completed", "usage": usage}
                    await socket.send_json({"type": "response.done", "response": done})


def _customer(headers: Any) -> str:
    return headers.get("x-api-key") or headers["authorization"].removeprefix("Bearer ")


def _tokens(text: str) -> int:
    return round(len(text.encode()) / BYTES_PER_TOKEN)


def _text_of(part: Any) -> str:
    if isinstance(part, dict):
        return "".join(_text_of(value) for name, value in sorted(part.items()) if name != "cache_control")
    return "".join(map(_text_of, part)) if isinstance(part, list) else str(part)


def _blocks(body: Json) -> list[Json]:
    """The parts of a Messages request, in the order in which the cache reads them."""
    contents = [body.get("tools", []), body.get("system", []), *(message["content"] for message in body["messages"])]
    return [part for each in contents for part in ([{"type": "text", "text": each}] if isinstance(each, str) else each)]


def _message_events(whole: Json) -> Iterator[Json]:
    begun = {"content": [], "stop_reason": None, "usage": whole["usage"] | {"output_tokens": 1}}
    yield {"type": "message_start", "message": whole | begun}
    for index, block in enumerate(whole["content"]):
        if block["type"] == "text":
            empty, delta = {"text": ""}, {"type": "text_delta", "text": block["text"]}
        else:
            empty, delta = {"input": {}}, {"type": "input_json_delta", "partial_json": json.dumps(block["input"])}
        yield {"type": "content_block_start", "index": index, "content_block": block | empty}
        yield {"type": "content_block_delta", "index": index, "delta": delta}
        yield {"type": "content_block_stop", "index": index}
    stop = {"stop_reason": whole["stop_reason"], "stop_sequence": None}
    yield {"type": "message_delta", "delta": stop, "usage": {"output_tokens": whole["usage"]["output_tokens"]}}
    yield {"type": "message_stop"}
