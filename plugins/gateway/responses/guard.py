"""Keeps a request from reaching state that a provider stores for another key, or for the operator."""

from collections.abc import Callable, Collection, Mapping
from typing import Any, Final, NamedTuple

from plugins.gateway.core.errors import UPGRADE_STEPS, ApiError
from plugins.gateway.core.provider_state import (
    CLAIMED,
    CONTINUED,
    CONVERSATIONS,
    HINTS,
    MENTIONED,
    api_of,
    files_in,
    ids_at,
)
from plugins.gateway.core.response_items import input_items, references_in
from plugins.gateway.large_work import computed
from plugins.gateway.responses.owners import NOBODY, Owner, Owners
from plugins.gateway.responses.store import is_id

CLAIMS_MAX: Final = 16
"""Conversations and containers in one request. Each leaves a record."""


class _Ids(NamedTuple):
    """The ids in a request, each with the member that has it, and the input items that have an id."""

    continued: dict[str, str]
    claimed: dict[str, str]
    mentioned: dict[str, str]
    files: dict[str, str]
    items: list[dict[str, Any]]


def _ids_in(endpoint: str, body: dict[str, Any], names_file: bool) -> _Ids:
    items = input_items(body.get("input")) if api_of(endpoint) == "responses" else []
    return _Ids(
        ids_at(CONTINUED, endpoint, body) | dict.fromkeys(references_in(items), "input"),
        ids_at(CLAIMED, endpoint, body),
        ids_at(MENTIONED, endpoint, body) | ids_at(HINTS, endpoint, body),
        files_in(body) if names_file else {},
        [item for item in items if is_id(item.get("id"))],
    )


async def admit(
    owners: Owners,
    tenant: str,
    endpoint: str,
    body: dict[str, Any],
    *,
    stored: Collection[str],
    passes_unknown: bool,
    is_granted: Callable[[str], bool] = lambda _: False,
    names_file: bool = True,
    is_large: bool = False,
) -> tuple[Owner, bool]:
    """Check the ids in a request. `stored` are those that the gateway stores for the tenant.

    An id without an owner is the operator's, and `is_granted` says whether the tenant may use it.
    `passes_unknown` lets the tenant continue any answer without an owner.
    `names_file` is false if the request surely has no file id, which saves the search for one.

    An input item loses its id, in place, if another key owns that id: a provider would fill the item in from its copy.
    Returns the request's owner, and whether the request continues an answer that the gateway has never seen.

    Raises:
        ApiError: 400, an id is another key's, or the operator's and not granted. 503, the owners cannot be looked up.
    """
    continued, claimed, mentioned, files, identified = await computed(is_large, _ids_in, endpoint, body, names_file)
    if len(claimed) > CLAIMS_MAX:
        raise ApiError(400, "invalid_value", f"A request may use at most {CLAIMS_MAX} containers.", param="tools")
    for each, member in claimed.items():
        if not is_id(each):
            raise not_found(each, member)
    await owners.claim(tenant, [*filter(is_granted, claimed)])
    needed = {each: member for each, member in continued.items() if each not in stored}
    named = files | mentioned | claimed | needed
    with_id = [item for item in identified if item["id"] not in stored]
    try:
        found = await owners.of({*named, *(item["id"] for item in with_id)})
    except ApiError:
        if named:
            raise
        # A client that sends its whole conversation does not need the database.
        found = {item["id"]: NOBODY for item in with_id}
    for each, member in named.items():
        if found.get(each, tenant) != tenant:
            raise not_found(each, member)
    used = claimed | (files_in(body, only_read=True) if files else {}) | ({} if passes_unknown else needed)
    require_grants({each: member for each, member in used.items() if each not in found}, is_granted)
    for item in with_id:
        # This item is a picture, which its id alone would fetch.
        is_operators = item.get("type") == "image_generation_call" and not (passes_unknown or is_granted(item["id"]))
        if found.get(item["id"], NOBODY if is_operators else tenant) != tenant:
            del item["id"]
    return Owner(owners, tenant, tuple(ids_at(CONVERSATIONS, endpoint, body))), not needed.keys() <= found.keys()


def require_grants(objects: Mapping[str, str], is_granted: Callable[[str], bool]) -> None:
    """Raise `ApiError` 400 unless each of the operator's objects is granted. They come with their members' names."""
    for each, member in objects.items():
        if not is_granted(each):
            raise not_found(each, member)


def not_found(wanted: str, member: str) -> ApiError:
    """The one answer for an id that does not exist, for an id of another key, and for one that is not granted."""
    if member == "previous_response_id":
        message = (
            f"Previous response with id {wanted[:100]!r} not found. "
            "It or an earlier response of its conversation may have expired or been deleted."
        )
        return ApiError(400, "previous_response_not_found", message, param=member)
    message = (
        f"The id {wanted[:100]!r} in '{member}' was not found. If the operator has stored it at the provider, "
        f"an administrator must add it to this key's provider_objects: {UPGRADE_STEPS}"
    )
    return ApiError(400, "not_found", message, param=member)
