"""Who gets into a private site: by a proxy's headers, through a plugin, or as the test kit's person."""

import json
import re
import tomllib
from pathlib import Path

import httpx
import pytest
import redis
from trio_websocket import ConnectionClosed

from host.api import HostError, Person
from host.base.errors import ConfigError
from host.commands.doctor import front_door
from host.config.loading import load_settings
from host.testing import host_process, running_host
from tests.host.sign_in.kit import ADMIN_TOKEN, PROXY_SECRET, open_socket, plugin_file, proxy_sets, signed_in

ADA = signed_in("Ada", "staff", "admins")
MANUAL = Path(__file__).parents[3] / "docs/operating/sign-in.md"
PROXIES = MANUAL.with_name("sign-in-proxies.md")


def site(folder, *sets):
    return running_host(plugin_file(folder), data_dir=folder, sets=(*proxy_sets(folder), *sets))


async def test_headers_count_only_with_the_secret_which_no_app_sees(tmp_path):
    forged = {"remote-id": "ada", "remote-groups": "admins"}
    async with site(tmp_path) as host:
        for headers in (
            forged,
            forged | {"x-proxy-secret": ""},
            forged | {"x-proxy-secret": PROXY_SECRET[:-1]},
            forged | {"authorization": "Basic !a"},
            {"x-proxy-secret": PROXY_SECRET, "x-forwarded-user": "ada"},
            ADA | {"remote-id": "{http.reverse_proxy.header.Remote-User}"},
            {"x-test-person": ""},
            [*signed_in("Bob").items(), ("remote-groups", "admins")],
        ):
            assert (await host.http.get("/who", headers=headers)).status_code == 401, headers
        for options in ({"headers": ADA}, {"headers": forged, "auth": ("ada", PROXY_SECRET)}):
            for path in ("/who", "/app/"):
                seen = (await host.http.get(path, **options)).json()
                assert seen["id"] == "ada"
                assert not re.search("secret|authorization", seen["headers"])
        named = await host.http.get("/-/person", headers=ADA | {"remote-name": "Zoë 李".encode()})
        assert named.json()["person"]["name"] == "Zoë 李"


async def test_a_private_site_lets_only_checks_and_the_admin_token_through(tmp_path):
    async with site(tmp_path, 'sign_in.public_paths=["/who/open"]', "sign_in.login_url=/login?to={next}") as host:
        for path in ("/", "/metrics", "/openapi.json", "/-/overview.json", "/who", "/app/"):
            assert (await host.http.get(path)).status_code == 401, path
            assert (await host.http.get(path, headers={"authorization": f"Bearer {ADMIN_TOKEN}"})).status_code == 200
        for path in ("/livez", "/readyz", "/healthz", "/assets/base.css", "/who/open"):
            assert (await host.http.get(path)).status_code == 200, path
        wrong = await host.http.get("/who", headers={"authorization": "Bearer outdated"})
        assert (wrong.status_code, wrong.json()["detail"]) == (401, "this is not the admin token")
        assert "sign in" in (await host.http.get("/who")).text
        assert (await host.http.options("/")).status_code == 204
        assert (await host.http.get("/who/opener")).status_code == 401
        assert (await host.http.get("/keyed")).json()["stranger"]
        assert not (await host.http.get("/keyed", headers=ADA)).json()["stranger"]
        page = await host.http.get("/who?a=1", headers={"accept": "text/html"})
        assert 'href="/login?to=%2Fwho%3Fa%3D1"' in page.text
        async with open_socket(host, "/-/live/-/events") as socket:
            assert json.loads(await socket.get_message())["status"] == 401


@pytest.mark.parametrize(("url", "link"), [("/login", "/q/login"), ("/q/login", "/q/login"), ("//id/", "//id/")])
async def test_a_page_and_a_program_get_the_same_login_url_below_a_prefix(tmp_path, url, link):
    async with site(tmp_path, "server.path_prefix=/q", f"sign_in.login_url={url}") as host:
        assert f'href="{link}"' in (await host.http.get("/q/who", headers={"accept": "text/html"})).text
        assert (await host.http.get("/q/who")).json()["login_url"] == link


async def test_no_other_spelling_opens_a_private_path(tmp_path):
    async with site(tmp_path, 'sign_in.private_paths=["/app/staff/"]') as host:
        for path in ("staff", "staff/x", "/staff", "%73taff", "x/%2e%2e/staff", "staff/%2e%2e", "staff%0a"):
            assert (await host.http.get(f"/app/{path}")).status_code == 401, path
        assert (await host.http.get("/app/staffing")).status_code == 200


async def test_another_sites_page_does_not_act_as_the_person(tmp_path):
    async with site(tmp_path, 'server.cors_origins=["*", "https://app.example"]') as host:
        for origin, person in (
            ("https://other.example", None),
            ("null", None),
            ("https://app.example", "ada"),
            (host.url, "ada"),
        ):
            headers = ADA | {"origin": origin}
            assert (await host.http.post("/keyed", headers=headers)).json()["id"] == person
            assert (await host.http.post("/who/change", headers=headers)).status_code == (200 if person else 403)


