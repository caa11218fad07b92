"""The customer and the tags that a request names. Both are users' text, so none is refused."""

import hashlib
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

import orjson

NAME_CHARS_MAX: Final = 128
"""A longer name keeps its beginning, and ends with a hash of the whole."""
TAGS_MAX: Final = 32
"""Beyond this number, the remaining tags are joined into the last one."""
CUSTOMER_HEADERS: Final = (
    b"x-quartet-customer",
    b"x-litellm-customer-id",
    b"x-litellm-end-user-id",
    b"openai-safety-identifier",
)
TAG_HEADERS: Final = (b"x-quartet-tags", b"x-litellm-tags")
ERASED: Final = "(erased)"
"""Takes the place of a name that the operator has erased."""
_HEADERS: Final = frozenset({*CUSTOMER_HEADERS, *TAG_HEADERS})
_HASH_CHARS: Final = 32
_REFUSED_BYTES_MAX: Final = 2**20
_LISTED_MAX: Final = 1000
"""The rest of a longer list of tags counts as one tag, so that reading it is quick."""


class Labels(NamedTuple):
    """`customer` is "" if the request names none. `tags` are sorted, and each occurs once."""

    customer: str = ""
    tags: tuple[str, ...] = ()


NO_LABELS: Final = Labels()


def labels_in_headers(headers: Mapping[bytes, bytes]) -> Labels:
    """The labels that a request's headers name."""
    if _HEADERS.isdisjoint(headers):
        return NO_LABELS
    customers = (stored_name(_text(headers.get(name, b""))) for name in CUSTOMER_HEADERS)
    listed = ",".join(_text(headers.get(name, b"")) for name in TAG_HEADERS)
    return Labels(next(filter(None, customers), ""), tags_in(listed))


def headers_of(labels: Labels) -> list[tuple[bytes, bytes]]:
    """Headers that name these labels."""
    named = ((CUSTOMER_HEADERS[0], labels.customer), (TAG_HEADERS[0], ",".join(labels.tags)))
    return [(name, text.encode()) for name, text in named if text]


def customer_in(body: Mapping[str, Any]) -> str:
    """The customer that a request's body names, or ""."""
    name = body.get("user") or body.get("safety_identifier")
    if not name and isinstance(metadata := body.get("metadata"), dict):
        name = metadata.get("user_id")
    if not name:
        return ""
    return stored_name(name if isinstance(name, str) else _as_json(name))


def customer_in_unparsed(raw: bytes) -> str:
    """`customer_in` for a request that was refused before its body was parsed. A refusal must stay cheap."""
    try:
        body = orjson.loads(raw) if len(raw) <= _REFUSED_BYTES_MAX else None
    except ValueError:
        return ""
    return customer_in(body) if isinstance(body, dict) else ""


def with_customer(labels: Labels, customer: str) -> Labels:
    """Add the body's customer, unless a header has named one."""
    return labels if labels.customer else Labels(customer, labels.tags)


def without(labels: Labels, erased: Labels) -> Labels:
    """`labels` with `ERASED` in the place of the customer and the tags of `erased`."""
    customer = ERASED if labels.customer and labels.customer == erased.customer else labels.customer
    if any(tag in labels.tags for tag in erased.tags):
        return Labels(customer, tuple(sorted({*labels.tags, ERASED}.difference(erased.tags))))
    return Labels(customer, labels.tags)


def stored_name(name: str) -> str:
    """A customer or a tag as the gateway stores and shows it. The result is its own stored name."""
    # Postgres takes no NUL in a text.
    name = name.strip().replace("\0", "\ufffd")
    if len(name) <= NAME_CHARS_MAX:
        return name
    digest = hashlib.sha256(name.encode(errors="replace")).hexdigest()
    return f"{name[: NAME_CHARS_MAX - _HASH_CHARS - 1]}~{digest[:_HASH_CHARS]}"


def tags_in(listed: str) -> tuple[str, ...]:
    """The tags of a comma-separated list."""
    items = listed.split(",", _LISTED_MAX)
    items[-1] = items[-1].replace(",", " ")
    tags = sorted({stored_name(item) for item in items} - {""})
    if len(tags) > TAGS_MAX:
        tags[TAGS_MAX - 1 :] = [stored_name(" ".join(tags[TAGS_MAX - 1 :]))]
    return tuple(tags)


def _as_json(value: object) -> str:
    try:
        return orjson.dumps(value).decode()
    except TypeError:
        # It is nested too deeply, or has too large a number.
        return str(value)


def _text(value: bytes) -> str:
    """Python's `http.client` and JavaScript's `fetch` write headers in Latin-1."""
    try:
        return value.decode()
    except UnicodeDecodeError:
        return value.decode("latin-1")
