"""What the five people do, with the official SDKs. Each job goes to the provider, and then to the gateway."""

import asyncio
import itertools
import json
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

import anthropic
import httpx2
import openai
from mcp import Client, MCPError
from mcp.client.streamable_http import streamable_http_client
from websockets.exceptions import InvalidStatus, WebSocketException
from websockets.sync.client import connect

from tests.plugins.gateway.month import shapes
from tests.plugins.gateway.month.account import EMBEDDER, GPT, HAIKU, MINI, OPUS, VOICE
from tests.plugins.gateway.month.provider import DIRECT, Gate, Provider, answer_to, mark
from tests.plugins.gateway.month.tool_servers import BAD_QUERY, ToolServers
from tests.plugins.gateway.month.verdicts import Verdicts

PATIENCE_S: Final = 60
"""How long a client waits. Only a fault uses it up."""
SUB_AGENTS: Final = 4
_FAILURES: Final = (anthropic.APIError, openai.APIError, httpx2.HTTPError, WebSocketException, OSError)


class Refused(Exception):
    """An error event, or a failed line of a batch."""


@dataclass
class Route:
    """A way to the models: the provider itself, or the gateway with one person's key."""

    url: str
    key: str
    claude: anthropic.Anthropic
    gpt: openai.OpenAI


def together(works: Iterable[Callable[[], Any]]) -> list[Any]:
    """The results of functions that run at the same time."""
    works = list(works)
    with ThreadPoolExecutor(len(works)) as pool:
        return [future.result() for future in [pool.submit(work) for work in works]]


