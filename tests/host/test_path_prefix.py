"""The site below a path of a proxy: its addresses get the prefix, and what people typed does not."""

import gzip
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import httpx
import pytest
import trio

from host.asgi import Request, Router, html_response, json_response
from host.asgi.event_stream import EventStream
from host.asgi.websocket import WebSocket
from host.descriptors import Mount
from host.http.dispatcher import Dispatcher
from host.http.event_sockets import event_sockets
from host.http.guards.forwarded import TrustedProxies
from host.http.pages.cached_document import CachedDocument
from host.http.pages.static import StaticFolder
from host.path_prefix.app import FORWARDED, PathPrefix
from host.path_prefix.links import Links, is_prefix
from host.testing import running_host
from tests.host.http.server.proxies_kit import caddyfile, nginx_conf, running
from tests.host.http.serving import serving
from tests.needs import needed
from tests.ports import free_port

MOUNTS = ("/", "/tide", "/api/tide", "/assets", "/-/live")
LINKS = Links("/quartet", MOUNTS)
SCRIPT = b"""
import { html } from "/assets/dom.js";
const API = '/api/tide', one = `/api/tide/${id}`, any = "/api/" + name;
const whole = `${location.origin}/tide`, socket = `${origin.replace(/^http/, "ws")}/tide`;
const part = `${base}/tide`;
const theirs = "/elsewhere", half = 1 / 2, text = "a/tide", cdn = "//assets/x.js";
"""
CHANGED = b"""
import { html } from "/quartet/assets/dom.js";
const API = '/quartet/api/tide', one = `/quartet/api/tide/${id}`, any = "/quartet/api/" + name;
const whole = `${location.origin}/quartet/tide`, socket = `${origin.replace(/^http/, "ws")}/quartet/tide`;
const part = `${base}/tide`;
const theirs = "/elsewhere", half = 1 / 2, text = "a/tide", cdn = "//assets/x.js";
"""


@pytest.mark.parametrize(
    ("change", "before", "after"),
    [
        (LINKS.script, SCRIPT, CHANGED),
        (LINKS.style, b'url("/assets/a.woff2") url(b.png)', b'url("/quartet/assets/a.woff2") url(b.png)'),
        (LINKS.document, b'{"url": "/tide/7", "edit_url":"/"}', b'{"url": "/quartet/tide/7", "edit_url":"/"}'),
        (LINKS.document, b'{"title":"/tide","text":"\\"url\\":\\"/tide\\""}', None),
        (LINKS.document, b'{"url":"https://tide.example/tide"}', None),
        (LINKS.document, b'{"openapi":"3.1.0"}', b'{"servers":[{"url":"/quartet"}],"openapi":"3.1.0"}'),
        (
            LINKS.problem,
            b'{"queue":"/api/tide/q","detail":"/tide is full"}',
            b'{"queue":"/quartet/api/tide/q","detail":"/tide is full"}',
        ),
    ],
)
def test_only_the_sites_own_addresses_get_the_prefix(
    change: Callable[[bytes], bytes], before: bytes, after: bytes | None
) -> None:
    assert change(before) == (before if after is None else after)
    assert change(change(before)) == change(before) or before.startswith(b'{"openapi"')


def test_a_page_keeps_what_people_typed() -> None:
    page = (
        b'<a href="/">home</a> <a href="/tide?x=/tide">/tide</a> <form action="/api/tide"> <input value="/tide">'
        b'<img src="//cdn.example/x"> <pre data-origin="http://h">curl http://h/api/tide</pre> http://h.example/tide'
        b'<script>go("/tide")</script>'
    )
    assert LINKS.page(page, b"http://h") == (
        b'<a href="/quartet/">home</a> <a href="/quartet/tide?x=/tide">/tide</a> <form action="/quartet/api/tide"> '
        b'<input value="/tide"><img src="//cdn.example/x"> <pre data-origin="http://h">curl http://h/quartet/api/tide'
        b'</pre> http://h.example/tide<script>go("/quartet/tide")</script>'
    )


