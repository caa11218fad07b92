"""A host that runs one system for real work shows that system at `/`."""

import pytest

from host.site.start_page import only_system
from host.testing import running_host

PAGE = {"plugin": "tide", "path": "/tide", "admin": False}
CARD = {"plugin": "tide", "href": "/tide", "proof_url": ""}


@pytest.mark.parametrize(
    ("states", "cards", "pages", "path"),
    [
        pytest.param({}, [], [PAGE], "/tide", id="no card"),
        pytest.param({}, [CARD], [], None, id="no page"),
        pytest.param({}, [CARD], [PAGE | {"admin": True}], None, id="page for administrators"),
        pytest.param({}, [CARD], [PAGE | {"path": "/tide/{day}"}], None, id="page with a parameter"),
        pytest.param({}, [CARD | {"href": "/tide/today"}], [PAGE], "/tide/today", id="card chooses"),
        pytest.param({}, [CARD | {"href": "/"}], [PAGE], "/tide", id="no loop"),
        pytest.param({}, [CARD | {"proof_url": "/api/tide"}], [PAGE], None, id="demo"),
        pytest.param({"tide": "backoff"}, [CARD], [PAGE], "/tide", id="crashed"),
        pytest.param({"tide": "failed"}, [], [], None, id="never started"),
        pytest.param({"moon": "ready"}, [CARD], [PAGE], "/tide", id="second plugin shows nothing"),
        pytest.param({"moon": "starting"}, [CARD], [PAGE], None, id="second plugin is unknown"),
        pytest.param({"moon": "ready"}, [CARD, CARD | {"plugin": "moon"}], [PAGE], None, id="two systems"),
    ],
)
def test_only_a_single_system_without_a_proof_replaces_the_overview(states, cards, pages, path):
    plugins = [{"name": name, "state": state, "enabled": True} for name, state in ({"tide": "ready"} | states).items()]
    assert only_system(plugins, cards, pages) == path


async def test_browser_is_led_to_the_system_and_programs_get_the_overview(tmp_path):
    plugins = {"gateway": {"demo": False, "use_redis": False, "use_postgres": False}}
    browser = {"accept": "text/html,*/*;q=0.8"}
    async with running_host(plugins, data_dir=tmp_path, sets=("server.path_prefix=/q",)) as host:
        root = host.http.base_url.join("/q/")
        led = await host.http.get(root, headers=browser)
        assert (led.status_code, led.headers["location"]) == (307, "/q/gateway")
        for answer in (await host.http.get(root), await host.http.get(f"{root}?overview", headers=browser)):
            assert (answer.status_code, answer.text.count("<proof-card")) == (200, 1)
            assert "enabled=true" not in answer.text.replace(" ", "")
