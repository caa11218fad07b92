"""Tells the operator's own price list from an uploaded copy of the named file or of the download.

An own list comes first. A copy must not, because it would hide each later change of its original.
"""

import os
from typing import TYPE_CHECKING, Final

from plugins.gateway.providers.price_list import entries_in
from plugins.gateway.providers.price_sources import ParsedList

if TYPE_CHECKING:
    from genai_prices.types import Provider

UPLOADED: Final = "the uploaded list"
"""The source of an upload that does not name its path."""
COPY: Final = "a copy of another list"
"""The source of an upload that was once found to be a copy. Its original may have changed since."""
_UNCHECKED: Final = "the uploaded file"
"""The source of each upload up to release 0.4.0. Nobody has compared it with the named file of that time."""


def is_copy(upload: ParsedList, original: ParsedList, *, is_file: bool) -> bool:
    """Whether an upload is the original, or a version of it. `is_file` says that the original is the named file."""
    if not upload.providers or not original.providers:
        return False
    source = upload.loaded.source
    if source == COPY or has_same_entries(upload, original):
        return True
    if not is_file:
        return False
    if os.path.isabs(source) and os.path.realpath(source) == os.path.realpath(original.loaded.source):
        return True
    return has_most_models(upload.providers, original.providers) and (source == _UNCHECKED or is_published(upload))


def has_same_entries(one: ParsedList, other: ParsedList) -> bool:
    """Whether two lists differ in their layout at most."""
    return entries_in(one.loaded.content) == entries_in(other.loaded.content)


def is_published(upload: ParsedList) -> bool:
    """Whether an upload is some version of the whole published list."""
    from genai_prices.data import providers

    return has_most_models(upload.providers, providers)


def has_most_models(listed: list["Provider"], other: list["Provider"]) -> bool:
    """Whether a list has more than half of the models of another."""
    models = _models_in(other)
    return 2 * len(models & _models_in(listed)) > len(models)


def _models_in(providers: list["Provider"]) -> set[tuple[str, str]]:
    return {(provider.id, model.id) for provider in providers for model in provider.models}
