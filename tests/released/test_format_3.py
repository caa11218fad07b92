"""Today's version opens what release 0.1.2 stored, and finishes its work. `format_3/README.md` lists the files."""

import pytest

from tests.plugins.liveboard.conftest import Client
from tests.released.kit import API, OFFICE, Samples
from tests.waiting import wait_until

SAMPLES = Samples(3)
HOST = SAMPLES.host
ORDERS, BOARD = HOST["orders"], HOST["board"]
ROOM = f"/api/liveboard/rooms/{BOARD['room']}"


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory):
    sql = SAMPLES.more_time("not paid yet", "card refused")
    with SAMPLES.site(tmp_path_factory.mktemp("host"), module_postgres_url, redis_server_url, sql) as client:
        yield client


def test_orders_tickets_response_and_recording_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_and_the_shop_keep_their_texts(site):
    SAMPLES.check_invoices(site)
    assert "Sample terms." in site.get("/frontrow/shop/terms").text


def test_used_ticket_is_refused_and_the_other_admits_once(site):
    SAMPLES.check_door(site)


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
    SAMPLES.check_batch(site)


def test_keys_keep_their_spend_and_a_revoked_one_stays_refused(site):
    SAMPLES.check_keys(site)


def test_boards_keep_their_owner_links_and_image(site):
    def get(key, path=""):
        return site.get(ROOM + path, headers={"x-liveboard-key": BOARD[key]})

    assert [get(key).json().get("role") for key in ("owner_key", "edit_key", "revoked_key")] == ["owner", "edit", None]
    assert get("edit_key", f"/images/{BOARD['image']}").content.startswith(b"GIF89a")
    assert site.get(f"/api/liveboard/rooms/{BOARD['deleted_room']}").status_code == BOARD["deleted_status"]


async def test_board_has_its_strokes_and_takes_another(site):
    async with Client().connected(str(site.base_url), BOARD["room"], key=BOARD["edit_key"]) as client:
        assert client.board.digest.hex() == BOARD["digest"]
        await client.draw()
        await client.saved()


@pytest.mark.slow
def test_raft_group_finishes_adding_its_fourth_node(tmp_path):
    SAMPLES.check_raft_group(tmp_path)


def test_raft_backup_is_restored_with_its_revisions_and_lease(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)
