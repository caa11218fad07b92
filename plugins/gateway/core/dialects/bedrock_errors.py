"""Interprets Amazon Bedrock's errors, given as a response status or as a mid-stream event.

The name of an error (`ThrottlingException`) says more than its status: a model that failed is 424, which would read as
the client's fault, and a quota that is used up is 400.
"""

from collections.abc import Mapping
from typing import Any, Final

from plugins.gateway.core.reading import UpstreamError, object_in, parse_object

EXCEPTION: Final = "exception:"
"""Begins the names of events by which Bedrock says that it failed."""
_KINDS: Final[Mapping[str, tuple[int, str | None]]] = {
    "validation": (400, None),
    "serialization": (400, None),
    "accessdenied": (403, None),
    # What is wrong with a signature is told with parts of the request, which are nobody's but the gateway's.
    "incompletesignature": (403, None),
    "invalidsignature": (403, None),
    "unrecognizedclient": (403, None),
    "missingauthenticationtoken": (403, None),
    "expiredtoken": (403, None),
    "resourcenotfound": (404, "model_not_found"),
    "modeltimeout": (408, None),
    "throttling": (429, "rate_limit_exceeded"),
    "toomanyrequests": (429, "rate_limit_exceeded"),
    "servicequotaexceeded": (429, "insufficient_quota"),
    "internalserver": (500, None),
    "modelerror": (502, "model_error"),
    "modelstreamerror": (502, "model_error"),
    "serviceunavailable": (503, None),
    "modelnotready": (503, None),
}
"""By the name without "Exception", in small letters: events begin it with one, answers with a capital."""


def error_of_answer(status: int, kind: bytes, content: bytes) -> UpstreamError:
    """The error of an answer other than 2xx; `kind` is its header x-amzn-errortype, b"" without one."""
    document = object_in(content)
    name = kind.decode("latin-1") or str(document.get("__type") or "")
    message = _message_of(document)
    # As headers it may be followed by a URL, in bodies preceded by a namespace.
    return _said(name.partition(":")[0].rpartition("#")[2], message, status)


def raise_if_exception(name: str, data: bytes) -> None:
    """Raise `UpstreamError` when an event is an exception."""
    if name.startswith(EXCEPTION):
        raise _said(name.removeprefix(EXCEPTION), _message_of(parse_object(data)), 502)


def _message_of(document: Mapping[str, Any]) -> str:
    """A ModelStreamErrorException has the model's own words in a member of their own."""
    message = str(document.get("message") or document.get("Message") or "")
    original = str(document.get("originalMessage") or "")
    return message if original in message else f"{message} {original}".strip()


def _said(name: str, message: str, status: int) -> UpstreamError:
    status, code = _KINDS.get(name.lower().removesuffix("exception"), (status, None))
    return UpstreamError(message[:2000] or f"Bedrock failed: {name[:100] or status}", code=code, status=status)
