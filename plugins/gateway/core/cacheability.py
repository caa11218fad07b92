"""Finds the requests whose input or effects the cache cannot see. Equal bytes do not make two of these the same."""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.estimate import Media, has_unseen_input, is_elsewhere
from plugins.gateway.core.usage import nested

_MEMBERS: Final = frozenset(
    {
        # The provider searches, or reads what it stores.
        *("search_parameters", "search_settings", "enable_search", "compound_custom", "data_sources"),
        *("cached_content", "extra_body"),
        # The answer has a token that expires, or describes the provider's prompt cache.
        *("resumption", "fallback_credit_token", "diagnostics"),
    }
)
_LISTS_OF_DOCUMENTS: Final = {"embeddings": "input", "rerank": "documents"}


def has_unseen_part(endpoint: str, body: Mapping[str, Any], media: Media) -> bool:
    """Whether the provider reads more than the request holds, or does more than answer it."""
    if has_unseen_input(body, media) or any(map(is_elsewhere, media)):
        return True
    if not _MEMBERS.isdisjoint(body) and any(body.get(name) is not None for name in _MEMBERS):
        return True
    if endpoint in _LISTS_OF_DOCUMENTS:
        return _has_address(body.get(_LISTS_OF_DOCUMENTS[endpoint])) or _has_address([body.get("query")])
    # The gateway stores a cached response again, but only the provider stores a chat completion.
    is_stored = endpoint == "chat" and body.get("store") is True
    return is_stored or nested(body, "prompt_cache_options", "prewarm") is True


def _has_address(documents: Any) -> bool:
    """Multimodal models take documents such as `{"image": URL}`."""
    if type(documents) is not list:
        return False
    values = (value for each in documents if type(each) is dict for name, value in each.items() if name != "text")
    return any(isinstance(value, str) and value.startswith(("http://", "https://")) for value in values)