class Team(ExitStack):
    """No client repeats a request, so every refusal reaches `verdicts`."""

    def __init__(self, provider: Provider, provider_url: str, servers: ToolServers, verdicts: Verdicts) -> None:
        super().__init__()
        self.model = OPUS
        """The model of Claude Code."""
        self.routes: dict[str, Route] = {}
        self._provider, self._servers, self._verdicts = provider, servers, verdicts
        self._direct = self.route(provider_url, DIRECT)
        self._numbers = itertools.count(1)

    def route(self, url: str, key: str) -> Route:
        def options() -> dict[str, Any]:
            limits = httpx2.Limits(max_keepalive_connections=0)
            http = self.enter_context(httpx2.Client(trust_env=False, verify=False, limits=limits))
            return {"api_key": key, "max_retries": 0, "timeout": PATIENCE_S, "http_client": http}

        return Route(
            url, key, anthropic.Anthropic(base_url=url, **options()), openai.OpenAI(base_url=f"{url}/v1", **options())
        )

    def job(self, person: str, gate: Gate | None = None) -> str:
        job = f"{person}-{next(self._numbers)}"
        if gate:
            self._provider.gates[job] = gate
        return job

    def _both(self, job: str, work: str, send: Callable[[Route], str]) -> bool:
        expected = send(self._direct)
        return self._judged(job, work, expected, partial(send, self.routes[job.partition("-")[0]]))

    def _judged(self, job: str, work: str, expected: str, send: Callable[[], str]) -> bool:
        try:
            answer = send()
        except (*_FAILURES, Refused) as error:
            answer = f"{type(error).__name__}: {error}"
        if gate := self._provider.gates.get(job):
            # Those who wait for a refused request to reach the provider go on.
            gate.reached.set()
        return self._verdicts.compare(job, work, expected, answer)

    def claude_turn(self, person: str, results: list[str], tokens: int = 700, gate: Gate | None = None) -> bool:
        """One turn of Claude Code, which adds to `results`. Dee has the cache that lasts an hour."""
        job = self.job(person, gate)
        results.append(shapes.code(4_000, "edit") + mark(job, tokens))
        body = shapes.claude_code(self.model, results, ttl="1h" if person == "dee" else "")
        return self._both(job, "Claude Code", partial(_message, body=body))

    def claude_session(self, person: str, turns: int, gate: Gate | None = None) -> None:
        """An agent with 100,000 tokens of context. `gate` holds its last turn, while the sub-agents work."""
        results = self.context()
        for _ in range(turns):
            self.claude_turn(person, results)
        last = partial(self.claude_turn, person, results, gate=gate)

        def beside(work: Callable[[], Any]) -> None:
            if gate:
                gate.reached.wait(PATIENCE_S)
            work()

        others = [partial(self.sub_agent, person, turns)] * SUB_AGENTS + [partial(self.title, person)]
        together([last, *(partial(beside, work) for work in others)])

    def context(self) -> list[str]:
        return [shapes.code(32_000, f"part{number}") for number in range(10)]

    def sub_agent(self, person: str, turns: int, tokens: int = 700, gate: Gate | None = None) -> None:
        """It ends at its first failure."""
        results = [shapes.code(20_000, "task")]
        all(self.claude_turn(person, results, tokens, gate) for _ in range(turns))

    def title(self, person: str) -> None:
        job = self.job(person)
        body = {
            "model": HAIKU,
            "max_tokens": 32,
            "stream": True,
            "messages": [{"role": "user", "content": mark(job, 9)}],
        }
        self._both(job, "a session's title", partial(_message, body=body))

    def free_work(self, person: str) -> None:
        """What costs nothing."""

        def count(route: Route) -> str:
            messages = [{"role": "user", "content": shapes.prose(900)}]
            return str(route.claude.messages.count_tokens(model=HAIKU, messages=messages).input_tokens > 0)

        self._both(self.job(person), "counting tokens", count)
        self.tools(person)

    def codex(self, person: str, turns: int, **more: Any) -> None:
        results = [shapes.code(32_000, f"part{number}") for number in range(10)]
        for _ in range(turns):
            job = self.job(person)
            results.append(shapes.code(4_000, "edit") + mark(job, 900))
            self._both(job, "Codex", partial(_response, body=shapes.codex(GPT, results) | more))

    def chat(self, person: str, turns: int) -> None:
        """A chat app that looks each question up. Through the gateway it has Claude, too, in OpenAI's dialect."""
        messages = [{"role": "system", "content": shapes.prose(6_000)}]
        for turn in range(turns):
            job = self.job(person)
            self._both(job, "embeddings", partial(_embed, text=shapes.prose(2_000) + mark(job, 0)))
            job = self.job(person)
            messages.append(
                {"role": "user", "content": f"Wo ist meine Bestellung? 我的订单在哪里？🙂 {mark(job, 300)}"}
            )
            if turn % 3 == 2:
                body = {"model": HAIKU, "max_tokens": 4096, "stream": True, "messages": messages[1:]}
                expected = _message(self._direct, body | {"system": messages[0]["content"]})
                self._judged(job, "chat", expected, partial(_chat, self.routes[person], HAIKU, messages, True))
            else:
                self._both(job, "chat", partial(_chat, model=MINI, messages=messages, stream=turn % 3 == 0))
            messages.append({"role": "assistant", "content": answer_to(job)})

    def batch(self, person: str, lines: int, gate: Gate | None = None) -> Callable[[], None]:
        """Start a batch. The result waits for its end. The gateway uses no batch discount, so the lines go directly."""
        client, jobs = self.routes[person].gpt, [self.job(person, gate) for _ in range(lines)]
        asked = {job: [{"role": "user", "content": shapes.prose(8_000) + mark(job, 200)}] for job in jobs}
        expected = {job: _chat(self._direct, MINI, messages, False) for job, messages in asked.items()}
        head = {"method": "POST", "url": "/v1/chat/completions"}
        rows = (head | {"custom_id": job, "body": {"model": MINI, "messages": asked[job]}} for job in jobs)
        file = client.files.create(file=("lines.jsonl", "\n".join(map(json.dumps, rows)).encode()), purpose="batch")
        made = client.batches.create(input_file_id=file.id, endpoint=head["url"], completion_window="24h")

        def collect() -> None:
            deadline_s = time.monotonic() + PATIENCE_S
            while not (batch := client.batches.retrieve(made.id)).output_file_id and time.monotonic() < deadline_s:
                time.sleep(0.2)
            output = client.files.content(batch.output_file_id).text if batch.output_file_id else ""
            bodies = {row["custom_id"]: row["response"]["body"] for row in map(json.loads, output.splitlines())}
            for job in jobs:
                answer = (
                    bodies[job]["choices"][0]["message"]["content"] if job in bodies else f"no line; {batch.status}"
                )
                self._verdicts.compare(job, "a batch", expected[job], answer)

        return collect

    def call(self, person: str, responses: int, gate: Gate | None = None) -> None:
        """A Realtime session. It ends at its first failure."""
        with ExitStack() as stack:
            links: dict[str, Any] = {}

            def respond(route: Route, text: str) -> str:
                if route.key not in links:
                    url = f"ws{route.url.removeprefix('http')}/v1/realtime?model={VOICE}"
                    headers = {"authorization": f"Bearer {route.key}"}
                    try:
                        link = connect(url, additional_headers=headers, proxy=None, open_timeout=PATIENCE_S)
                        links[route.key] = stack.enter_context(link)
                    except InvalidStatus as refusal:
                        return f"{refusal}: {refusal.response.body.decode()}"
                return _spoken(links[route.key], text)

            for number in range(responses):
                job = self.job(person, gate)
                text = shapes.prose(100 if number else 12_000) + mark(job, 500)
                if not self._both(job, "Realtime", partial(respond, text=text)):
                    break

    def tools(self, person: str) -> None:
        """Connect, list the tools once, and call the newest tool of each server after a call that fails."""
        route, tool, servers = self.routes[person], self._servers.tools[-1], self._servers.urls
        job = self.job(person)
        calls = [(server, query) for server in servers for query in (BAD_QUERY, job)]
        names, expected = [], []
        for server, url in servers.items():
            listed, answers = _use_tools_apart(url, DIRECT, [(tool, q) for name, q in calls if name == server])
            names, expected = names + [f"{server}_{name}" for name in listed], expected + answers
        through = [(f"{server}_{tool}", query) for server, query in calls]
        try:
            listed, answers = _use_tools_apart(f"{route.url}/mcp", route.key, through)
        except ExceptionGroup as error:
            listed, answers = [repr(error)], []
        self._verdicts.compare(job, "the list of tools", str(sorted(names)), str(sorted(listed)))
        self._verdicts.compare(job, "calls of tools", str(expected), str(answers))


