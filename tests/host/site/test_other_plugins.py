"""What any plugin can bring to the site: a card's looks, articles, a page for administrators, a sign-out."""

from pathlib import Path

import httpx
import pytest
from bs4 import BeautifulSoup
from pydantic import ValidationError

from host.api import Article, Card, Page, PluginInfo, Proof
from host.testing import running_host

HTML = {"accept": "text/html"}
PLUGIN = """
from pathlib import Path
from host.api import *

PUBLIC = Path(__file__).parent / "public"

async def figures():
    return []

async def secrets(params):
    return {"secret": "the harbour's code"}

@Operation("POST", "/api/tide/marks", "Leave a mark")
async def mark(request):
    return json_response(dict((await request.form()).items()))

@hookimpl
def quartet_info():
    articles = (
        Article("tides", "Tides <b>", "Why they turn.", PUBLIC),
        Article("trio-host", "Taken", "Its address is the host's.", PUBLIC),
        Article("private", "Private", "Its folder holds the data.", PUBLIC.parent),
    )
    return PluginInfo(summary="Tides.", articles=articles, sign_out_script=PUBLIC / "leave.js")

@hookimpl
def quartet_routes():
    yield Page("/tide", "Tide", PUBLIC, nav=True)
    yield Page("/tide/office", "Tide's office", PUBLIC, context=secrets, nav=True, admin=True)
    yield Mount("/api/tide", Router(mark), operations_of(mark))

@hookimpl
def quartet_card():
    return Card(
        "Tide", "/tide", "Turning", "It turns.", figures, "/api/tide/proof",
        button="Turn <it>", steps=("Ebb.", "Flood."), colour="pink", emblem='<svg id="wave"></svg>',
        summary="Turns twice", score=("missed", "tides missed"),
        real_use=RealUse("A tide table", "For sailors.", "/tide", "Open the table"),
    )
"""
FILES = {
    "index.html": '{% extends "layout.html" %}{% block main %}{{ secret }}{% endblock %}',
    "tides.html": '{% extends "writing/_article.html" %}{% block body %}The moon.{% endblock %}',
    "trio-host.html": "taken",
    "leave.js": "export const KEPT = [];",
}


@pytest.fixture
async def site(tmp_path: Path):
    (tmp_path / "tide.py").write_text(PLUGIN)
    (tmp_path / "private.html").write_text("private")
    (tmp_path / "public").mkdir()
    for name, text in FILES.items():
        (tmp_path / "public" / name).write_text(text)
    async with (
        running_host({"tide": {"file": str(tmp_path / "tide.py")}}, data_dir=tmp_path / "data") as host,
        httpx.AsyncClient(base_url=host.http.base_url, trust_env=False) as visitor,
    ):
        yield host.http, visitor


async def page_of(client: httpx.AsyncClient, path: str) -> BeautifulSoup:
    return BeautifulSoup((await client.get(path, headers=HTML)).text, "html.parser")


async def test_card_brings_its_own_looks(site):
    _, visitor = site
    home = await page_of(visitor, "/")
    [card] = home.select('proof-card[data-voice="pink"]')
    assert card.select("[data-prove]")[0].text == "Turn <it>"
    assert [step.text for step in card.select("[data-captions] li")] == ["Ebb.", "Flood."]
    assert card.select(".emblem #wave")
    assert card.select('a[href="/writing/tides"]')
    assert home.select(".map")[0].text.split() == ["Tide", "Turns", "twice", "–", "tides", "missed"]
    assert "For sailors." in home.select('.uses [data-voice="pink"]')[0].text
    for path in ("/tide", "/writing/tides"):
        assert (await page_of(visitor, path)).select('body[data-voice="pink"]')
    assert "wave" not in (await visitor.get("/-/overview.json")).text


async def test_article_is_listed_unless_its_address_is_taken_or_its_folder_is_private(site):
    _, visitor = site
    listed = [each.text for each in (await page_of(visitor, "/writing")).select(".articles h2")]
    assert listed == ["Tides <b>", "Four systems, one process", "A plugin host on Trio"]
    assert "The moon." in (await page_of(visitor, "/writing/tides")).text
    assert (await visitor.get("/writing/tides/leave.js")).status_code == 200
    assert (await visitor.get("/writing/private")).status_code == 404
    assert "/public" not in (await visitor.get("/writing/tides", headers={"accept": "application/json"})).text


async def test_page_for_administrators_shows_nobody_else_anything(site):
    administrator, visitor = site
    for accept in ("text/html", "application/json"):
        refused = await visitor.get("/tide/office", headers={"accept": accept})
        assert refused.status_code == 401
        assert "harbour" not in refused.text
        shown = await administrator.get("/tide/office", headers={"accept": accept})
        assert "harbour" in shown.text
        assert shown.headers["cache-control"] == "no-store"
    assert (await visitor.head("/tide/office")).status_code == 401
    assert (await visitor.get("/tide/office", headers={"x-admin-token": "wrong"})).status_code == 403
    assert (await page_of(visitor, "/tide/office")).select("#admin-needed button")
    assert not (await page_of(visitor, "/tide")).select('nav a[href="/tide/office"]')
    session = await administrator.post("/-/admin/sign-in", json={})
    visitor.cookies = session.cookies
    assert (await page_of(visitor, "/tide")).select('nav a[href="/tide/office"]')
    assert "harbour" in (await visitor.get("/tide/office", headers=HTML)).text


async def test_script_for_a_sign_out_is_listed_and_served(site):
    _, visitor = site
    [script] = (await visitor.get("/-/sign-out/scripts")).json()["scripts"]
    assert (await visitor.get(script["url"])).text == FILES["leave.js"]
    assert (await visitor.get("/-/sign-out/scripts/index.html")).status_code == 404


async def test_form_without_declared_fields_is_told_of_the_argument(site):
    _, visitor = site
    refused = await visitor.post("/api/tide/marks", data={"text": "high"})
    assert refused.status_code == 415
    assert "form=" in refused.json()["detail"]


async def nothing():
    return []


@pytest.mark.parametrize(
    ("make", "named"),
    [
        (lambda: Card("T", "/", "", "", nothing, colour="#ff0000"), "colour is one of amber, "),
        (lambda: Card("T", "/", "", "", nothing, steps="One step."), "steps is a tuple"),
        (lambda: Card("T", "/", "", "", nothing, emblem=Path("emblem.svg")), "emblem is the text"),
        (lambda: Card("T", "/", "", "", nothing, score="lost"), "score is a member and a label"),
        (lambda: Page("/t", "T", Path(), is_shared=True, admin=True), "cannot have admin=True"),
        (lambda: Article("../up", "T", "", Path()), "a slug has"),
        (lambda: PluginInfo("T", sign_out_script=Path("missing.js")), "sign_out_script must be a file"),
        (lambda: Proof(verdict="pass", sentence=""), "'holds', 'broke' or 'unknown'"),
        (lambda: Proof(verdict="holds", sentence="", url="//elsewhere.example"), "url"),
    ],
)
def test_mistake_is_refused_by_name(make, named):
    with pytest.raises((ValueError, TypeError, ValidationError), match=named):
        make()
