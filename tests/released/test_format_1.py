"""What the first release stored is opened whole by today's version. `format_1/README.md` says what the files are."""

import json
import subprocess
from pathlib import Path

import httpx
import pytest

from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user
from host.testing import host_process
from plugins.raft.process.local import local_group
from tests.archives import unpack
from tests.released.reading import ADMIN, CENTURY, quartet, upgraded_config
from tests.waiting import wait_until

pytestmark = pytest.mark.slow

FILES = Path(__file__).parent / "format_1"
BOARD = "workshop-1-1797573639"
DECLINED = "603f1a42-ea4b-4a4a-a600-517e02bcb7ac"


@pytest.fixture(scope="module")
def host_url(module_postgres_url, redis_server_url, tmp_path_factory):
    """A host on the dump, restored into an empty database."""
    pg_restore = find_postgres(server_user(), None).folder / "pg_restore"
    dump = FILES / "format-1.dump"
    subprocess.run([pg_restore, "--no-owner", "--exit-on-error", "-d", module_postgres_url, dump], check=True)
    # By default a host deletes a board that nobody has opened for 30 days.
    plugins = {"frontrow": {}, "liveboard": {"room_ttl": CENTURY}, "gateway": {"use_postgres": True}}
    servers = {"postgres_url": module_postgres_url, "redis_url": redis_server_url}
    with host_process(plugins, data_dir=tmp_path_factory.mktemp("host"), **servers) as host:
        yield host.url


def get(url: str) -> httpx.Response:
    return httpx.get(url, headers=ADMIN, timeout=60).raise_for_status()


def test_orders_have_their_seats_states_and_money(host_url):
    orders = json.loads((FILES / "orders.json").read_text())
    assert sorted(order["state"] for order in orders.values()) == ["confirmed"] * 4 + ["held", "refunded"]
    for order_id, order in orders.items():
        today = get(f"{host_url}{order['url']}").json()
        if order_id == DECLINED:
            # Nobody paid it while the data lay there: its time is over as soon as a host looks.
            assert today["state"] in ("held", "expired")
            changes = ("state", "reason", "left_ms", "steps")
            order, today = ({k: v for k, v in known.items() if k not in changes} for known in (order, today))
        assert {key: today[key] for key in order} == order


def test_export_has_the_same_lines(host_url):
    exported = get(f"{host_url}/api/frontrow/orders.csv").text.splitlines()
    lines = (FILES / "orders.csv").read_text().splitlines()
    assert len(exported) == len(lines) == 7
    assert [line for line in exported if DECLINED not in line] == [line for line in lines if DECLINED not in line]


def test_stampede_has_its_verdict(host_url):
    (run,) = get(f"{host_url}/api/frontrow/runs").json()["runs"]
    assert (run["verdict"], run["buyers"], run["booked"], run["rejected"], run["oversold"]) == (
        "holds",
        1000,
        1,
        999,
        0,
    )
    assert get(f"{host_url}{run['api_url']}").json()["verdict"] == "holds"


def test_events_are_on_sale(host_url):
    events = {event["name"]: event for event in get(f"{host_url}/api/frontrow/events").json()["events"]}
    assert {name: event["seats"] for name, event in events.items()} == {
        "Opening night": 96,
        "The Late Show": 400,
        "Harbour Lights Tour": 20000,
        "First Night": 30,
    }
    assert {event["state"] for event in events.values()} == {"open"}


def test_virtual_key_is_known(host_url):
    (key,) = get(f"{host_url}/api/gateway/keys").json()["keys"]
    assert (key["name"], key["models"], key["budget_usd"]) == ("alice", ["demo"], 5.0)


def test_board_has_its_revision_digest_and_certificate(host_url):
    certificate = json.loads((FILES / "certificate.json").read_text())
    board = get(f"{host_url}/api/liveboard/rooms/{BOARD}").json()
    assert board["rev"] == 27
    assert board["digest"] == "c43fb8a4da56196f2ab5c083d9d39151c432f0883e1ba0a60a2fa4fbfb6c2a6c"
    assert get(f"{host_url}/api/liveboard/rooms/{BOARD}/certificate").json() == certificate


def test_certificate_is_verified():
    assert "c43fb8a4da56196f" in quartet("liveboard", "verify", FILES / "certificate.json")


def test_configuration_is_accepted(tmp_path):
    quartet("check-config", "--config", upgraded_config(FILES / "config.toml", tmp_path))


def read(http, path):
    """A busy machine can unseat the leader, and the node answers 503 until there is a new one."""
    return wait_until(lambda: (answer := http.get(path)).status_code != 503 and answer)


def test_raft_group_has_its_keys(tmp_path):
    unpack(FILES / "raft-group.tar.gz", tmp_path)
    with local_group(tmp_path) as group, httpx.Client(base_url=group.urls[group.leader()], timeout=60) as http:
        for number in range(1, 300):
            if number % 10:
                assert read(http, f"/kv/key-{number}").json()["value"] == f"value-{number}"
