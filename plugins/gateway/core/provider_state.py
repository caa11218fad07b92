"""Finds the ids of state that providers store, in requests and in answers.

A place is a path of member names, in which `*` stands for every element of a list.
"""

from collections.abc import Iterator, Mapping
from functools import cache
from itertools import filterfalse
from typing import Any, Final

from plugins.gateway.core.windows import contains

Places = Mapping[str, tuple[str, ...]]
"""Places by API."""

STATE_MEMBERS: Final = ("conversation", "thread", "container")
"""Members of a request that name state at a provider."""
CONTINUED: Final[Places] = {
    "responses": ("previous_response_id",),
    "messages": ("thread.previous_message_id", "resumption.token"),
    "chat": ("messages.*.audio.id",),
    "images": ("previous_request_id",),
}
"""Earlier answers. A key must have received them."""
CLAIMED: Final[Places] = {
    "responses": (
        *("conversation", "conversation.id", "tools.*.container", "tools.*.environment.container_id"),
        *("input.*.tools.*.container", "input.*.tools.*.environment.container_id"),
    ),
    "messages": ("container", "container.id"),
}
"""Things that may have been created at the provider directly. They belong to the first key that uses them
and was granted them."""
MENTIONED: Final[Places] = {
    "responses": (
        *("input.*.container_id", "input.*.environment.container_id", "prompt_cache_options.comparison_response_id"),
        *("input.*.content.*.file_id", "input.*.output.*.file_id", "input.*.output.file_id"),
        *("tools.*.container.file_ids.*", "tools.*.environment.file_ids.*", "tools.*.input_image_mask.file_id"),
        "input.*.tools.*.container",
    ),
    "messages": (
        *("messages.*.content.*.file_id", "messages.*.content.*.source.file_id"),
        "messages.*.content.*.content.*.source.file_id",
    ),
    "chat": ("messages.*.audio.id", "messages.*.content.*.file.file_id"),
}
"""Things that no other key may name if an answer to one key created them. `files_in` finds further files."""
HINTS: Final[Places] = {
    "messages": ("diagnostics.previous_message_id", "fallback_credit_token", "fallback_credit_token.token"),
}
"""Like `MENTIONED`, but any account can serve the request. They concern only the prompt cache."""
CONVERSATIONS: Final[Places] = {"responses": ("conversation", "conversation.id")}
MADE: Final[Places] = {
    "responses": ("id", "output.*.id", "output.*.container_id", "output.*.environment.container_id"),
    "messages": (
        *("id", "container.id", "content.*.content.content.*.file_id"),
        *("message.id", "message.container.id", "delta.container.id", "content_block.content.content.*.file_id"),
        *("stop_details.resumption.token", "stop_details.fallback_credit_token"),
        *("delta.stop_details.resumption.token", "delta.stop_details.fallback_credit_token"),
    ),
    "chat": ("choices.*.message.audio.id", "choices.*.delta.audio.id"),
}
"""What an answer, or one event of it, has created."""
_STATE_OF_MESSAGES: Final = frozenset({"thread", "container", "resumption", "diagnostics", "fallback_credit_token"})
_TOOLS_WITH_CONTAINERS: Final = ("code_execution", "web_")
"""The newer tools for the web filter their results in a container."""
_NOT_READ: Final = frozenset(
    {
        # The client's own data.
        *("metadata", "client_metadata", "parameters", "input_schema", "output_schema", "schema", "input_examples"),
        *("arguments", "data"),
        # The records of earlier answers.
        *("annotations", "citations", "results"),
    }
)
"""A `file_id` below these members makes no provider read a file."""


def api_of(endpoint: str) -> str:
    """The API of an endpoint: `responses` for `responses/compact`."""
    return endpoint.partition("/")[0]


def touches_state(endpoint: str, body: Mapping[str, Any]) -> bool:
    """Whether a request can use or create state at a provider, apart from files."""
    if endpoint == "chat":
        for each in body["messages"]:
            if type(each) is dict and "audio" in each:
                return True
        return "audio" in body
    api = api_of(endpoint)
    if api != "messages":
        return api == "responses" or endpoint == "images/edits"
    if not _STATE_OF_MESSAGES.isdisjoint(body):
        return True
    kinds = texts_at(body, "tools.*.type") if "tools" in body else ()
    return any(kind.startswith(_TOOLS_WITH_CONTAINERS) for kind in kinds)


def may_name_file(written: bytes) -> bool:
    """Whether a request in normal form may have a `file_id` or `file_ids`."""
    return contains(written, b'"file_id')


def files_in(body: Mapping[str, Any], *, only_read: bool = False) -> dict[str, str]:
    """Every file id in a request, each with the name of the top-level member that holds it.

    Providers add places for files, so the whole body is searched, except for the arguments of tool calls.
    `only_read` leaves out the ids that are only cited, or are the client's own data.
    """
    found: dict[str, str] = {}
    for member, value in body.items():
        left: list[Any] = [{member: value}]
        while left:
            holder = left.pop()
            if type(holder) is list:
                left += filterfalse(_is_written_file, holder) if only_read and member == "messages" else holder
            elif type(holder) is dict:
                is_call = holder.get("type") in ("tool_use", "server_tool_use", "mcp_tool_use")
                inner = holder | {"input": None} if is_call else holder
                left += _read_values(inner) if only_read else inner.values()
                if "file_id" in holder or "file_ids" in holder:
                    ids = (*_texts_at(holder, ["file_id"]), *_texts_at(holder, ["file_ids", "*"]))
                    found |= dict.fromkeys(ids, member)
    return found


def _is_written_file(block: Any) -> bool:
    """Whether a block only reports a file that a tool of the provider has written."""
    return type(block) is dict and block.get("type") in ("code_execution_output", "bash_code_execution_output")


def _read_values(holder: dict[str, Any]) -> list[Any]:
    values = [value for name, value in holder.items() if name not in _NOT_READ]
    if isinstance(variables := holder.get("variables"), dict):
        # A prompt's variables may have any name.
        values += variables.values()
    return values


def texts_at(document: Any, place: str) -> Iterator[str]:
    """The texts at one place."""
    return _texts_at(document, place.split("."))


def ids_at(places: Places, endpoint: str, document: Any) -> dict[str, str]:
    """The texts at these places, each with the name of the top-level member that holds it."""
    if not isinstance(document, dict):
        return {}
    paths = [path for path in _paths_of(places.get(api_of(endpoint), ())) if path[0] in document]
    return {found: path[0] for path in paths for found in _texts_at(document, path)}


def made_in(endpoint: str, document: Any) -> list[str]:
    """The ids that an answer, or one event of it, has created."""
    cited = _values_at(document, ["output", "*", "content", "*", "annotations", "*"])
    # Other citations name the operator's files.
    written = [each for each in cited if isinstance(each, dict) and each.get("type") == "container_file_citation"]
    return [*ids_at(MADE, endpoint, document), *_texts_at(written, ["*", "file_id"])]


@cache
def _paths_of(places: tuple[str, ...]) -> list[list[str]]:
    return [place.split(".") for place in places]


def _texts_at(document: Any, path: list[str]) -> Iterator[str]:
    return (value for value in _values_at(document, path) if isinstance(value, str) and value)


def _values_at(document: Any, path: list[str]) -> list[Any]:
    values = [document]
    for name in path:
        if not values:
            break
        if name == "*":
            values = [each for value in values if isinstance(value, list) for each in value]
        else:
            values = [value[name] for value in values if isinstance(value, dict) and name in value]
    return values