@pytest.mark.parametrize("text", ["", "/", "quartet", "/quartet/", "//evil.example", "/a/../b", '/"onload=x', "/a b"])
def test_a_prefix_that_is_none_is_refused(text: str) -> None:
    assert not is_prefix(text)


def make_app(folder: Path) -> Dispatcher:
    """A site with a file, a document with a tag, events, a WebSocket, a redirect and a cookie."""
    (folder / "app.js").write_bytes(SCRIPT + b"// " + b"x" * 2000)
    router, document = Router(), CachedDocument(b'{"url":"/tide"}' + b" " * 2000)

    @router.get("/tide")
    async def page(request: Request) -> Any:
        return html_response('<a href="/tide">tide</a>', headers=[(b"set-cookie", b"a=b; Path=/tide")])

    @router.get("/tide/document")
    async def tagged(request: Request) -> Any:
        return document.answer(request, [])

    @router.get("/tide/moved")
    async def moved(request: Request) -> Any:
        return json_response({"path": request.path}, 303, {"Location": "/tide"})

    @router.get("/tide/events")
    async def events(request: Request) -> None:
        async with EventStream(request.scope, request.receive, request.send, trio.Event()) as stream:
            await stream.send({"url": "/tide"})

    @router.websocket("/tide/socket")
    async def echo(request: Request) -> None:
        async with WebSocket(request.scope, request.receive, request.send) as socket:
            async for text in socket:
                await socket.send(text)

    dispatcher = Dispatcher()
    dispatcher.mount(
        "tide", [Mount("/tide", router), Mount("/api/tide", router), Mount("/assets", StaticFolder(folder, "/assets"))]
    )
    dispatcher.mount("host", [event_sockets(dispatcher)])
    return dispatcher


def strip(configuration: str) -> str:
    """The proxy takes the prefix off, and says so."""
    if "server {" in configuration:
        configuration = configuration.replace("proxy_pass http://quartet;", "proxy_pass http://quartet/;")
        return configuration.replace(
            "proxy_http_version", "proxy_set_header X-Forwarded-Prefix /quartet;\nproxy_http_version"
        )
    configuration = configuration.replace("handle /quartet/*", "handle_path /quartet/*")
    return configuration.replace("flush_interval -1", "flush_interval -1\nheader_up X-Forwarded-Prefix /quartet")


@pytest.mark.parametrize("strips", [False, True], ids=["keeps", "strips"])
@pytest.mark.parametrize(("proxy", "configure"), [("caddy", caddyfile), ("nginx", nginx_conf)])
async def test_a_site_below_a_path_of_a_proxy(proxy: str, configure: Any, strips: bool, tmp_path: Path) -> None:
    needed(proxy, "apt install caddy nginx-light")
    (tmp_path / "files").mkdir()
    dispatcher = make_app(tmp_path / "files")
    app = PathPrefix(dispatcher, FORWARDED if strips else "/quartet", dispatcher.paths)
    port = free_port()
    async with serving(TrustedProxies(app, ["127.0.0.1/32"]), engine_name="native") as server:
        command = configure(tmp_path, port, f"127.0.0.1:{server.port}")
        path = tmp_path / ("Caddyfile" if proxy == "caddy" else "nginx.conf")
        text = path.read_text().replace("location / {", "location /quartet/ {")
        text = text.replace("    reverse_proxy", "    handle /quartet/* {\n    reverse_proxy")
        path.write_text(strip(text + "}" * (proxy == "caddy")) if strips else text + "}" * (proxy == "caddy"))
        site = f"https://localhost:{port}/quartet"
        async with (
            running(command, port, tmp_path),
            httpx.AsyncClient(verify=False, timeout=30, follow_redirects=False) as client,
        ):
            page = await client.get(f"{site}/tide")
            assert page.text == '<a href="/quartet/tide">tide</a>'
            assert page.headers["set-cookie"] == "a=b; Path=/quartet/tide"
            assert page.headers["content-length"] == str(len(page.content))
            moved = await client.get(f"{site}/tide/moved")
            assert (moved.headers["location"], moved.json()) == ("/quartet/tide", {"path": "/tide/moved"})
            script = await client.get(f"{site}/assets/app.js")
            assert script.content.startswith(CHANGED)
            for answer in (script, await client.get(f"{site}/tide/document")):
                assert answer.headers["content-encoding"] == "gzip"
                again = await client.get(answer.url, headers={"if-none-match": answer.headers["etag"]})
                assert (again.status_code, again.headers["etag"]) == (304, answer.headers["etag"])
            assert 'data: {"url":"/quartet/tide"}' in (await client.get(f"{site}/tide/events")).text
            assert (await client.get(f"https://localhost:{port}/tide")).status_code in (200, 404)