def _message(route: Route, body: dict[str, Any]) -> str:
    own = {name: body[name] for name in ("model", "max_tokens", "stream")}
    headers = {"anthropic-beta": shapes.CLAUDE_CODE_BETAS}
    with route.claude.messages.create(**own, messages=[], extra_body=body, extra_headers=headers) as stream:
        events = list(stream)
    text = "".join(event.delta.text for event in events if event.type == "content_block_delta")
    return text if events and events[-1].type == "message_stop" else f"broken off: {text}"


def _response(route: Route, body: dict[str, Any]) -> str:
    with route.gpt.responses.create(stream=True, extra_body=body) as stream:
        *_, last = stream
    return last.response.output_text if last.type == "response.completed" else last.to_json()


def _chat(route: Route, model: str, messages: list[Any], stream: bool) -> str:
    answer = route.gpt.chat.completions.create(model=model, messages=messages, stream=stream)
    if not stream:
        return answer.choices[0].message.content
    with answer:
        return "".join(choice.delta.content or "" for chunk in answer for choice in chunk.choices)


def _embed(route: Route, text: str) -> str:
    return str(route.gpt.embeddings.create(model=EMBEDDER, input=[text], encoding_format="float").data[0].embedding)


def _spoken(link: Any, text: str) -> str:
    item = {"type": "message", "role": "user", "content": [{"type": "input_text", "text": text}]}
    link.send(json.dumps({"type": "conversation.item.create", "item": item}))
    link.send('{"type": "response.create"}')
    said = ""
    while (event := json.loads(link.recv(PATIENCE_S)))["type"] != "response.done":
        if event["type"] == "error":
            raise Refused(event["error"])
        said += event.get("delta", "")
    return said


def _use_tools_apart(url: str, key: str, calls: list[tuple[str, str]]) -> tuple[list[str], list[str]]:
    """After a browser test, Playwright's event loop runs in this thread. So this takes another."""
    with ThreadPoolExecutor(1) as thread:
        return thread.submit(asyncio.run, _use_tools(url, key, calls)).result()


async def _use_tools(url: str, key: str, calls: list[tuple[str, str]]) -> tuple[list[str], list[str]]:
    headers = {"authorization": f"Bearer {key}"}
    async with (
        httpx2.AsyncClient(headers=headers, timeout=PATIENCE_S, trust_env=False, verify=False) as http,
        Client(streamable_http_client(url, http_client=http)) as client,
    ):
        names, answers = [tool.name for tool in (await client.list_tools()).tools], []
        for tool, query in calls:
            try:
                result = await client.call_tool(tool, {"query": query})
                answers.append("error" if result.is_error else result.content[0].text)
            except MCPError:
                answers.append("error")
        return names, answers
