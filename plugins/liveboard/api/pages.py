"""The pages of a board: inside this site, and embedded in the sites that `embed_origins` names."""

from collections.abc import Iterator, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from jinja2 import Environment, FileSystemLoader

from host.api import Mount, Operation, Page, Request, Response, Router, html_response
from plugins.liveboard.settings import Settings

WEB: Final = Path(__file__).parents[3] / "web" / "liveboard"
EMBED: Final = Operation(
    "GET",
    "/liveboard/-/embed/{room}",
    "A board without the site's header, for an iframe on one of the sites in embed_origins.",
    responses={200: "The page."},
)


def pages(settings: Settings) -> Iterator[Mount | Page]:
    """The pages hold no board data. The socket checks keys and passwords, also for an embedded board."""

    async def context(params: Mapping[str, str], *, two_screens: bool = False) -> dict[str, bool]:
        return {
            "demo": settings.demo,
            "shares_demo": settings.shares_demo,
            "two_screens": two_screens and settings.demo,
            "embeddable": bool(settings.embed_origins),
        }

    yield Page("/liveboard", "Liveboard", WEB, context=partial(context, two_screens=True), nav=True)
    yield Page("/liveboard/{room}", "Liveboard", WEB, context=context)
    if settings.embed_origins:
        yield _embedded(settings.embed_origins, settings.demo)


def _embedded(origins: tuple[str, ...], demo: bool) -> Mount:
    templates = Environment(loader=FileSystemLoader(WEB.parent), autoescape=True)
    html = templates.get_template("liveboard/index.html").render(embedded=True, demo=demo)
    policy = "default-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'self'; object-src 'none'"
    headers = {"content-security-policy": f"{policy}; frame-ancestors {' '.join(origins)}", "cache-control": "no-cache"}

    @EMBED
    async def show(request: Request) -> Response:
        return html_response(html, headers=headers)

    return Mount("/liveboard/-/embed", Router(show), (EMBED,))
