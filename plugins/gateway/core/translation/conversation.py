"""A request in the form that all translations share: turns of parts, tools, and settings by their names.

Settings are called as Chat Completions calls them. What a reader finds under another name is entered in `names`, so
that an error can say what the client said.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import Any, Final, Literal

from pydantic_core import from_json

from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.providers import descriptions
from plugins.gateway.core.translation import own_parts

Api = Literal["chat", "responses", "messages", "gemini", "converse"]
"""The APIs that a request can be written for; clients speak the first three."""
API_NAMES: Final[Mapping[Api, str]] = {
    "chat": "Chat Completions",
    "responses": "Responses",
    "messages": "Anthropic",
    "gemini": "Gemini",
    "converse": "Bedrock",
}
Role = Literal["system", "user", "assistant"]


@dataclass(slots=True)
class Text:
    """Words. `cache`: the prompt up to here is to be remembered, for as long as its `ttl` says."""

    text: str
    cache: Mapping[str, Any] | None = None
    is_refusal: bool = False


@dataclass(slots=True)
class Media:
    """An image, a file or a recording: as base64 text in `data`, at a URL, or uploaded before."""

    kind: Literal["image", "file", "audio"]
    media_type: str = ""
    data: str = ""
    url: str = ""
    file_id: str = ""
    name: str = ""
    detail: str = ""
    is_cited: bool = False
    cache: Mapping[str, Any] | None = None


@dataclass(slots=True)
class Thought:
    """A model's reasoning. Only models from its `maker` can read the signature, which may represent hidden text."""

    text: str = ""
    signature: str = ""
    maker: str = ""
    is_redacted: bool = False
    own: dict[str, Any] | None = None
    """The provider's own part that the signature holds; see `own_parts`."""
    is_optional: bool = False
    """It signs a plain answer, and the provider also accepts the next turn without it."""


def own_thought(maker: str, document: dict[str, Any], *, is_optional: bool = False) -> Thought:
    """The thought that carries a provider's own part to the next turn."""
    signature = own_parts.pack(own_parts.OwnPart(maker, document))
    return Thought("", signature, maker, is_redacted=True, own=document, is_optional=is_optional)


@dataclass(slots=True)
class Call:
    """A call of a tool. `arguments` is JSON, or free text when the tool is `custom`."""

    id: str
    name: str
    arguments: str
    is_custom: bool = False
    cache: Mapping[str, Any] | None = None


@dataclass(slots=True)
class Result:
    """The result of a tool call."""

    call_id: str
    parts: list[Text | Media]
    is_error: bool = False
    cache: Mapping[str, Any] | None = None


Part = Text | Media | Thought | Call | Result


@dataclass(slots=True)
class Turn:
    """One side's turn in a conversation."""

    role: Role
    parts: list[Part]
    name: str = ""


@dataclass(slots=True)
class Tool:
    """A function that the model may call, or (`kind`) a tool that the provider runs itself, with its `options`."""

    name: str
    description: str = ""
    schema: Mapping[str, Any] | None = None
    is_strict: bool | None = None
    kind: Literal["function", "custom", "web_search"] = "function"
    options: Mapping[str, Any] = field(default_factory=dict)
    cache: Mapping[str, Any] | None = None


@dataclass(slots=True)
class ToolChoice:
    """`mode`: whether a tool may, must or must not be called; `names`: those that may, none is all."""

    mode: Literal["auto", "required", "none"] = "auto"
    names: tuple[str, ...] = ()


@dataclass(slots=True)
class Format:
    """The form of the answer: any JSON object, or one that follows `schema`."""

    schema: Mapping[str, Any] | None = None
    name: str = ""
    description: str = ""
    is_strict: bool | None = None


@dataclass(slots=True)
class Reasoning:
    """A reasoning effort from "none" to "max", or a token budget. `is_shown` requests a summary."""

    effort: str = ""
    budget: int | None = None
    is_shown: bool | None = None


@dataclass(slots=True)
class Conversation:
    """A request. `names` holds the client's names for settings, where they differ from ours."""

    turns: list[Turn]
    tools: list[Tool] = field(default_factory=list)
    tool_choice: ToolChoice | None = None
    is_parallel: bool | None = None
    format: Format | None = None
    reasoning: Reasoning | None = None
    settings: dict[str, Any] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)
    left_out: list[str] = field(default_factory=list)
    """Hints that the upstream has no place for, by the client's names."""
    aliases: dict[str, str] = field(default_factory=dict)
    """The client's names of renamed tools. The tool that stands for the answer has an empty name."""
    has_schemas_of_claude: bool = False

    def name_of(self, setting: str) -> str:
        """The client's name for a setting."""
        return self.names.get(setting, setting)

    def keep_allowed_tools(self) -> None:
        """Replace a list of allowed functions by a shorter list of tools, for an API without such lists."""
        choice = self.tool_choice
        if choice is not None and choice.names and (len(choice.names) > 1 or choice.mode != "required"):
            self.keep_tools([tool for tool in self.tools if tool.name in choice.names or tool.kind == "web_search"])
            choice.names = ()

    def choose(self, choice: ToolChoice) -> None:
        """Set a choice whose names also decide on the web search. Most APIs can name only functions."""
        self.tool_choice = choice
        has_search = any(tool.kind == "web_search" for tool in self.tools)
        if has_search and choice.names and (choice.mode == "auto" or choice.names[1:] or "web_search" in choice.names):
            self.keep_tools([tool for tool in self.tools if tool.name in choice.names])
            choice.names = ()

    def keep_tools(self, tools: list[Tool]) -> None:
        """Remove all other tools, and record that."""
        if len(tools) < len(self.tools):
            self.left_out.append("tools")
        self.tools = tools

    def leave_out_cache(self) -> None:
        """Remove the client's prompt cache markers, and record that."""
        parts = [part for turn in self.turns for part in turn.parts if not isinstance(part, Thought)]
        parts += [inner for part in parts if isinstance(part, Result) for inner in part.parts]
        for holder in [each for each in (*parts, *self.tools) if each.cache is not None]:
            holder.cache = None
            self.left_out.append(self.name_of("cache_control"))

    def leave_out_search(self, api: "Api") -> None:
        """Note that the model cannot search the web there. Raises `ApiError` 400 when the client insists on it."""
        choice = self.tool_choice
        if choice is not None and choice.mode == "required" and len(self.tools) == 1:
            raise unsupported("tools", api)
        self.left_out.append("tools.web_search")


