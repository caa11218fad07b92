"""Chooses what `/` shows: the overview, or the one system that the host runs for real work."""

from collections.abc import Mapping, Sequence
from typing import Any
from urllib.parse import quote

from host.asgi import Request
from host.base.errors import HttpProblem
from host.http.pages.problem_pages import prefers_html
from host.runtime.supervisor import UP
from host.workers.whole_host import WholeHost


async def overview_or_redirect(whole: WholeHost, request: Request) -> Mapping[str, Any]:
    """The overview's context. Raises HttpProblem 307 to send a browser to the host's only system.

    Programs always get the overview, because a health check of `/` may expect 200.
    """
    overview = await whole.overview()
    if "overview" in request.query or not prefers_html(request.headers.get("accept", "").encode()):
        return overview
    path = only_system(overview["host"]["plugins"], overview["cards"], whole.site.for_pages()["pages"])
    if path is None:
        return overview
    raise HttpProblem(307, "this host runs one system", headers={"Location": path, "Cache-Control": "no-store"})


def only_system(
    plugins: Sequence[Mapping[str, Any]], cards: Sequence[Mapping[str, Any]], pages: Sequence[Mapping[str, Any]]
) -> str | None:
    """The page of the only system, unless that has a proof. A system is a plugin with a card or a page in the header.

    A plugin that is down may be a system too. One that crashed keeps its card and pages, so `/` still leads to it.
    """
    systems = {each["plugin"] for each in (*cards, *pages)}
    systems |= {plugin["name"] for plugin in plugins if plugin["enabled"] and plugin["state"] not in UP}
    paths: list[str] = [page["path"] for page in pages if "{" not in page["path"] and not page["admin"]]
    if len(systems) != 1 or not paths or any(card["proof_url"] for card in cards):
        return None
    # A card may also link to an API, to another site or to `/` itself.
    link: str = cards[0]["href"] if cards else ""
    return quote(link if any(f"{link}/".startswith(f"{path}/") for path in paths) else paths[0], safe="/?#&=%")
