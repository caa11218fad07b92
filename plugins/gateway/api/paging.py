"""Reads the paging parameters of OpenAI's lists, and cuts one page out of a list."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from plugins.gateway.core.errors import ApiError

LIMIT_DIGITS_MAX: Final = 9


@dataclass(frozen=True, slots=True)
class Page:
    """The places of a page's entries in the whole list, in the order that the client has asked for."""

    places: range
    has_more: bool


def page_of(
    ids: Sequence[str],
    query: Mapping[str, str],
    *,
    limit: int,
    limit_max: int,
    deletable: re.Pattern[str] | None = None,
) -> Page:
    """One page of a list whose `ids` are in descending order. `limit` is the default.

    `deletable` matches the ids of entries that can disappear. A client that deletes each entry while it reads the list
    sends such an id as `after`, and gets the entries that remain.

    Raises:
        ApiError: 400, a parameter has a value that cannot take effect.
    """
    if query.get("before"):
        raise ApiError(400, "unsupported_parameter", "This list has no 'before'. Use 'after'.", param="before")
    order = (query.get("order") or "desc").lower()
    if order not in ("asc", "desc"):
        raise ApiError(400, "invalid_value", "order must be asc or desc", param="order")
    wanted = (query.get("limit") or str(limit))[:LIMIT_DIGITS_MAX]
    if not wanted.isdecimal() or not int(wanted):
        raise ApiError(400, "invalid_value", f"limit must be from 1 to {limit_max}", param="limit")
    size = min(int(wanted), limit_max)
    places = range(len(ids)) if order == "desc" else range(len(ids) - 1, -1, -1)
    after = query.get("after") or ""
    if after and after in ids:
        places = places[places.index(ids.index(after)) + 1 :]
    elif after and not (deletable and deletable.fullmatch(after)):
        raise ApiError(400, "invalid_value", "after must be the id of an entry in this list", param="after")
    return Page(places[:size], has_more=len(places) > size)
