"""The manual on the site: every page and link works, and nothing else of the checkout is served."""

import re
from pathlib import Path

import httpx
import pytest

from host.base.errors import HttpProblem
from host.descriptors import RateLimit
from host.site.manual import indexing, markdown, routes
from host.site.manual.library import Library
from host.testing import host_process, running_host
from tests.host.site.manual_kit import BROWSER, assert_manual_is_whole, crawl, found

ROOT = Path(__file__).parents[3]


@pytest.fixture(scope="module")
def http(tmp_path_factory):
    with (
        host_process({}, data_dir=tmp_path_factory.mktemp("manual")) as host,
        httpx.Client(base_url=host.url, timeout=60) as client,
    ):
        yield client


def library_of(folder, **pages):
    (folder / "docs").mkdir()
    for name, text in pages.items():
        (folder / "docs" / f"{name}.md").write_text(text)
    return Library(folder)


def test_every_link_picture_and_anchor_leads_somewhere(http):
    assert_manual_is_whole(http)


def test_every_file_of_the_manual_is_a_page(http):
    addresses, _ = crawl(http)
    names = {file.relative_to(ROOT / "docs").with_suffix("").as_posix() for file in (ROOT / "docs").rglob("*.md")}
    assert {f"/-/manual/{name}" for name in names - {"README"}} <= addresses


def test_header_and_articles_link_to_the_manual(http):
    article = http.get("/writing/trio-host", headers=BROWSER).text
    assert 'href="/-/manual"' in article
    assert 'class="cite" href="/-/manual/' in article


def test_each_system_has_a_start_tasks_and_a_reference_in_the_sidebar(http):
    sidebar = http.get("/-/manual", headers=BROWSER).text.partition('<nav class="manual-pages"')[2]
    chapters = sidebar.partition("</nav>")[0].split("<details")[1:]
    parts = [re.findall(r'class="manual-part">(\w+)', chapter) for chapter in chapters]
    assert parts == [["Start", "Tasks", "Reference"]] * 6 + [[], []]


def test_name_of_a_file_leads_to_its_page(http):
    answer = http.get("/-/manual/raft/etcd.md", headers=BROWSER, follow_redirects=True)
    assert answer.url.path == "/-/manual/raft/etcd"
    assert answer.status_code == 200


@pytest.mark.parametrize(
    "address",
    [
        "raft/nothing",
        "project/config.toml",
        "..%2fconfig.toml",
        "files/config.toml",
        "files/deploy/cluster/secrets.env",
        "files/deploy/cluster/redis.conf",
        "files/deploy/..%2fconfig.toml",
        "pictures/..%2f..%2fpackage.json",
    ],
)
def test_other_files_of_the_checkout_are_not_served(http, address):
    assert http.get(f"/-/manual/{address}", headers=BROWSER).status_code == 404


def test_operators_own_file_beside_a_linked_one_is_not_served(tmp_path):
    (tmp_path / "deploy").mkdir()
    (tmp_path / "deploy" / "alerts.yml").write_text("rules")
    (tmp_path / "deploy" / "secrets.env").write_text("TOKEN=1")
    library = library_of(tmp_path, one="# One\n\n[Alerts](../deploy/alerts.yml)")
    assert library.attachment("deploy/alerts.yml") == b"rules"
    with pytest.raises(HttpProblem, match="no page of the manual offers"):
        library.attachment("deploy/secrets.env")


def test_link_to_a_file_that_is_not_served_says_where_the_file_is(tmp_path):
    library = library_of(tmp_path, one="# One\n\nSee [the test](../tests/test_one.py).")
    html = library.document("/-/manual/one").html
    assert html == '<p>See the test <span class="soft">(tests/test_one.py in the repository)</span>.</p>\n'


def test_html_in_a_file_stays_text_apart_from_line_breaks_and_comments(tmp_path):
    library = library_of(tmp_path, one="# One\n\n<!-- hidden -->\n\nA<br>key <NAME>\n\n| a |\n| ---: |\n| 1 |\n")
    html = library.document("/-/manual/one").html
    assert "A<br>key &lt;NAME&gt;" in html
    assert "hidden" not in html
    assert "style=" not in html


