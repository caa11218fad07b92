"""A board's key reaches no log. The judge is nginx with its default log format, which has the query and Referer."""

import pytest
from playwright.sync_api import expect

from host.testing import host_process
from tests.browser.conftest import KEEPING
from tests.browser.liveboard import BOARD, choose, draw, drop_images, settle, wait_until
from tests.browser.liveboard_files import PNG
from tests.browser.people import COOKIES, shared_link, sign_in
from tests.host.sign_in.kit import plugin_file
from tests.needs import needed
from tests.ports import free_port
from tests.soak.cluster.programs import Program

pytestmark = pytest.mark.browser

NGINX = """
daemon off;
user root;
pid {folder}/pid;
events {{}}
http {{
  access_log {folder}/access.log;
  client_body_temp_path {folder}/body;
  proxy_temp_path {folder}/proxy;
  fastcgi_temp_path {folder}/fastcgi;
  uwsgi_temp_path {folder}/uwsgi;
  scgi_temp_path {folder}/scgi;
  server {{
    listen 127.0.0.1:{port};
    location / {{
      proxy_pass {upstream};
      proxy_http_version 1.1;
      proxy_set_header Host $http_host;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header Connection $http_connection;
    }}
  }}
}}
"""
IS_KEPT = "() => caches.match('/liveboard/lobby', { ignoreVary: true }).then(Boolean)"


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    return tmp_path_factory.mktemp("logs")


@pytest.fixture(scope="module")
def host(module_postgres_url, redis_server_url, folder):
    plugins = {"liveboard": {"embed_origins": ["https://wiki.example"]}} | plugin_file(folder, "cookies", COOKIES)
    sets = ('sign_in.private_paths=["/liveboard/private"]', "log.access=full")
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(plugins, data_dir=folder, sets=sets, **servers) as process:
        yield process


@pytest.fixture(scope="module")
def host_url(host, folder):
    needed("nginx", "apt install nginx")
    port = free_port()
    configuration = folder / "nginx.conf"
    configuration.write_text(NGINX.format(folder=folder, port=port, upstream=host.url))
    nginx = Program("nginx", folder, port, ["nginx", "-p", str(folder), "-e", "stderr", "-c", str(configuration)])
    nginx.start()
    yield f"http://127.0.0.1:{port}"
    nginx.kill()


def work_on_board(page):
    """Makes the page load its tools, its workers and an image, before and after a reload."""
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    draw(page, (300, 300), (400, 350))
    drop_images(page, PNG)
    expect(page.locator(BOARD)).to_have_attribute("data-rev", "2")
    wait_until(page, IS_KEPT)
    page.reload()
    with page.expect_response(lambda answer: "/qr-code" in answer.url and answer.ok):
        shared_link(page)
    settle(page)
    choose(page, "rooms")
    expect(page.locator("#my-boards")).to_contain_text("does not expire")
    page.keyboard.press("Escape")


@pytest.mark.parametrize("name", ["ada", None], ids=["person", "visitor"])
@pytest.mark.parametrize("mark", ["?", "#"], ids=["query", "fragment"])
def test_only_the_first_request_of_a_link_with_the_key_in_its_query_is_logged(open_page, host, folder, name, mark):
    page = open_page("/", allowed=("401", "404"), **KEEPING).page
    made = page.request.post("/api/liveboard/rooms", data={}).json()
    if name:
        sign_in(page, name)
    key = made["edit_key"]
    ending = f"{mark}key={key}"
    board = f"/liveboard/{made['room']}{ending}"
    assert key not in page.goto(board).text()
    work_on_board(page)
    page.get_by_role("button", name="Menu").click()
    page.get_by_role("link", name="Quartet home").click()
    page.wait_for_url("/")
    page.go_back()
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")

    embedded = f"/liveboard/-/embed/{made['room']}{ending}"
    page.goto(embedded)
    expect(page.locator(BOARD)).to_have_attribute("data-state", "live")
    page.context.clear_cookies()
    problems = [f"/liveboard/{made['room']}/mistyped{ending}", f"/liveboard/private{ending}"]
    for problem in problems:
        page.goto(problem)
        page.get_by_role("link", name="Quartet", exact=True).click()
        page.wait_for_url("/")
    # nginx logs a socket when it closes.
    page.close()

    keys = [made[f"{link}_key"] for link in ("owner", "edit", "view")]
    lines = (folder / "access.log").read_text().splitlines()
    leaks = [line for line in lines if any(each in line for each in keys)]
    assert [line.split()[6] for line in leaks] == ([board, embedded, *problems] if mark == "?" else [])
    assert not any(each in "".join(host.output) for each in keys)
