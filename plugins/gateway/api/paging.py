"""Reads the paging parameters of OpenAI's lists, and cuts one page out of a list."""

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


@dataclass(frozen=True, slots=True)
class Paging:
    """The page that a client asks for. `after` is the id of the entry before it, or ""."""

    size: int
    is_ascending: bool = False
    after: str = ""


def paging_of(query: Mapping[str, str], *, limit: int, limit_max: int) -> Paging:
    """`limit` is the default. Raises `ApiError` 400 if a parameter has a value that cannot take effect."""
    if query.get("before"):
        raise ApiError(400, "unsupported_parameter", "This list has no 'before'. Use 'after'.", param="before")
    order = (query.get("order") or "desc").lower()
    if order not in ("asc", "desc"):
        raise ApiError(400, "invalid_value", "order must be asc or desc", param="order")
    wanted = (query.get("limit") or str(limit))[:LIMIT_DIGITS_MAX]
    if not wanted.isdecimal() or not int(wanted):
        raise ApiError(400, "invalid_value", f"limit must be from 1 to {limit_max}", param="limit")
    return Paging(min(int(wanted), limit_max), order == "asc", query.get("after") or "")


def page_of(ids: Sequence[str], paging: Paging) -> Page:
    """One page of a list whose `ids` are in descending order. An unknown `after` gives the first page."""
    places = range(len(ids) - 1, -1, -1) if paging.is_ascending else range(len(ids))
    if paging.after and paging.after in ids:
        places = places[places.index(ids.index(paging.after)) + 1 :]
    return Page(places[: paging.size], has_more=len(places) > paging.size)


def unknown_after() -> ApiError:
    """The error for an `after` that was never in the list."""
    return ApiError(400, "invalid_value", "after must be the id of an entry in this list", param="after")
