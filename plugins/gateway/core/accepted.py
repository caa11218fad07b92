"""The table of what providers and models accept, and the function that adapts requests to it.

A parameter is renamed where the provider uses another name. It is dropped where it is only a hint or has one
possible value. A parameter that would change the answer is sent, so that the provider refuses it and the next target
is tried. Unknown models get the request unchanged.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final, Literal

import orjson

from plugins.gateway.core.needs import Need

OpenAiApi = Literal["chat", "responses"]
BOTH: Final[tuple[OpenAiApi, ...]] = ("chat", "responses")


@dataclass(frozen=True)
class Accepted:
    """The request adjustments that one model needs.

    `dropped` are parameters that it refuses, `dropped_thinking` those that it refuses while `reasoning_effort` has it
    think. Of a pair in `one_of` it takes the first alone. `dropped_of_messages` are members of messages. `thinks`: it
    may be silent for minutes before its first token. `batch_max` is how many texts it embeds in one request. `apis` are
    those of OpenAI's that it has; what it lacks is translated into the first. `limited` are the highest values of
    numbers. `lacks` is what it cannot do: others are asked first.
    """

    renamed: Mapping[str, str] = field(default_factory=dict)
    dropped: tuple[str, ...] = ()
    dropped_thinking: tuple[str, ...] = ()
    one_of: tuple[str, str] | None = None
    dropped_of_messages: tuple[str, ...] = ()
    thinks: bool = False
    batch_max: int | None = None
    apis: tuple[OpenAiApi, ...] = BOTH
    limited: Mapping[str, float] = field(default_factory=dict)
    lacks: frozenset[Need] = frozenset()

    @cached_property
    def names(self) -> tuple[bytes, ...]:
        """The JSON-encoded member names to look for. A request with none of them needs no adjustment."""
        given = (
            *self.limited,
            *self.renamed,
            *self.dropped,
            *self.dropped_thinking,
            *(self.one_of or ()),
            *self.dropped_of_messages,
        )
        return tuple(b'"%b"' % name.encode() for name in given)


_SAMPLING: Final = ("temperature", "top_p", "presence_penalty", "frequency_penalty")
_MAX_TOKENS: Final = {"max_tokens": "max_completion_tokens"}
_OLD_MAX_TOKENS: Final = {"max_completion_tokens": "max_tokens"}
_HINTS: Final = ("stream_options", "store", "user", "safety_identifier", "service_tier", "verbosity")
_OF_ANSWERS: Final = ("refusal", "annotations", "audio", "function_call", "reasoning_content", "reasoning")
"""Members of an answer's message that clients send back with the conversation."""
_THINKING: Final[tuple[OpenAiApi, ...]] = ("responses", "chat")
_TABLE: Final[tuple[tuple[str, str, Accepted], ...]] = (
    # OpenAI, "Reasoning models": from 5.1 on sampling can be set while they do not think, which is their default.
    # Some are offered by Responses alone. The others, too, can only go on there from what they have thought before.
    (
        "openai",
        r"(o\d.*-(pro|deep-research)|gpt-[\d.]+-(pro|codex)|codex-|computer-use)",
        Accepted(_MAX_TOKENS, _SAMPLING, thinks=True, apis=("responses",)),
    ),
    ("openai", r"(o\d|gpt-5(?![.\d]))(?!.*chat)", Accepted(_MAX_TOKENS, _SAMPLING, thinks=True, apis=_THINKING)),
    (
        "openai",
        r"(gpt-([5-9]|\d\d))(?!.*chat)",
        Accepted(_MAX_TOKENS, dropped_thinking=_SAMPLING, thinks=True, apis=_THINKING),
    ),
    ("azure", r"(o\d|gpt-5(?![.\d]))(?!.*chat)", Accepted(_MAX_TOKENS, _SAMPLING, thinks=True)),
    ("azure", r"(gpt-([5-9]|\d\d))(?!.*chat)", Accepted(_MAX_TOKENS, dropped_thinking=_SAMPLING, thinks=True)),
    ("openai|azure", r"(chat)?gpt-[34]", Accepted(dropped=("reasoning_effort", "reasoning"))),
    # Anthropic, "Migration guide": no sampling parameters from Opus 4.7 on, and one of them from 4.5 on.
    (
        "anthropic|bedrock",
        r"(.*\.)?claude-(fable|mythos|(opus|sonnet|haiku)-(4-[7-9]|[5-9]|\d\d)(?!\d))",
        Accepted(dropped=("temperature", "top_p", "top_k", "topP"), thinks=True),
    ),
    ("anthropic", r"claude-(opus|sonnet|haiku)-4-[156](?!\d)", Accepted(one_of=("temperature", "top_p"), thinks=True)),
    # Mistral's API refuses every member that it does not know (422), and a temperature above 1.5.
    (
        "mistral",
        "",
        Accepted(
            _OLD_MAX_TOKENS | {"seed": "random_seed"},
            _HINTS,
            dropped_of_messages=_OF_ANSWERS,
            thinks=True,
            apis=("chat",),
            limited={"temperature": 1.5},
        ),
    ),
    # DeepSeek, "Create chat completion": text in and out, and JSON without a schema.
    (
        "deepseek",
        "",
        Accepted(
            _OLD_MAX_TOKENS,
            thinks=True,
            apis=("chat",),
            lacks=frozenset(("images", "audio", "files", "structured_output")),
        ),
    ),
    ("together", "", Accepted(apis=("chat",))),
    # xAI, "Reasoning": these are errors there.
    ("xai", r"grok-(3-mini|[4-9])", Accepted(dropped=("presence_penalty", "frequency_penalty"), thinks=True)),
    ("gemini", r"gemini-(2\.5|[3-9])", Accepted(thinks=True)),
    # Gemini, "batchEmbedContents"; Bedrock, Titan's and Cohere's embeddings; OpenAI, "Create embeddings".
    ("gemini", "", Accepted(batch_max=100)),
    ("bedrock", r"(.*\.)?titan-embed", Accepted(batch_max=1)),
    ("bedrock", r"(.*\.)?embed", Accepted(batch_max=96)),
    ("openai|azure", r"text-embedding-", Accepted(batch_max=2048)),
    ("openrouter", "", Accepted(thinks=True)),
)
_ROWS: Final = tuple((re.compile(provider), re.compile(model), row) for provider, model, row in _TABLE)


