"""Today's version opens what release 0.1.2 stored, and finishes its work. `format_3/README.md` lists the files."""

import json
import uuid
from contextlib import ExitStack
from pathlib import Path

import httpx
import psycopg
import pytest

from host.testing import started_host
from plugins.raft.process.local import LocalGroup, local_group
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.reading import CENTURY, known_part, pdf_texts, quartet
from tests.waiting import wait_until

FILES = Path(__file__).parent / "format_3"
HOST, GROUP = (json.loads((FILES / f"{name}.json").read_bytes()) for name in ("host", "raft"))
ORDERS, BOARD, BATCH = HOST["orders"], HOST["board"], HOST["batch"]
API, OFFICE, ROOM = "/api/frontrow", "/frontrow/office", f"/api/liveboard/rooms/{BOARD['room']}"
SETTINGS = (
    "server.port=0",
    "plugins.frontrow.samples=false",
    "plugins.gateway.use_postgres=true",
    "plugins.gateway.providers_from_environment=false",
    f"plugins.gateway.batches.kept={CENTURY}",
    f"plugins.gateway.stored_responses.kept={CENTURY}",
    f"plugins.liveboard.site_ttl={CENTURY}",
)
# No setting extends these deadlines. The statements run before any migration, so they need only format 3.
MORE_TIME = f"""
UPDATE frontrow.orders SET pay_by = now() + interval '1 hour', try_at = now() + interval '1 hour'
 WHERE id IN ('{ORDERS["not paid yet"]}', '{ORDERS["card refused"]}');
UPDATE gateway.batches SET about = about || jsonb_build_object('expires_at', extract(epoch FROM now())::bigint + 3600);
"""


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory):
    """A client of a host with the release's configuration and data folder, after `quartet restore` of its backup."""
    folder, config = tmp_path_factory.mktemp("host"), FILES / "config.toml"
    extract("data-folder.tar.gz", folder)
    sets = (*SETTINGS, f"data.dir={folder}", f"postgres.url={module_postgres_url}", f"redis.url={redis_server_url}")
    quartet("restore", FILES / "format-3.dump", "--config", config, *(f"--set={item}" for item in sets))
    with psycopg.connect(module_postgres_url) as connection:
        connection.execute(MORE_TIME)
    with started_host(config, sets=sets) as host, httpx.Client(base_url=host.url, timeout=60) as client:
        token = client.get(f"{OFFICE}/sign-in").text.split('name="form_token" value="')[1].partition('"')[0]
        account = {"name": "organiser", "password": HOST["password"], "form_token": token}
        assert client.post(f"{OFFICE}/sign-in", data=account).status_code == 303
        yield client


def test_orders_tickets_response_and_recording_are_as_released(site):
    for path, released in HOST["answers"].items():
        today = site.get(path, headers=bearer("main") if path.startswith("/v1") else None).json()
        assert known_part(today, released) == released, path


def test_invoices_and_the_shop_keep_their_texts(site):
    for name, released in HOST["invoices"].items():
        assert pdf_texts(site.get(f"{OFFICE}/orders/{ORDERS[name]}/invoice.pdf").content) == released, name
    assert "Sample terms." in site.get("/frontrow/shop/terms").text


def test_used_ticket_is_refused_and_the_other_admits_once(site):
    def scan(code):
        body = {"device": str(uuid.uuid4()), "door": "East", "code": code}
        return site.post(f"/frontrow/door/api/events/{HOST['event']}/admissions", json=body).json()["verdict"]

    assert [scan(HOST[f"{name}_ticket"]) for name in ("used", "unused", "unused")] == ["used", "admitted", "used"]


