"""Serves the shop's logo, icon and colours. Their addresses change with their content, so browsers cache them."""

from html import escape
from typing import Any, Final
from urllib.parse import urlencode

from host.api import HttpProblem, Operation, Postgres, Request, Response
from plugins.frontrow.core.colours import SHAPE_CONTRAST_MIN, read_colour, readable
from plugins.frontrow.sale.shop import Logo, Shop, read_logo

SHOP: Final = "/api/frontrow/shop"
DEFAULT_COLOUR: Final = "#b97300"
"""FrontRow's amber."""

_FOR_EVER: Final = b"public, max-age=31536000, immutable"
_AWAY: Final = "The database is unavailable; a retry is safe"
_COLOURS: Final = """body.shop[data-voice] {{
  --voice: light-dark({0}, {1});
  --voice-ink: light-dark({2}, {3});
  --shop-colour: var(--voice-ink);
}}
@supports not (color: light-dark(#000, #fff)) {{
  body.shop[data-voice] {{
    --voice: {0};
    --voice-ink: {2};
  }}
}}
"""
_INITIAL: Final = (
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="7" fill="{0}"/>'
    '<text x="16" y="23" font-family="sans-serif" font-size="20" font-weight="700" text-anchor="middle" fill="#fff">'
    "{1}</text></svg>"
)
_COLOUR, _LETTER, _VERSION = (
    {"name": name, "in": "query", "schema": {"type": "string"}} for name in ("colour", "letter", "v")
)


class ShopRoutes:
    """The handlers. They keep the newest logo in memory, so a crowd of new visitors costs no queries."""

    def __init__(self, postgres: Postgres) -> None:
        self._postgres = postgres
        self._logo: tuple[str, Logo] | None = None

    @Operation(
        "GET",
        f"{SHOP}/logo.png",
        "The shop's logo",
        parameters=(_VERSION,),
        responses={200: "image/png", 404: "The shop has no logo", 503: _AWAY},
    )
    async def logo(self, request: Request) -> Response:
        logo, caching = await self._find(request)
        return _file(logo.picture, b"image/png", caching)

    @Operation(
        "GET",
        f"{SHOP}/icon.png",
        "The shop's logo as a square icon",
        parameters=(_VERSION,),
        responses={200: "image/png", 404: "The shop has no logo", 503: _AWAY},
    )
    async def icon(self, request: Request) -> Response:
        logo, caching = await self._find(request)
        return _file(logo.icon, b"image/png", caching)

    @Operation(
        "GET",
        f"{SHOP}/icon.svg",
        "An icon for a shop without a logo: a letter on a colour",
        parameters=(_COLOUR, _LETTER),
        responses={200: "image/svg+xml"},
    )
    async def initial(self, request: Request) -> Response:
        letter = request.query.get("letter", "")[:1]
        if letter and not letter.isalnum():
            raise HttpProblem(422, "letter: expected a letter or a digit")
        picture = _INITIAL.format(readable(_colour_of(request), "light"), escape(letter))
        return _file(picture.encode(), b"image/svg+xml", _FOR_EVER)

    @Operation(
        "GET",
        f"{SHOP}/colours.css",
        "A style sheet with a colour, made readable in the light and the dark theme",
        parameters=(_COLOUR,),
        responses={200: "text/css"},
    )
    async def colours(self, request: Request) -> Response:
        colour = _colour_of(request)
        shapes = readable(colour, "light", SHAPE_CONTRAST_MIN), readable(colour, "dark", SHAPE_CONTRAST_MIN)
        sheet = _COLOURS.format(*shapes, readable(colour, "light"), readable(colour, "dark"))
        return _file(sheet.encode(), b"text/css; charset=utf-8", _FOR_EVER)

    async def _find(self, request: Request) -> tuple[Logo, bytes]:
        """The logo, and how browsers may cache it."""
        wanted, found = request.query.get("v"), self._logo
        if found is None or found[0] != wanted:
            found = self._logo = await read_logo(self._postgres)
        if found is None:
            raise HttpProblem(404, "the shop has no logo")
        return found[1], _FOR_EVER if found[0] == wanted else b"no-cache"


def shop_document(shop: Shop, *, has_samples: bool) -> dict[str, Any]:
    """The shop for the frame of the buyers' pages. Until anything is set, a site with samples links to its demo."""
    colour = shop.colour.removeprefix("#")
    icon_url = ""
    if shop.logo_version:
        icon_url = f"{SHOP}/icon.png?v={shop.logo_version}"
    elif shop.name:
        letter = next((each for each in shop.name.upper() if each.isalnum()), "")
        icon_url = f"{SHOP}/icon.svg?{urlencode({'colour': colour, 'letter': letter})}"
    return {
        "name": shop.name,
        "logo_url": shop.logo_version and f"{SHOP}/logo.png?v={shop.logo_version}",
        "logo_width": shop.logo_width,
        "logo_height": shop.logo_height,
        "icon_url": icon_url,
        "colours_url": colour and f"{SHOP}/colours.css?colour={colour}",
        "documents": list(shop.documents),
        "is_demo": has_samples and shop == Shop(),
    }


def _colour_of(request: Request) -> str:
    colour = read_colour(request.query.get("colour") or DEFAULT_COLOUR)
    if colour is None:
        raise HttpProblem(422, "colour: expected three or six hexadecimal digits, such as 8a1538")
    return colour


def _file(content: bytes, content_type: bytes, caching: bytes) -> Response:
    return Response(200, content, [(b"content-type", content_type), (b"cache-control", caching)])
