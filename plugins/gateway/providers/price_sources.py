"""Reads and checks a new price list: an upload, a download, or the file that `price_updates.file` names."""

import os
from contextlib import aclosing
from importlib.metadata import version
from typing import TYPE_CHECKING, Final, NamedTuple

import httpx
import trio

from host.api import open_outbound_client
from plugins.gateway.config.prices import PriceUpdateSettings
from plugins.gateway.providers.list_checks import check_list
from plugins.gateway.providers.price_list import INSTALLED, read_price_list
from plugins.gateway.providers.price_store import Loaded, PriceListError

if TYPE_CHECKING:
    from genai_prices.types import Provider

LIST_BYTES_MAX: Final = 16 * 2**20
FETCH_S_MAX: Final = 20.0
_REMEDY: Final = "Check plugins.gateway.price_updates. Without internet access, set its `file` to a copy of the list."


class NoSuchFile(PriceListError):
    """The named file does not exist, or not yet."""


class ParsedList(NamedTuple):
    """A list, and the providers in its content."""

    loaded: Loaded
    providers: list["Provider"]


def parse_list(source: str, content: bytes) -> list["Provider"]:
    """The providers of a list. Raises `PriceListError` if it has another format."""
    try:
        return read_price_list(content)
    except ValueError as error:
        raise PriceListError(f"{source} is not a price list in the format of genai-prices: {error}.") from None


def parse_new_list(source: str, content: bytes) -> list["Provider"]:
    """Like `parse_list`, but it also refuses a list that is too large, empty or misspelt."""
    if len(content) > LIST_BYTES_MAX:
        raise PriceListError(f"{source} has more than {LIST_BYTES_MAX >> 20} MiB.")
    providers = parse_list(source, content)
    if not any(provider.models for provider in providers):
        raise PriceListError(f"{source} lists no model.")
    for notice in check_list(content, providers, INSTALLED):
        if notice.refuses:
            raise PriceListError(f"{source} was not loaded. {notice.text}")
    return providers


def read_named_file(path: str, known: ParsedList | None = None) -> ParsedList:
    """The list in a file, with the time of the file's last change. Raises `PriceListError`.

    It is not parsed again if it has the content of `known`.
    """
    if not os.path.isfile(path):
        raise NoSuchFile(f"Cannot get {path}: there is no such file. {_REMEDY}")
    try:
        with open(path, "rb") as file:
            content = file.read(LIST_BYTES_MAX + 1)
            changed_at = os.fstat(file.fileno()).st_mtime
    except OSError as error:
        raise PriceListError(f"Cannot get {path}: {error.strerror}.") from None
    loaded = Loaded(path, changed_at, content, version("genai-prices"))
    if known is not None and known.loaded.content == content:
        return ParsedList(loaded, known.providers)
    return ParsedList(loaded, parse_new_list(path, content))


async def download(settings: PriceUpdateSettings) -> tuple[str, bytes]:
    """The address without its secrets, and the list there. Raises `PriceListError`."""
    from genai_prices.update_prices import DEFAULT_UPDATE_URL

    source = DEFAULT_UPDATE_URL if settings.url is None else str(settings.url.shown())
    try:
        with trio.fail_after(FETCH_S_MAX):
            return source, await _body_at(DEFAULT_UPDATE_URL if settings.url is None else settings.url.reveal())
    except (OSError, httpx.HTTPError, httpx.InvalidURL, trio.TooSlowError) as error:
        raise PriceListError(f"Cannot get {source}: {str(error) or 'no answer in time'}. {_REMEDY}") from None


async def _body_at(url: str) -> bytes:
    """The body, cut soon after `LIST_BYTES_MAX`."""
    content = bytearray()
    async with open_outbound_client(follow_redirects=True) as client, client.stream("GET", url) as answer:
        if not answer.is_success:
            raise httpx.HTTPError(f"status {answer.status_code}")
        async with aclosing(answer.aiter_bytes()) as parts:  # type: ignore[type-var]  # It is a generator.
            async for part in parts:
                content += part
                if len(content) > LIST_BYTES_MAX:
                    break
    return bytes(content)