def test_html_in_a_pages_code_stays_text_in_a_result(tmp_path):
    library = library_of(tmp_path, one="# One\n\nEmbed the board with `<iframe>`.")
    (result,) = library.search("board").results
    assert result.excerpt == "Embed the <mark>board</mark> with &lt;iframe&gt;."


def test_question_stays_text_and_an_unknown_word_is_named(http):
    page = http.get("/-/manual/search", params={"q": 'backup "<i>xyzzy</i>"'}, headers=BROWSER).text
    assert "<i>" not in page
    assert "The manual does not contain “&lt;i&gt;xyzzy&lt;/i&gt;”. These results are for your other words." in page


def test_too_long_a_question_is_refused(http):
    answer = http.get("/-/manual/search", params={"q": "a " * 300})
    assert answer.status_code == 422
    assert "500 characters" in answer.text


async def test_visitor_who_used_up_the_time_for_searches_can_still_read(monkeypatch, tmp_path):
    monkeypatch.setattr(routes, "_SEARCH_SHARE_MS", RateLimit(per_s=0.001, burst=1))
    async with running_host({}, data_dir=tmp_path, sets=('server.trusted_proxies=["127.0.0.1"]',)) as host:

        async def status(path, address):
            answer = await host.http.get(path, headers={"x-forwarded-for": address}, timeout=60)
            return answer.status_code

        assert await status("/-/manual/search?q=port", "203.0.113.1") == 200
        assert await status("/-/manual/search?q=port", "203.0.113.1") == 429
        assert await status("/-/manual/raft/etcd", "203.0.113.1") == 200
        assert await status("/-/manual/search?q=port", "203.0.113.2") == 200


def test_manual_works_below_a_proxys_path(tmp_path):
    with (
        host_process({}, data_dir=tmp_path, sets=('server.path_prefix="/below"',)) as host,
        httpx.Client(base_url=host.url, timeout=60) as http,
    ):
        addresses, faults = crawl(http, "/below/-/manual")
        assert faults == []
        assert [each for each in addresses if not each.startswith("/below/-/manual")] == []
        assert found(http, "hold_ttl")[0].startswith("/below/-/manual/")


def test_operator_can_switch_the_manual_off(tmp_path):
    with (
        host_process({}, data_dir=tmp_path, sets=("site.manual=false",)) as host,
        httpx.Client(base_url=host.url, headers=BROWSER) as http,
    ):
        for page in ("/", "/writing/trio-host", "/benchmarks"):
            assert 'href="/-/manual' not in http.get(page).raise_for_status().text
        for address in ("", "/raft/etcd", "/search?q=port", "/pictures/frontrow.webp", "/files/deploy/alerts.yml"):
            answer = http.get(f"/-/manual{address}")
            assert answer.status_code == 404
            assert "switched the manual off" in answer.text


def test_first_search_reads_no_page_and_an_edit_is_found_all_the_same(tmp_path, monkeypatch):
    (tmp_path / "deploy").mkdir()
    (tmp_path / "deploy" / "alerts.yml").write_text("rules")
    pages = {"README": "# All\n\n## Tasks\n\n[One](one.md)", "one": "# One\n\nA zebra. [Alerts](../deploy/alerts.yml)"}
    unprepared = library_of(tmp_path, **pages)
    expected = (unprepared.search("zebra"), unprepared.chapters)
    monkeypatch.chdir(tmp_path)
    indexing.main(tmp_path)
    with monkeypatch.context() as patch:
        patch.delattr(markdown, "read_document")
        library = Library(tmp_path)
        assert (library.search("zebra"), library.chapters) == expected
        assert library.attachment("deploy/alerts.yml") == b"rules"
    (tmp_path / "docs" / "one.md").write_text("# One\n\nAn okapi.")
    assert [result.url for result in Library(tmp_path).search("okapi").results] == ["/-/manual/one"]
    indexing.main(tmp_path)
    assert len(list(tmp_path.rglob("*.sqlite"))) == 1
