"""The articles: served with and without their plugins, and every claim leads to a file and a name that are there."""

import re
import threading
from pathlib import Path

import pytest
import trio
from bs4 import BeautifulSoup

from host.site import article_parts
from host.site.article_parts import CITATION, EXCERPT
from host.site.excerpts import excerpt
from host.site.listings import Listing, coloured, language_of
from host.testing import running_host
from tests.host.site.articles import ARTICLES, BUILT_IN, PUBLISHED

ROOT = Path(__file__).parents[3]
FOLDERS = sorted({article.folder for article in ARTICLES})
TEMPLATES = [template for folder in FOLDERS for template in sorted(folder.glob("*.html"))]
HTML = {"accept": "text/html"}


def found(pattern: re.Pattern[str]) -> list[tuple[str, ...]]:
    return [each for published in PUBLISHED for each in pattern.findall(published.template())]


@pytest.fixture
async def site(tmp_path: Path, postgres_url: str, redis_url: str):
    plugins = {name: {} for name in BUILT_IN}
    async with running_host(plugins, postgres_url=postgres_url, redis_url=redis_url, data_dir=tmp_path) as host:
        yield host.http


def test_every_article_has_a_template_and_every_template_an_article() -> None:
    templates = {path.stem for path in TEMPLATES if not path.stem.startswith("_")}
    assert templates == {article.slug for article in ARTICLES} | {"index", "source"}


@pytest.mark.parametrize(("path", "name"), found(CITATION))
def test_what_is_cited_is_there(path: str, name: str) -> None:
    text = (ROOT / path).read_text(encoding="utf-8")
    assert not name or re.search(rf"^\s*(async def|def|class) {name}\b", text, re.MULTILINE)


@pytest.mark.parametrize(("path", "name", "start"), found(EXCERPT))
def test_code_that_is_shown_is_there(path: str, name: str, start: str) -> None:
    assert excerpt((ROOT / path).read_text(encoding="utf-8"), name, start)


def test_excerpt_is_a_constants_text_or_a_definition_without_its_docstring() -> None:
    source = '''
SQL: Final = """
SELECT 1
"""

class Node:
    """Votes."""

    def vote(self) -> bool:
        """Once."""
        self.count += 1
        while True:
            return True
'''
    assert excerpt(source, "SQL") == "SELECT 1"
    assert excerpt(source, "Node.vote").splitlines()[:2] == ["def vote(self) -> bool:", "    self.count += 1"]
    assert excerpt(source, "Node.vote", "while") == "while True:\n    return True"
    for name, start in (("Node.veto", ""), ("SQL", "UPDATE")):
        with pytest.raises(LookupError):
            excerpt(source, name, start)


def test_files_named_in_the_text_of_articles_are_cited() -> None:
    for template in TEMPLATES:
        plain = re.sub(r"\{[{%].*?[%}]\}", "", template.read_text(encoding="utf-8"))
        assert re.findall(r"\b(?:plugins|host|tests)/[\w/]+\.py\b", plain) == []


def test_figures_beside_a_cited_report_are_those_of_a_report() -> None:
    compared = 0
    for template in TEMPLATES:
        text = template.read_text(encoding="utf-8")
        cited = re.findall(r'cite\("(docs/[^"]+)"', text)
        reports = "".join((ROOT / path).read_text(encoding="utf-8") for path in cited)
        for paragraph in re.findall(r"<(?:p|li)>.*?</(?:p|li)>", text, re.DOTALL):
            if 'cite("docs/' in paragraph:
                figures = re.findall(r"\b(?:\d{1,3}(?:,\d{3})+|\d{3})\b", paragraph)
                assert [figure for figure in figures if figure not in reports] == [], template.name
                compared += len(figures)
    assert compared, "no article cites a figure of a report"


def test_diagrams_hold_nothing_that_the_content_policy_refuses() -> None:
    for template in (*TEMPLATES, *(each for folder in FOLDERS for each in folder.glob("diagrams/*.svg"))):
        text = template.read_text(encoding="utf-8")
        assert re.search(r"""\sstyle=|\son\w+=|<style|<script(?! type="module" src=)""", text) is None, template


async def test_host_without_plugins_has_only_its_own_articles_and_says_so(tmp_path: Path) -> None:
    async with running_host({}, data_dir=tmp_path) as host:
        index = await host.http.get("/writing", headers=HTML)
        for published in PUBLISHED:
            page = await host.http.get(published.article.path, headers=HTML)
            assert page.status_code == (404 if published.plugin else 200), page.text
            assert (f'href="{published.article.path}"' in index.text) == (not published.plugin)
            if not published.plugin:
                assert "This host does not run this system." in page.text
                assert "data-prove" not in page.text