async def test_a_websocket_needs_a_person_and_must_show_one_again(tmp_path):
    async with site(tmp_path, "sign_in.websocket_max_age=1") as host:
        upgrade = {"connection": "upgrade", "upgrade": "websocket", "sec-websocket-version": "13"}
        refused = await host.http.get("/who/socket", headers=upgrade | {"sec-websocket-key": "A" * 22 + "=="})
        assert refused.status_code == 401
        async with open_socket(host, "/who/socket", ADA) as socket:
            assert await socket.get_message() == "Ada"
            with pytest.raises(ConnectionClosed):
                await socket.get_message()


@pytest.mark.slow
def test_workers_pass_the_person_on_and_the_log_names_an_administrator(tmp_path):
    sets = (*proxy_sets(tmp_path), "server.workers=2", "server.path_prefix=/q")
    with host_process(plugin_file(tmp_path), data_dir=tmp_path, sets=sets) as host:
        # Connections that stay open are spread over the workers.
        clients = [httpx.Client(base_url=f"{host.url}/q", trust_env=False, timeout=30) for _ in range(8)]
        for http in clients:
            assert http.get("/who", headers=ADA).json()["id"] == "ada"
            assert http.get("/who").status_code == 401
            assert http.get("/keyed").json()["stranger"]
            assert http.post("/who/change", headers=signed_in("Bob", "admin")).status_code == 401
            assert http.post("/who/change", headers=ADA).status_code == 200
        for http in clients:
            http.close()
    changes = [json.loads(line) for line in host.output if "asks for a change" in line]
    assert [(each["person_name"], each["path"]) for each in changes] == [("Ada", "/who/change")] * 8


async def test_the_manuals_plugin_supplies_the_person_and_lets_nobody_in_when_it_fails(tmp_path, redis_url):
    source = re.search(r"```python\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1]
    plugins = plugin_file(tmp_path) | plugin_file(tmp_path, "sessions", source)
    with redis.from_url(redis_url) as store:
        store.mset({"sessions:good": "ada", "sessions:broken": b"\xff"})
    sets = ('sign_in.private_paths=["/"]',)
    async with running_host(plugins, data_dir=tmp_path, redis_url=redis_url, sets=sets) as host:
        for session, status in (("good", 200), ("unknown", 401), ("broken", 503)):
            assert (await host.http.get("/who", headers={"x-session": session})).status_code == status
        await host.application.supervisor.stop(["sessions"])
        assert (await host.http.get("/who", headers={"x-session": "good"})).status_code == 503
        assert (await host.http.get("/livez")).status_code == 200
    with pytest.raises(ConfigError, match="a sign-in needs this key"):
        async with running_host(plugins, data_dir=tmp_path, redis_url=redis_url):
            pass
    async with running_host(
        plugins, data_dir=tmp_path, redis_url=redis_url, sets=("sign_in.private_paths=[]",)
    ) as host:
        assert (await host.http.get("/who", headers={"x-session": "good"})).json()["id"] == "ada"


async def test_the_test_kits_person_is_no_administrator(tmp_path):
    async with running_host(plugin_file(tmp_path), data_dir=tmp_path) as host:
        assert host.application.dispatcher.sign_in is None
        bob = host.headers_of(Person("bob"))
        assert (await host.http.get("/app/", headers=bob)).json()["id"] == "bob"
        assert (await host.http.post("/who/change", headers=bob)).status_code == 401
        assert (await host.http.post("/who/change")).status_code == 200


@pytest.mark.parametrize(
    "item",
    ["issuer=https://id.example", "audience=x", "id_header=User", 'private_paths=["api"]', 'private_paths=["/a/*"]'],
)
def test_half_a_sign_in_is_a_mistake_in_the_configuration(item):
    with pytest.raises(HostError, match="sign_in"):
        load_settings(None, {}, (f"sign_in.{item}",))


def test_the_manuals_proxy_lets_the_doctor_and_programs_through():
    routes = tomllib.loads(re.search(r"```ini\n(.*?)```", PROXIES.read_text(), re.DOTALL)[1])["skip_auth_routes"]
    assert [path for path in (front_door.PATH, "/mcp", "/v1/models", "/") if not re.match("|".join(routes), path)] == [
        "/"
    ]


@pytest.mark.parametrize(
    ("fetch_site", "is_own"), [("same-origin", True), ("same-site", False), ("cross-site", False), (None, False)]
)
async def test_a_hidden_origin_counts_only_if_the_browser_calls_it_the_same(tmp_path, fetch_site, is_own):
    headers = signed_in("Ada") | {"origin": "null"} | ({"sec-fetch-site": fetch_site} if fetch_site else {})
    async with running_host(plugin_file(tmp_path), data_dir=tmp_path, sets=proxy_sets(tmp_path)) as host:
        assert (await host.http.post("/who", headers=headers)).is_success == is_own
        seen = (await host.http.post("/keyed", headers=headers)).json()
        assert (seen["id"] == "ada") == is_own
        # A mounted framework has a check of its own.
        assert (f"(b'origin', b'{host.url}')" in seen["headers"]) == is_own
