"""Request identity: the key for the exact-match cache and for in-flight requests.

Two requests are the same when they come from the same tenant to the same endpoint, mean the same route, and their
bodies are equal as JSON values, whatever the order of members and the white space. Whether the answer is streamed does
not count, since either form is served from one entry; nor does what only labels the caller.
"""

import hashlib
import json
from collections.abc import Mapping
from typing import Any, Final

import orjson

_FORM_ONLY: Final = frozenset({"stream", "stream_options", "user", "safety_identifier"})
VERSION: Final = b"2"
"""Changes when the meaning of keys or values does, so hosts on different versions share no entries."""


def cache_key(
    *, tenant: str, endpoint: str, route: str, body: Mapping[str, Any], headers: Mapping[str, str] | None = None
) -> bytes:
    """32 bytes that are equal for equal requests. `headers` are those that change what an upstream answers."""
    meant = {name: value for name, value in body.items() if name not in _FORM_ONLY}
    meant["model"] = route
    parts = [tenant, endpoint, headers or {}, meant]
    try:
        written = orjson.dumps(parts, option=orjson.OPT_SORT_KEYS)
    except TypeError:
        # orjson refuses integers beyond 64 bits.
        written = json.dumps(parts, sort_keys=True).encode()
    state = hashlib.sha256(VERSION)
    state.update(written)
    return state.digest()


def narrowed_key(key: bytes, route: str) -> bytes:
    """The key of the same request, when it can use only this part of its route."""
    return hashlib.sha256(key + route.encode()).digest()


def digest_of_body(tenant: str, endpoint: str, variant: bytes, body: bytes) -> bytes:
    """A digest of a request's raw bytes, so that an identical request need not be parsed again."""
    state = hashlib.sha256(b"%b\0%b\0" % (f"{tenant}\0{endpoint}".encode(), variant))
    state.update(body)
    return state.digest()