async def test_a_prefix_is_believed_from_a_trusted_proxy_alone(tmp_path: Path) -> None:
    dispatcher = make_app(tmp_path)
    app = PathPrefix(dispatcher, FORWARDED, dispatcher.paths)
    for trusted, href in (("127.0.0.1/32", "/other/tide"), ("192.0.2.1/32", "/tide")):
        async with (
            serving(TrustedProxies(app, [trusted]), engine_name="native") as server,
            httpx.AsyncClient() as client,
        ):
            url = f"http://127.0.0.1:{server.port}/tide"
            said = {"x-forwarded-prefix": "/other"}
            assert f'"{href}"' in (await client.get(url, headers=said)).text
            said = {"x-forwarded-prefix": '/"onclick="x'}
            assert '"/tide"' in (await client.get(url, headers=said)).text


async def test_a_large_document_is_changed_and_kept_as_it_was_packed(tmp_path: Path) -> None:
    seats = json.dumps({"url": "/tide", "seats": list(range(60_000))}).encode()
    document = CachedDocument(seats)
    router = Router()

    @router.get("/tide")
    async def large(request: Request) -> Any:
        return document.answer(request, [])

    dispatcher = Dispatcher()
    dispatcher.mount("tide", [Mount("/tide", router)])
    async with (
        serving(PathPrefix(dispatcher, "/quartet", dispatcher.paths), engine_name="native") as server,
        httpx.AsyncClient(base_url=f"http://127.0.0.1:{server.port}") as client,
    ):
        for _ in range(2):
            async with client.stream("GET", "/quartet/tide") as answer:
                raw = b"".join([part async for part in answer.aiter_raw()])
            assert gzip.decompress(raw) == seats.replace(b'"/tide"', b'"/quartet/tide"')


async def test_a_host_with_a_prefix_serves_its_pages_and_its_api_document(tmp_path: Path) -> None:
    async with running_host({}, data_dir=tmp_path, sets=('server.path_prefix="/quartet"',)) as host:
        home = (await host.http.get("/quartet/")).text
        assert 'href="/quartet/assets/tokens.css"' in home
        assert 'href="/assets' not in home
        document = (await host.http.get("/quartet/openapi.json")).json()
        assert document["servers"] == [{"url": "/quartet"}]
        assert "/livez" in document["paths"]


async def test_a_page_that_is_sent_by_its_file_name_keeps_its_head() -> None:
    sent = []

    async def app(scope, receive, send) -> None:
        await send({"type": "http.response.start", "status": 200, "headers": [(b"content-type", b"text/html")]})
        await send({"type": "http.response.pathsend", "path": "page.html"})

    async def send(message) -> None:
        sent.append(message["type"])

    scope = {"type": "http", "method": "GET", "scheme": "http", "path": "/town/page", "headers": []}
    await PathPrefix(app, "/town", list)(scope, None, send)
    assert sent == ["http.response.start", "http.response.pathsend"]
