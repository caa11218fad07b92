"""A browser's session of the administrator: where its cookie counts, and when it ends."""

import json
import time

import httpx
import pytest
import trio
from trio_websocket import ConnectionClosed

from host.sign_in.admin import passes
from host.sign_in.admin.passes import LINK_S, SESSION_S, Passes
from host.testing import ADMIN_HEADERS, host_process, running_host
from tests.admin import TOKEN, session_cookie
from tests.closed_port import CLOSED
from tests.host.sign_in.kit import WITNESS, open_socket, plugin_file, proxy_sets, signed_in
from tests.waiting import eventually

SIGN_IN = "/-/admin/sign-in"
OTHER_PORT = "http://127.0.0.1:3000"
# Like `/v1`, the mount `/keyed` serves programs and other sites.
TELLING = WITNESS.replace("def quartet_routes():", "def quartet_routes(ctx):").replace(
    '    yield Mount("/who"',
    """
    async def tell(request):
        return json_response(ctx.is_admin(request.scope))

    for path in ("/who/admin", "/keyed/admin"):
        router.add("GET", path, tell)
        router.add("POST", path, tell)
    yield Mount("/who\"""",
)


@pytest.fixture
async def host(tmp_path):
    sets = (f'server.cors_origins=["{OTHER_PORT}"]',)
    async with running_host(plugin_file(tmp_path, source=TELLING), data_dir=tmp_path / "data", sets=sets) as opened:
        yield opened


async def ask(url, path, method="GET", body=None, **headers):
    """A request of a client that has no other secret than these headers."""
    named = {name.replace("_", "-"): value for name, value in headers.items()}
    async with httpx.AsyncClient(base_url=url, timeout=30) as http:
        return await http.request(method, path, json=body, headers=named)


async def is_admin(url, cookie):
    answer = await ask(url, "/-/admin", cookie=cookie)
    return answer.status_code == 200


def new_cookie():
    return "=".join(session_cookie())


def new_code():
    return Passes(TOKEN).new_link("").partition("#")[2]


async def test_link_gives_one_session_whose_cookie_is_not_the_token(host):
    link = {"link": new_code()}
    first = await ask(host.url, SIGN_IN, "POST", link)
    second = await ask(host.url, SIGN_IN, "POST", link)
    assert (first.status_code, second.status_code) == (200, 403)
    cookie, *attributes = first.headers["set-cookie"].split("; ")
    assert {"HttpOnly", "SameSite=Lax", f"Max-Age={SESSION_S}"} <= set(attributes)
    assert TOKEN not in cookie
    assert await is_admin(host.url, cookie)


async def test_no_secret_stands_for_another(host):
    name, session = session_cookie()
    assert not await is_admin(host.url, f"{name}={new_code()}")
    assert not await is_admin(host.url, f"{name}={TOKEN}")
    assert not await is_admin(host.url, f"{name}={Passes('the token of another site').new_session()}")
    for link in (session, TOKEN, "", "é.\0"):
        assert (await ask(host.url, SIGN_IN, "POST", {"link": link})).status_code == 403
    assert (await ask(host.url, "/-/admin", authorization=f"Bearer {session}")).status_code in (401, 403)
    renewal = await ask(host.url, SIGN_IN, "POST", {}, cookie=new_cookie(), origin=host.url)
    assert renewal.status_code == 401


@pytest.mark.parametrize(("kind", "lifetime_s"), [("link", LINK_S), ("session", SESSION_S)])
def test_pass_ends_with_its_lifetime(monkeypatch, kind, lifetime_s):
    text = new_code() if kind == "link" else session_cookie()[1]
    began = time.time()
    for age_s, is_valid in ((lifetime_s - 60, True), (lifetime_s + 1, False)):
        monkeypatch.setattr(passes.time, "time", lambda age_s=age_s: began + age_s)
        assert (Passes(TOKEN).read(kind, text) is not None) is is_valid


async def test_cookie_counts_only_for_the_sites_own_pages_and_for_opening_a_page(host):
    opened = {"sec_fetch_site": "same-site", "sec_fetch_dest": "document"}
    cases = [
        ("POST", "/who/admin", {"origin": host.url}, True),
        ("POST", "/keyed/admin", {"origin": host.url}, True),
        ("GET", "/keyed/admin", {"sec_fetch_site": "same-origin", "sec_fetch_dest": "empty"}, True),
        ("GET", "/keyed/admin", {"referer": f"{host.url}/page"}, True),
        ("GET", "/who/admin", opened, True),
        ("POST", "/who/admin", {"origin": OTHER_PORT}, False),
        ("GET", "/who/admin", {"origin": OTHER_PORT}, False),
        ("POST", "/who/admin", {}, False),
        ("GET", "/who/admin", {"sec_fetch_site": "same-site", "sec_fetch_dest": "script"}, False),
        ("POST", "/keyed/admin", {"origin": OTHER_PORT}, False),
        ("POST", "/keyed/admin", {"origin": "null"}, False),
        ("GET", "/keyed/admin", opened, False),
        ("GET", "/keyed/admin", {"referer": f"{OTHER_PORT}/page"}, False),
    ]
    for method, path, headers, counts in cases:
        answer = await ask(host.url, path, method, cookie=new_cookie(), **headers)
        assert answer.json() is counts, (method, path, headers)


