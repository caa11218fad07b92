"""The customer and the tags that a request names. Both are users' text, so none is refused."""

import hashlib
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

NAME_CHARS_MAX: Final = 128
"""A longer name keeps its beginning, and ends with a hash of the whole."""
TAGS_MAX: Final = 32
"""Beyond this number, the remaining tags are joined into the last one."""
CUSTOMER_HEADERS: Final = (b"x-quartet-customer", b"x-litellm-customer-id", b"x-litellm-end-user-id")
TAG_HEADERS: Final = (b"x-quartet-tags", b"x-litellm-tags")
_HEADERS: Final = frozenset({*CUSTOMER_HEADERS, *TAG_HEADERS})
_HASH_CHARS: Final = 32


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
    listed = b",".join(headers.get(name, b"") for name in TAG_HEADERS)
    return Labels(next(filter(None, customers), ""), _tags_in(_text(listed)))


def customer_in(body: Mapping[str, Any]) -> str:
    """The customer that a request's body names, or ""."""
    name = body.get("user") or body.get("safety_identifier")
    if not name and isinstance(metadata := body.get("metadata"), dict):
        name = metadata.get("user_id")
    return stored_name(str(name)) if name else ""


def with_customer(labels: Labels, customer: str) -> Labels:
    """Add the body's customer, unless a header has named one."""
    return labels if labels.customer else Labels(customer, labels.tags)


def stored_name(name: str) -> str:
    """A customer or a tag as the gateway stores and shows it. The result is its own stored name."""
    # Postgres takes no NUL in a text.
    name = name.strip().replace("\0", "\ufffd")
    if len(name) <= NAME_CHARS_MAX:
        return name
    digest = hashlib.sha256(name.encode(errors="replace")).hexdigest()
    return f"{name[: NAME_CHARS_MAX - _HASH_CHARS - 1]}~{digest[:_HASH_CHARS]}"


def _tags_in(listed: str) -> tuple[str, ...]:
    tags = sorted({stored_name(tag) for tag in listed.split(",")} - {""})
    if len(tags) > TAGS_MAX:
        tags[TAGS_MAX - 1 :] = [stored_name(" ".join(tags[TAGS_MAX - 1 :]))]
    return tuple(tags)


def _text(value: bytes) -> str:
    """Bytes that are no UTF-8 become escapes, so that two such names stay apart."""
    return value.decode(errors="backslashreplace")
