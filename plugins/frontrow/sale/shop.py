"""Keeps the shop's name, logo, colour and legal texts."""

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from host.api import Postgres
from plugins.frontrow.core.colours import readable

DOCUMENTS: Final = ("terms", "privacy", "imprint")
"""The legal texts, in the order of their links."""

_VERSION_CHARS: Final = 16
_NAME: Final = "coalesce(nullif(shop.name, ''), organiser.name)"
_SHOP: Final = f"""
SELECT {_NAME}, colour, logo_version, logo_width, logo_height, terms <> '', privacy <> '', imprint <> ''
  FROM frontrow.shop, frontrow.organiser
"""
_BRAND: Final = f"SELECT {_NAME}, colour, logo, logo_width, logo_height FROM frontrow.shop, frontrow.organiser"
_SETTINGS: Final = "SELECT name, colour, terms, privacy, imprint FROM frontrow.shop"
_SAVE: Final = """
UPDATE frontrow.shop
   SET name = %(name)s, colour = %(colour)s, terms = %(terms)s, privacy = %(privacy)s, imprint = %(imprint)s
"""
_LOGO: Final = "SELECT logo_version, logo, icon, logo_width, logo_height FROM frontrow.shop WHERE logo IS NOT NULL"
_SET_LOGO: Final = "UPDATE frontrow.shop SET logo_version = %s, logo = %s, icon = %s, logo_width = %s, logo_height = %s"


@dataclass(frozen=True, slots=True)
class Shop:
    """What each buyer's page shows. An empty text is not set. `documents` names the legal texts that exist."""

    name: str = ""
    colour: str = ""
    logo_version: str = ""
    logo_width: int = 0
    logo_height: int = 0
    documents: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Logo:
    """Two PNG files: the logo with its size in pixels, and a square icon."""

    picture: bytes
    icon: bytes
    width: int
    height: int


@dataclass(frozen=True, slots=True)
class Brand:
    """The shop on paper. `colour` is "#rrggbb" and readable on white, `logo` is a PNG file. Each may be empty."""

    name: str = ""
    colour: str = ""
    logo: bytes = b""
    logo_width: int = 0
    logo_height: int = 0


async def read_shop(postgres: Postgres) -> Shop:
    """The shop, in one query. Without a name of its own it has the organiser's."""
    row = await postgres.fetch_one(_SHOP)
    assert row is not None, "the migration adds the row"
    name, colour, version, width, height, *are_set = row
    documents = tuple(document for document, is_set in zip(DOCUMENTS, are_set, strict=True) if is_set)
    return Shop(name, colour, version, width, height, documents)


async def read_brand(postgres: Postgres) -> Brand:
    """Name, colour and logo for tickets and invoices."""
    row = await postgres.fetch_one(_BRAND)
    assert row is not None, "the migration adds the row"
    name, colour, logo, width, height = row
    return Brand(name, colour and readable(colour, "light"), bytes(logo or b""), width, height)


async def read_settings(postgres: Postgres) -> dict[str, str]:
    """`name`, `colour` and each of `DOCUMENTS`, as the organiser saved them."""
    row = await postgres.fetch_one(_SETTINGS)
    assert row is not None, "the migration adds the row"
    return dict(zip(("name", "colour", *DOCUMENTS), row, strict=True))


async def save_settings(postgres: Postgres, settings: Mapping[str, str]) -> None:
    """Save all that `read_settings` returns."""
    await postgres.execute(_SAVE, settings)


async def read_logo(postgres: Postgres) -> tuple[str, Logo] | None:
    """The logo's version and the logo. None if the shop has none."""
    row = await postgres.fetch_one(_LOGO)
    return None if row is None else (row[0], Logo(bytes(row[1]), bytes(row[2]), row[3], row[4]))


async def save_logo(postgres: Postgres, logo: Logo | None) -> None:
    """Replace the logo. None removes it."""
    if logo is None:
        await postgres.execute(_SET_LOGO, ["", None, None, 0, 0])
        return
    version = hashlib.sha256(logo.picture).hexdigest()[:_VERSION_CHARS]
    await postgres.execute(_SET_LOGO, [version, logo.picture, logo.icon, logo.width, logo.height])
