"""What the pages say about their author, and what a chat shows for a link to them."""

import html
import re
from pathlib import Path

import httpx
import pytest
from pydantic import ValidationError

from host.config.settings import SiteSettings
from host.testing import host_process

PROXY = {"host": "quartet.example", "x-forwarded-proto": "https", "x-forwarded-for": "203.0.113.1"}


@pytest.mark.parametrize("prefix", ["", "/below"])
def test_previews_have_whole_addresses_behind_a_proxy(tmp_path: Path, prefix: str) -> None:
    proxy = ('allowed_hosts=["quartet.example"]', 'trusted_proxies=["127.0.0.1"]', f'path_prefix="{prefix}"')
    credit = ("site.author=Ada <b>", "site.repository=https://code.example/q") if prefix else ()
    with (
        host_process({}, data_dir=tmp_path, sets=(*(f"server.{each}" for each in proxy), *credit)) as host,
        httpx.Client(base_url=host.url + prefix, headers=PROXY) as http,
    ):
        for path in ("/", "/writing/trio-host", "/-/plugins?a=1&b=%22"):
            page = http.get(path).text
            said = {name: html.unescape(text) for name, text in re.findall(r'"og:(\w+)" content="([^"]+)"', page)}
            assert said["url"] == f"https://quartet.example{prefix}{path}"
            assert said["image"] == f"https://quartet.example{prefix}/assets/preview.jpg"
            assert f"<title>{said['title']} · " in html.unescape(page)
            assert said["description"]
            assert ("on Trio, by Ada &lt;b&gt;." if credit else "on Trio. ") in page
            assert (">Source code</a>" in page) == bool(credit)
        picture = http.get("/assets/preview.jpg")
        assert (picture.headers["content-type"], picture.content[:2]) == ("image/jpeg", b"\xff\xd8")


@pytest.mark.parametrize(
    "keys",
    [
        {"repository": "javascript:alert(1)"},
        {"repository": "code.example/q"},
        {"repository": "https://ada:secret@code.example/q"},
        {"author_url": "https://ada.example"},
    ],
)
def test_a_link_that_cannot_be_shown_is_refused(keys: dict[str, str]) -> None:
    with pytest.raises(ValidationError):
        SiteSettings(**keys)