async def test_websocket_of_another_port_has_no_session(host):
    for origin, status in ((host.url, 406), (OTHER_PORT, 401)):
        async with open_socket(host, "/-/live/-/admin", {"cookie": new_cookie(), "origin": origin}) as socket:
            head = json.loads(await socket.get_message())
        # A path that is no event stream answers an administrator with 406.
        assert head["status"] == status


async def test_plugin_sees_no_administrators_cookie(host):
    answer = await ask(host.url, "/who", cookie=f"theme=dark; {new_cookie()}; quartet_admin_neighbour=secret")
    assert "theme=dark" in answer.text
    assert "quartet_admin" not in answer.text


async def test_sign_out_ends_copies_of_the_cookie_and_their_streams_but_no_other_session(host):
    cookie, other = new_cookie(), new_cookie()
    async with open_socket(host, "/-/live/-/events", {"cookie": cookie, "origin": host.url}) as socket:
        await socket.get_message()
        answer = await ask(host.url, "/-/sign-out", "POST", cookie=cookie, origin=host.url)
        with pytest.raises(ConnectionClosed), trio.fail_after(30):  # noqa: PT012
            while True:
                await socket.get_message()
    assert "Max-Age=0" in answer.headers["set-cookie"]
    assert not await is_admin(host.url, cookie)
    assert await is_admin(host.url, other)


async def test_new_sign_in_ends_the_session_that_the_browser_had(host):
    cookie = new_cookie()
    await ask(host.url, SIGN_IN, "POST", {"link": new_code()}, cookie=cookie, origin=host.url)
    assert not await is_admin(host.url, cookie)


async def test_person_of_an_admin_group_cannot_begin_a_session_that_would_outlast_the_group(tmp_path):
    async with running_host({}, data_dir=tmp_path, sets=proxy_sets(tmp_path)) as host:
        answer = await host.http.post(SIGN_IN, json={}, headers=signed_in("Ada", "admins"))
    assert answer.status_code == 401


async def test_session_opens_a_private_site_and_a_persons_sign_out_ends_it(tmp_path):
    sets = [item for item in proxy_sets(tmp_path) if not item.startswith("admin.token")]
    async with running_host({}, data_dir=tmp_path, sets=tuple(sets)) as host:
        assert (await host.http.get(SIGN_IN)).status_code == 200
        await host.http.post(SIGN_IN, json={"link": new_code()})
        cookie = "=".join(*host.http.cookies.items())
        assert (await host.http.get("/-/plugins.json")).status_code == 200
        await host.http.post("/-/sign-out", headers=signed_in("Ada") | {"origin": host.url})
        assert not await is_admin(host.url, cookie)


async def test_hosts_with_one_token_share_sessions_used_links_and_sign_outs(postgres_url, tmp_path):
    async with (
        running_host({}, postgres_url=postgres_url, data_dir=tmp_path / "a") as first,
        running_host({}, postgres_url=postgres_url, data_dir=tmp_path / "b") as second,
    ):
        assert await is_admin(first.url, new_cookie()), "the table does not exist yet"
        link = {"link": new_code()}
        answer = await ask(first.url, SIGN_IN, "POST", link)
        cookie = answer.headers["set-cookie"].partition(";")[0]
        assert (await ask(second.url, SIGN_IN, "POST", link)).status_code == 403
        assert await is_admin(second.url, cookie)
        await ask(first.url, "/-/sign-out", "POST", cookie=cookie, origin=first.url)

        async def has_ended():
            return not await is_admin(second.url, cookie)

        await eventually(has_ended)


@pytest.mark.slow
async def test_without_its_postgres_a_host_keeps_sessions_and_takes_the_token_but_no_link(tmp_path):
    async with running_host({}, postgres_url=f"postgresql://{CLOSED}/away", data_dir=tmp_path) as host:
        assert await is_admin(host.url, new_cookie())
        assert (await ask(host.url, SIGN_IN, "POST", {}, **ADMIN_HEADERS)).status_code == 200
        assert (await ask(host.url, SIGN_IN, "POST", {"link": new_code()})).status_code == 503


@pytest.mark.slow
def test_session_reaches_a_plugin_that_runs_in_another_worker(tmp_path):
    plugins = plugin_file(tmp_path, source=TELLING)
    with host_process(plugins, data_dir=tmp_path / "data", sets=("server.workers=2",)) as host:
        headers = {"cookie": new_cookie(), "origin": host.url}
        answers = [httpx.post(f"{host.url}/who/admin", headers=headers).json() for _ in range(20)]
    assert answers == [True] * 20