async def test_article_is_served_while_its_plugin_is_down(tmp_path: Path) -> None:
    nowhere = f"postgresql://quartet@/quartet?host={tmp_path}"
    async with running_host(
        {"liveboard": {}}, postgres_url=nowhere, redis_url=f"unix://{tmp_path}/r", data_dir=tmp_path
    ) as host:
        assert (await host.http.get("/readyz?plugin=liveboard")).status_code == 503
        assert "It is not running now" in (await host.http.get("/writing/liveboard-realtime-crdt")).text
        assert (await host.http.get("/writing/liveboard-realtime-crdt/figures/liveboard-figures.css")).is_success
        assert (await host.http.get("/-/sign-out/scripts/liveboard")).is_success


async def test_cited_files_are_shown_by_line_and_no_others(site) -> None:
    page = await site.get("/writing/source/plugins/frontrow/seats/claims.py", headers=HTML)
    assert page.status_code == 200
    assert re.search(r'<li id="BatchedClaims"><code [^>]*><span class="k">class</span> ', page.text)
    for path in ("host/base/secret.py", "config.toml", "plugins/frontrow/../../config.toml", "%2e%2e/pyproject.toml"):
        assert (await site.get(f"/writing/source/{path}")).status_code == 404


async def test_installation_without_tests_links_only_to_files_that_it_has(tmp_path: Path, monkeypatch) -> None:
    is_file = Path.is_file
    monkeypatch.setattr(Path, "is_file", lambda path: is_file(path) and not path.is_relative_to(ROOT / "tests"))
    test = next(path for path, _ in CITATION.findall(PUBLISHED[-1].template()) if path.startswith("tests/"))
    async with running_host({}, data_dir=tmp_path) as host:
        page = (await host.http.get("/writing/trio-host")).text
        assert "not part of this installation" in (await host.http.get(f"/writing/source/{test}")).text
    assert "test_a_crash_restarts_that_plugin_and_no_other" in page
    assert "/writing/source/tests/" not in page
    assert "/writing/source/host/runtime/plugin_run.py#PluginRun" in page


async def test_each_note_points_to_lines_and_each_figure_shows_its_recording(site) -> None:
    for published in PUBLISHED:
        path = published.article.path
        page = BeautifulSoup((await site.get(path)).text, "html.parser")
        assert page.h1.text == published.article.title
        assert (await site.get(path, headers={"accept": "application/json"})).status_code == 200
        assert [mark["data-lines"] for mark in page.select(".note-mark.lost")] == [], "no single line has this text"
        assert len(page.select("figure.code")) == len(EXCERPT.findall(published.template())) > 0
        for figure in page.select("figure.code"):
            check_notes(figure)
        for figure in page.select("[data-figure]"):
            assert figure.select("[data-source]")[0].text == "Recorded run"
            assert figure.select("fieldset[disabled]")[0].text.strip()
        for name in ("data-script-url", "data-recording-url"):
            for part in page.select(f"[{name}]"):
                assert (await site.get(part[name])).status_code == 200, part[name]


def check_notes(figure) -> None:
    notes = figure.select("figcaption li")
    assert 0 < len(notes) <= 6, "code.css highlights six notes"
    assert all(len(row.select(".note-mark")) <= 1 for row in figure.select(".row")), "two numbers would overlap"
    for number, note in enumerate(notes, 1):
        [link] = note.select(":scope > a.note-mark")
        assert figure.select(f'[data-notes~="{number}"] > {link["href"]}')


def test_note_follows_its_text_and_is_lost_when_the_text_is_gone_or_ambiguous() -> None:
    listing = Listing("code", coloured("new = 0\nif a:\n    b = 1\n    c = 1\nd = 2", "python"))
    assert 'href="#code-1"' in listing.at("if a", "= 1")
    for first, last in (("if z", ""), ("= 1", ""), ("d = 2", "if a")):
        assert "lost" in listing.at(first, last)
    assert [listing.notes_on(at) for at in range(5)] == [[], [1], [1], [], []]


@pytest.mark.parametrize(
    "path", ["plugins/frontrow/seats/claims.py", "web/writing/writing.js", "docs/reports/autobahn.md"]
)
def test_colouring_keeps_every_character(path: str) -> None:
    text = "\n\n" + (ROOT / path).read_text(encoding="utf-8") + '"<b>&amp;"\n'
    html = "\n".join(line.html for line in coloured(text, language_of(path)))
    assert BeautifulSoup(f"<pre>.{html}\n</pre>", "html.parser").text == f".{text}"


def test_sql_is_coloured_as_sql_also_inside_python() -> None:
    expected = '<span class="k">SELECT</span> seat.id = <span class="s">%(event)s</span>'
    assert coloured("SELECT seat.id = %(event)s", "postgresql")[0].html == expected
    assert coloured('A = """\nSELECT seat.id = %(event)s\n"""', "python")[1].html == expected


async def test_source_is_coloured_once_and_outside_the_event_loop(tmp_path: Path, monkeypatch) -> None:
    threads = []
    monkeypatch.setattr(article_parts, "coloured", lambda *_: threads.append(threading.current_thread()) or ())
    async with running_host({}, data_dir=tmp_path) as host, trio.open_nursery() as nursery:
        for _ in range(5):
            nursery.start_soon(host.http.get, "/writing/source/host/runtime/supervisor.py")
    assert len(threads) == 1
    assert threads != [threading.current_thread()]
