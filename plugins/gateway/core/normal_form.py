"""Writes a parsed request as JSON in normal form: no white space, no repeated members and no needless escapes.

A provider gets this form, so it reads what the gateway has checked. In a client's own bytes, a member may occur twice
or have an escaped name, and parsers disagree about those. Writing a body is also faster than one search of its bytes.
"""

from collections.abc import Mapping
from typing import Any

import orjson
from pydantic_core import to_json


def normal_form(body: Mapping[str, Any] | list[Any]) -> bytes:
    """The body as JSON. Raises `ValueError` if it is nested too deeply."""
    try:
        return orjson.dumps(body)
    except TypeError:
        # orjson refuses integers beyond 64 bits.
        return to_json(body)
