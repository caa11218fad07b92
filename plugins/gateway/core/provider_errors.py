"""Classifies provider errors when the status alone is not enough.

The `wordings` of the providers' descriptions say what an error means. An error without such words goes to the next
target too. The meaning decides the rest: whether the target is asked again, whether the error counts for its breaker,
and which error the client gets.
"""

import re
from collections.abc import Mapping
from functools import cache
from typing import Final, Literal

from plugins.gateway.core.providers import descriptions

Meaning = Literal[
    "too_large", "quota", "auth", "context_length", "not_found", "unsupported", "refused", "generation", "invalid"
]

_ORDER: Final[tuple[Meaning, ...]] = (
    # The request is larger than the account's whole limit.
    "too_large",
    "quota",
    "auth",
    # The provider has checked the model's output, and rejected it.
    "generation",
    # It refuses this prompt, this answer or this file.
    "refused",
    "context_length",
    "not_found",
    "unsupported",
    # No model answers such a request.
    "invalid",
)
"""If an error has the words of several meanings, the first one counts."""
_BY_STATUS: Final[dict[int, Meaning]] = {
    401: "auth",
    402: "quota",
    403: "auth",
    404: "not_found",
    410: "not_found",
    413: "context_length",
    422: "unsupported",
}
_RETRY_DELAY: Final = re.compile(rb'"retryDelay"\s*:\s*"(\d{1,6}(?:\.\d{1,9})?)s"')


@cache
def _words() -> Mapping[Meaning, re.Pattern[str]]:
    """For each meaning, the `wordings` of all providers."""
    wordings = [wording for each in descriptions().values() for wording in each.wordings]
    patterns = {}
    for meaning in _ORDER:
        words = "|".join(wording.words for wording in wordings if wording.meaning == meaning)
        patterns[meaning] = re.compile(words, re.IGNORECASE)
    return patterns


def meaning_of(status: int, *said: str | None) -> Meaning | None:
    """Classify an error by code, type and message, in this order. None means that nothing more is known."""
    if status == 429 and not _words()["too_large"].search(said[-1] or ""):
        # One provider's words for a limit per minute are another's for an empty account. Only codes tell them apart.
        said = said[:-1]
    text = " ".join(filter(None, said))
    found = next((meaning for meaning, words in _words().items() if words.search(text)), None)
    if status in (401, 403) and found not in ("quota", "refused", "context_length"):
        return "auth"
    return found or _BY_STATUS.get(status)


def is_transient(status: int) -> bool:
    """Whether a provider has this status of its own for a request that may succeed later."""
    return any(status in each.transient_statuses for each in descriptions().values())


def lacks_capacity(status: int, message: str) -> bool:
    """Whether an error says that only what this request chose, such as a service tier, has no capacity."""
    for each in descriptions().values():
        has_words = bool(each.capacity_words) and each.capacity_words in message
        if status in each.capacity_statuses or (status == 503 and has_words):
            return True
    return False


def without_list(content: bytes) -> bytes:
    """The body of an error. Google's streaming methods put it into a list of one."""
    bare = content.strip()
    return bare[1:-1] if bare.startswith(b"[") and bare.endswith(b"]") else content


def retry_delay_s(content: bytes) -> float | None:
    """When to come back by the body of an error, where Google says it (google.rpc.RetryInfo)."""
    found = _RETRY_DELAY.search(content)
    return float(found[1]) if found else None