def allowed_tools(mode: Any, names: tuple[str, ...]) -> ToolChoice:
    """The choice that OpenAI calls `allowed_tools`. An empty list allows none."""
    return ToolChoice("required" if mode == "required" else "auto", names) if names else ToolChoice("none")


def unsupported(param: str, api: Api) -> ApiError:
    """The error for a parameter that has no equivalent."""
    message = f"{param} has no equivalent in the API of {API_NAMES[api]}"
    return ApiError(400, "unsupported_parameter", message, param=param)


def unsupported_part(what: str, api: Api, param: str = "messages") -> ApiError:
    """The error for a part of a message that has no equivalent."""
    return ApiError(400, "unsupported_content", f"{what} cannot be sent to {API_NAMES[api]}", param=param)


def text_in(parts: list[Text | Media] | list[Part]) -> str:
    """The words of parts."""
    return "".join(part.text for part in parts if isinstance(part, Text))


def split_data_url(url: str) -> tuple[str, str]:
    """Media type and base64 text of a `data:` URL; ("", "") for any other URL."""
    if not url.startswith("data:"):
        return "", ""
    kind, _, data = url[5:].partition(",")
    return kind.partition(";")[0] or "application/octet-stream", data


def media_at(kind: Literal["image", "file"], url: str, **more: Any) -> Media:
    """The media that a URL refers to or embeds."""
    media_type, data = split_data_url(url)
    if kind == "file" and url and ":" not in url:
        # OpenAI's `file_data` may be bare base64.
        media_type, data = "application/pdf", url
    return Media(kind, media_type, data, "" if media_type else url, **more)


def url_of(media: Media) -> str:
    """The media's URL, or a `data:` URL for inline content."""
    return media.url or f"data:{media.media_type};base64,{media.data}"


def arguments_of(call: Call) -> dict[str, Any]:
    """The arguments of a call as an object. Raises `ApiError` 400 when they are none."""
    if call.is_custom:
        return {CUSTOM_INPUT: call.arguments}
    try:
        arguments = from_json(call.arguments or "{}")
    except ValueError:
        arguments = None
    if not isinstance(arguments, dict):
        raise ApiError(
            400, "unsupported_content", "the arguments of a tool call are not a JSON object", param="messages"
        )
    return arguments


CUSTOM_INPUT: Final = "input"
"""A tool that takes free text is, where all tools take JSON, one with this member."""


def schema_of(tool: Tool) -> Mapping[str, Any]:
    """The schema of a tool's arguments, also where it takes free text."""
    if tool.kind == "custom":
        text = {"type": "string", "description": str(tool.options.get("definition") or "")}
        return {"type": "object", "properties": {CUSTOM_INPUT: text}, "required": [CUSTOM_INPUT]}
    return tool.schema or {"type": "object", "properties": {}}


def pack_signature(thought: Thought) -> str:
    """A signature for clients of another API than its maker's, which give it back as they got it."""
    if thought.own is not None:
        return thought.signature
    return (
        f"{thought.maker}{'-redacted' if thought.is_redacted else ''}:{thought.signature}" if thought.signature else ""
    )


def is_bare_signature(text: str) -> bool:
    """Whether `unpack_signature` would give this text to the vendor of the client's API, as it is."""
    return bool(text) and ":" not in text and not _false_signatures().match(text)


def unpack_signature(text: str, thought: str, maker: str) -> Thought:
    """The inverse of `pack_signature`. Other text is a signature from `maker`, the client API's vendor."""
    if text.startswith(own_parts.MARK):
        part = own_parts.unpack(text)
        return Thought("", text, part.maker, is_redacted=True, own=part.document)
    tag, colon, signature = text.partition(":")
    found = tag.removesuffix("-redacted")
    if colon and found in MAKERS:
        return Thought(thought, signature, found, is_redacted=tag != found)
    return Thought(thought, "" if _false_signatures().match(text) else text, maker)


@cache
def _false_signatures() -> re.Pattern[str]:
    return re.compile("|".join(each.false_signature for each in descriptions().values() if each.false_signature))


MAKERS: Final = frozenset(("anthropic", "google", "openai", "amazon"))