def test_unpaid_orders_can_be_paid_or_expire(site):
    for name in ("not paid yet", "card refused"):
        paid = site.post(f"{API}/orders/{ORDERS[name]}/payment", json={"card": "ok"}).json()
        assert (paid["state"], paid["captured"]) == ("confirmed", 3000), name
        assert site.get(f"{OFFICE}/orders/{ORDERS[name]}/invoice.pdf").status_code == 200
    path = f"{API}/orders/{ORDERS['card refused, abandoned']}"
    wait_until(lambda: site.get(path).json()["state"] == "expired")
    hold = {"event_id": HOST["event"], "seats": site.get(path).json()["seats"]}
    wait_until(lambda: site.post(f"{API}/holds", json=hold).status_code == 201)
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_running_batch_is_finished_and_keeps_its_answers(site):
    def get(path):
        return site.get(f"/v1/{path}", headers=bearer("batches"))

    wait_until(lambda: get(f"batches/{BATCH['id']}").json()["status"] != "in_progress", interval_s=0.2)
    file = wait_until(lambda: get(f"batches/{BATCH['id']}").json()["output_file_id"])
    lines = [json.loads(line) for line in get(f"files/{file}/content").text.splitlines()]
    assert [line["custom_id"] for line in lines] == [f"line-{number}" for number in range(BATCH["lines"])]
    answers = {line["custom_id"]: line["response"]["body"]["id"] for line in lines}
    assert BATCH["answered"].items() < answers.items()


def test_keys_keep_their_spend_and_a_revoked_one_stays_refused(site):
    keys = {key["name"]: key for key in site.get("/api/gateway/keys").json()["keys"]}
    assert (keys["main"]["spent_usd"], keys["main"]["team"]) == (HOST["main_spent_usd"], "crew")
    assert site.get("/v1/models", headers=bearer("revoked")).status_code == 401


def test_boards_keep_their_owner_links_and_image(site):
    def get(key, path=""):
        return site.get(ROOM + path, headers={"x-liveboard-key": BOARD[key]})

    assert [get(key).json().get("role") for key in ("owner_key", "edit_key", "revoked_key")] == ["owner", "edit", None]
    assert get("edit_key", f"/images/{BOARD['image']}").content.startswith(b"GIF89a")
    assert site.get(f"/api/liveboard/rooms/{BOARD['deleted_room']}").status_code == BOARD["deleted_status"]


async def test_board_has_its_strokes_and_takes_another(site):
    async with Client(version=2).connected(str(site.base_url), BOARD["room"], key=BOARD["edit_key"]) as client:
        assert client.board.digest.hex() == BOARD["digest"]
        await client.draw()
        await client.saved()


@pytest.mark.slow
def test_raft_group_finishes_adding_its_fourth_node(tmp_path):
    extract("raft-group.tar.gz", tmp_path)
    with ExitStack() as stack:
        group = stack.push(LocalGroup(tmp_path, 4, ("--group", "sample")))
        for number in (1, 2, 3):
            group.start(number)

        def roles():
            members = httpx.get(f"{group.urls[1]}/members", timeout=60).json()
            assert members["identity"] == GROUP["identity"]
            return [member["role"] for member in members["members"]]

        assert roles() == ["voter", "voter", "voter", "learner"]
        group.start(4, "--join")
        wait_until(lambda: roles() == ["voter"] * 4)
        # The other two are a majority only with the new node.
        group.kill(1)
        assert stored(group.urls[4]) == GROUP["kvs"]
        ask(f"{group.urls[4]}/v3/lease/revoke", {"ID": GROUP["lease"]})
        assert stored(group.urls[4]) == [item for item in GROUP["kvs"] if item.get("lease") != GROUP["lease"]]


def test_raft_backup_is_restored_with_its_revisions_and_lease(tmp_path):
    node = ("--id", 1, "--peers", "1=127.0.0.1:0", "--data-dir", tmp_path / "n1")
    quartet("raft", "restore", FILES / "raft-store.backup", *node, "--set", f"data.dir={tmp_path / 'host'}")
    with local_group(tmp_path, size=1) as group:
        assert stored(group.urls[1]) == GROUP["kvs"]


def stored(url):
    return ask(f"{url}/v3/kv/range", {"key": "AA==", "range_end": "AA=="})["kvs"]


def ask(url, body):
    """Call etcd's API of a node, and repeat that while the group has no leader."""
    answer = wait_until(lambda: (given := httpx.post(url, json=body, timeout=60)).status_code != 503 and given)
    return answer.raise_for_status().json()


def extract(name, folder):
    unpack(FILES / name, folder)


def bearer(name):
    return {"authorization": f"Bearer {HOST['keys'][name]}"}
