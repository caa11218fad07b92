"""The guestbook in a real host, as a browser uses it."""

from pathlib import Path

from host.testing import running_host


async def test_signing_shows_the_entry(postgres_url: str, tmp_path: Path) -> None:
    async with running_host({"guestbook": {}}, postgres_url=postgres_url, data_dir=tmp_path) as host:
        page = await host.http.get("/guestbook", follow_redirects=True)
        assert "Nobody has signed yet." in page.text
        assert 'href="/guestbook/static/guestbook.css"' in page.text
        assert (await host.http.get("/guestbook/static/guestbook.css")).status_code == 200
        entry = {"name": "Ada", "text": "<b>Hello</b>"}
        page = await host.http.post("/guestbook/", data=entry, follow_redirects=True)
        assert page.url.path == "/guestbook/"
        assert "Ada" in page.text
        assert "&lt;b&gt;Hello" in page.text


async def test_an_entry_that_is_empty_or_has_a_nul_is_refused(postgres_url: str, tmp_path: Path) -> None:
    async with running_host({"guestbook": {}}, postgres_url=postgres_url, data_dir=tmp_path) as host:
        assert (await host.http.post("/guestbook/", data={"name": "Ada", "text": " "})).status_code == 400
        assert (await host.http.post("/guestbook/", data={"name": "Ada", "text": "a\0b"})).status_code == 400
        assert "Nobody has signed yet." in (await host.http.get("/guestbook/")).text
