"""Reads the price lists that a start would use, and reviews them."""

from collections.abc import Iterator
from importlib.metadata import version
from pathlib import Path
from typing import Final

from packaging.version import Version

from host.api import Remark
from plugins.gateway.config.settings import Settings
from plugins.gateway.providers.list_checks import unusual_prices
from plugins.gateway.providers.price_copies import is_copy
from plugins.gateway.providers.price_list import PriceList
from plugins.gateway.providers.price_sources import NoSuchFile, ParsedList, parse_list, read_named_file
from plugins.gateway.providers.price_store import Loaded, PriceListError, last_seen

_FILE: Final = ("price_updates", "file")
_NOTES_MAX: Final = 5
_NAMES: Final = {"own": "uploaded", "fetched": "downloaded"}


class ReviewedLists:
    """`price_list` has the prices of these settings, as far as the plugin's folder knows them."""

    def __init__(self, settings: Settings, folder: Path) -> None:
        self._settings = settings
        self._folder = folder
        self.remarks: list[Remark] = []
        own = self._stored("own")
        file = self._named_file()
        fetched = file or self._stored("fetched")
        if is_copy(own, fetched, is_file=file is not None):
            own = ParsedList(Loaded(), [])
        if Version(fetched.loaded.package) < Version(version("genai-prices")):
            self.price_list = PriceList(own.providers, outdated=fetched.providers)
        else:
            self.price_list = PriceList(own.providers, fetched.providers)

    def _named_file(self) -> ParsedList | None:
        if not self._settings.price_updates.file:
            return None
        try:
            parsed = read_named_file(self._settings.price_updates.file)
        except NoSuchFile:
            self.remarks.append(Remark(_FILE, "there is no such file, so its prices do not apply"))
            return None
        except PriceListError as error:
            self.remarks.append(Remark(_FILE, f"{error} Repair the file, or remove this setting", refuses=True))
            return None
        self.remarks += [Remark(_FILE, text) for text in _unusual(parsed)]
        return parsed

    def _stored(self, kind: str) -> ParsedList:
        loaded = last_seen(self._folder, kind, in_postgres=self._settings.use_postgres) or Loaded()
        if not loaded.at:
            self.remarks += self._left_behind(kind)
        try:
            parsed = ParsedList(loaded, parse_list(loaded.source, loaded.content) if loaded.content else [])
        except PriceListError as error:
            self.remarks.append(Remark(("prices",), f"the {_NAMES[kind]} price list does not apply: {error}"))
            return ParsedList(loaded, [])
        self.remarks += [Remark(("prices",), f"in the {_NAMES[kind]} price list, {text}") for text in _unusual(parsed)]
        return parsed

    def _left_behind(self, kind: str) -> Iterator[Remark]:
        """A list in the store that these settings do not use."""
        in_postgres = not self._settings.use_postgres
        other = last_seen(self._folder, kind, in_postgres=in_postgres)
        if other is not None and other.content:
            place = "Postgres" if in_postgres else "the data folder"
            remedy = "load it again, or confirm with `quartet gateway prices reset`"
            yield Remark(("use_postgres",), f"the {_NAMES[kind]} price list in {place} is out of use — {remedy}")


def _unusual(parsed: ParsedList) -> list[str]:
    texts = list(unusual_prices(parsed.providers))
    if len(texts) > _NOTES_MAX:
        texts[_NOTES_MAX:] = [f"{len(texts) - _NOTES_MAX} more models have such prices"]
    return texts
