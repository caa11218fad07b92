"""Translates the options of the web search tool between the APIs."""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.translation.conversation import Api, Conversation, unsupported

_SUPPORTED: Final[Mapping[Api, tuple[str, ...]]] = {
    "chat": ("user_location", "search_context_size"),
    "responses": ("user_location", "search_context_size", "allowed_domains"),
    "messages": ("user_location", "max_uses", "allowed_domains", "blocked_domains"),
    "gemini": (),
}
_RESTRICTIONS: Final = ("allowed_domains", "blocked_domains")
_NOT_OPTIONS: Final = ("type", "name", "filters", "cache_control")


def search_options(conversation: Conversation, api: Api) -> dict[str, Any]:
    """The options in the format of `api`. Hints that it lacks are added to `conversation.left_out`.

    Raises:
        ApiError: 400, the client restricts the domains and this API cannot.
    """
    given = next(tool.options for tool in conversation.tools if tool.kind == "web_search")
    options: dict[str, Any] = {}
    for name, value in {**given, **(given.get("filters") or {})}.items():
        if name in _NOT_OPTIONS or value in (None, []):
            continue
        if name in _SUPPORTED[api]:
            options[name] = value
        elif name in _RESTRICTIONS:
            raise unsupported(f"tools.web_search.{name}", api)
        else:
            conversation.left_out.append(f"tools.web_search.{name}")
    if location := options.get("user_location"):
        place = {name: value for name, value in location.get("approximate", location).items() if name != "type"}
        options["user_location"] = {"type": "approximate", **({"approximate": place} if api == "chat" else place)}
    if api == "responses" and "allowed_domains" in options:
        options["filters"] = {"allowed_domains": options.pop("allowed_domains")}
    return options