def accepted_by(provider: str, model: str) -> Accepted | None:
    """The row for a model, looked up by its provider's known name. None if there is no row."""
    for providers, models, row in _ROWS:
        if providers.fullmatch(provider) and models.match(model):
            return row
    return None


def fitted(content: bytes, accepted: Accepted) -> bytes:
    """A request as the model takes it: the same bytes when there is nothing to do."""
    if not any(name in content for name in accepted.names):
        return content
    body: dict[str, Any] = orjson.loads(content)
    is_changed = False
    for ours, theirs in accepted.renamed.items():
        if ours in body:
            value = body.pop(ours)
            body.setdefault(theirs, value)
            is_changed = True
    for name, most in accepted.limited.items():
        if isinstance(body.get(name), int | float) and body[name] > most:
            body[name] = most
            is_changed = True
    dropped = accepted.dropped
    if _effort_of(body) not in (None, "none"):
        dropped += accepted.dropped_thinking
    if accepted.one_of is not None and accepted.one_of[0] in body:
        dropped += accepted.one_of[1:]
    # Converse has the sampling in a table of its own.
    for holder in (body, body.get("inferenceConfig")):
        is_changed |= _drop(holder, dropped)
    if accepted.dropped_of_messages:
        for message in body.get("messages") or ():
            is_changed |= _drop(message, accepted.dropped_of_messages)
    return orjson.dumps(body) if is_changed else content


def _drop(holder: Any, names: tuple[str, ...]) -> bool:
    found = [name for name in names if name in holder] if isinstance(holder, dict) else []
    for name in found:
        del holder[name]
    return bool(found)


def _effort_of(body: Mapping[str, Any]) -> Any:
    reasoning = body.get("reasoning")
    return body.get("reasoning_effort") or (reasoning.get("effort") if isinstance(reasoning, dict) else None)
