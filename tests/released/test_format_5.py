"""Today's version opens what release 0.1.4 stored, and finishes its work. `format_5/README.md` lists the files."""

import runpy
from contextlib import AsyncExitStack

import httpx
import psycopg
import pytest
import trio

from plugins.liveboard.core import frames as f
from plugins.liveboard.core import operations as o
from plugins.liveboard.core.opset import entry_of
from plugins.raft.process.local import LocalGroup, free_addresses
from quartet_raft import MachineError, open_replica
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.kit import API, OFFICE, Samples, ask, hold, mail_settings, send_form, stored
from tests.released.reading import CENTURY, known_part, pdf_texts
from tests.waiting import eventually, wait_until

SAMPLES = Samples(5)
HOST, GROUP = SAMPLES.host, SAMPLES.group
ORDERS, BOARDS = HOST["orders"], HOST["boards"]
Counter = runpy.run_path(str(SAMPLES.files / "counter.py"))["Counter"]


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory, mail):
    sql = SAMPLES.more_time("not paid yet") + "UPDATE liveboard.shared_demos SET seen_at = now() + interval '1 hour'"
    sets = (
        "overview.prove_at_start=false",
        *mail_settings(mail),
        f"plugins.gateway.request_log.kept={CENTURY}",
        f"plugins.liveboard.room_ttl={CENTURY}",
        f"plugins.liveboard.demo_ttl={CENTURY}",
        f"plugins.sample.file={SAMPLES.files / 'plugin.py'}",
    )
    with SAMPLES.site(tmp_path_factory.mktemp("host"), module_postgres_url, redis_server_url, sql, *sets) as client:
        yield client


def test_orders_seat_plan_failed_attempts_and_a_plugins_events_and_notes_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_of_a_group_and_of_an_exchange_keep_their_texts(site):
    SAMPLES.check_invoices(site)


def test_used_ticket_is_refused_and_the_other_admits_once(site):
    SAMPLES.check_door(site)


def test_unpaid_order_and_open_reservation_are_paid(site):
    site.post(f"{API}/orders/{ORDERS['not paid yet']}/payment", json={"card": "ok"})
    path = f"/orders/{ORDERS['reserved']}"
    assert "By bus" in site.get(OFFICE + path).text
    assert "Pay to IBAN XX00 1234" in pdf_texts(site.get(f"{OFFICE}{path}/invoice.pdf").content)
    send_form(site, path, "/reservation/payment", method="transfer", amount=6000)
    paid = [order(site, name) for name in ("not paid yet", "reserved")]
    assert [(each["state"], each["captured"]) for each in paid] == [("confirmed", 3000), ("confirmed", 6000)]
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_overdue_reservation_ends_with_a_credit_note_and_frees_its_seat(site):
    wait_until(lambda: order(site, "overdue")["state"] == "expired")
    wait_until(lambda: "Credit note" in site.get(f"{OFFICE}/orders/{ORDERS['overdue']}").text, interval_s=0.2)
    wait_until(lambda: hold(site, HOST["event"], *order(site, "overdue")["seats"]).status_code == 201)


def test_refund_of_an_exchanged_ticket_goes_to_the_first_payment(site, module_postgres_url):
    refund(site, "exchange")
    query, first = "SELECT refunded FROM frontrow.simulated_payments WHERE order_id = %s", ORDERS["wholly exchanged"]
    with psycopg.connect(module_postgres_url, autocommit=True) as connection:
        wait_until(lambda: connection.execute(query, [first]).fetchone() == (3000,))


def test_kept_back_seat_that_the_desk_sold_is_kept_back_after_its_refund(site):
    refund(site, "kept back")
    wait_until(lambda: hold(site, HOST["event"], *order(site, "kept back")["seats"]).json().get("type") == "blocked")


def test_repeated_performance_names_its_new_place(site):
    assert "Balcony Ä-4" in site.get(f"{OFFICE}/performances/{HOST['repeats'][1]}").text


def test_waiting_emails_and_lost_tickets_are_sent(site, mail):
    wait_until(lambda: {each["to"].addresses[0].username for each in mail.handler.taken} == {"class", "moved", "lost"})


def test_running_batch_is_finished_and_keeps_its_answers(site):
    SAMPLES.check_batch(site)


def test_keys_keep_their_spend_and_a_revoked_one_stays_refused(site):
    SAMPLES.check_keys(site)


@pytest.mark.parametrize("name", BOARDS)
async def test_board_has_its_certificate_history_and_receipts_and_takes_a_stroke(site, name):
    board = BOARDS[name]
    times = site.get(f"/api/liveboard/rooms/{board['room']}/times", headers={"x-liveboard-key": board["edit_key"]})
    assert known_part(times.json(), board["times"]) == board["times"]
    client = await SAMPLES.check_board(site, name)
    assert [each.hex() for each in client.receipts.values()][:-1] == board["receipts"]


# This changes what the test above compares, so it comes after it.
async def test_late_undo_brings_a_stroke_back_from_the_archive(site):
    board = BOARDS["revived"]
    author, reader, known = Client(), Client(), board["author"]
    author.site, author.token, author.seq = bytes.fromhex(known["site"]), bytes.fromhex(known["token"]), known["seq"]
    async with author.connected(str(site.base_url), board["room"], key=board["edit_key"]):
        await author.draw(o.Visibility(False, (board["erasure"],)))
        await author.expect(f.Bye)
    async with reader.connected(str(site.base_url), board["room"], key=board["edit_key"]):
        stroke = entry_of(bytes.fromhex(board["pruned"]))
        assert stroke.data in [each.data for each in reader.board.missing_in({})]


async def test_visitors_go_on_sharing_their_demo_board(site):
    room = site.post("/api/liveboard/demo", json={}).json()["room"]
    async with Client().connected(str(site.base_url), room) as client:
        assert (room, client.board.digest.hex()) == (HOST["demo_board"], HOST["demo_digest"])


@pytest.mark.parametrize("name", BOARDS)
def test_page_shows_the_same_marks_and_votes_and_imports_the_export(name):
    SAMPLES.check_page(name)


@pytest.mark.parametrize("name", HOST["recordings"])
def test_recording_replays_to_its_hash(site, name):
    released = HOST["recordings"][name]
    assert known_part(site.get(f"/api/raft/recordings/{released['id']}").json(), released) == released


@pytest.mark.slow
def test_raft_group_agrees_on_its_state_and_keeps_its_lock_queue_and_leader(tmp_path):
    unpack(SAMPLES.files / "raft-group.tar.gz", tmp_path)
    with LocalGroup(tmp_path, 3, ("--group", "sample")) as group:
        url = group.urls[1]
        assert stored(url) == GROUP["kvs"]
        assert httpx.get(f"{url}/members", timeout=60).json()["identity"] == GROUP["identity"]
        assert ask(f"{url}/v3/maintenance/hashkv", {})["hash"] == GROUP["hash"]
        wait_until(lambda: all((group.status(n) or {}).get("agreed", 0) > GROUP["agreed"] for n in (1, 2, 3)))
        door = {"name": "ZG9vcg=="}
        assert ask(f"{url}/v3/lock/lock", door | {"lease": GROUP["lease"]})["key"] == GROUP["lock"]
        ask(f"{url}/v3/election/proclaim", {"leader": GROUP["leader"], "value": "Ym9i"})
        ask(f"{url}/v3/lease/revoke", {"ID": GROUP["lease"]})
        assert ask(f"{url}/v3/election/leader", door)["kv"]["lease"] == GROUP["waiting_lease"]


def test_raft_backup_is_restored_with_its_revisions_and_locks(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)


@pytest.fixture
def replica_of(tmp_path):
    """Opens a node of the program's group."""
    unpack(SAMPLES.files / "raft-program.tar.gz", tmp_path)
    peers = {number: f"{each.host}:{each.port}" for number, each in enumerate(free_addresses(3), 1)}
    return lambda number, machine: open_replica(number, peers, tmp_path / f"n{number}", machine)


async def test_replica_remembers_that_it_differs_and_the_others_go_on(replica_of):
    async with AsyncExitStack() as stack:
        wrong = await stack.enter_async_context(replica_of(3, Counter()))
        problem = await eventually(lambda: wrong.health and wrong.health.difference)
        assert f"at entry {GROUP['program']['outvoted_at']}." in problem
        first, _ = [await stack.enter_async_context(replica_of(number, Counter())) for number in (1, 2)]
        assert int(await first.propose(b"double", timeout_s=60)) == 2 * int(GROUP["program"]["value"])


async def test_snapshot_refuses_an_older_state_machine(replica_of):
    class Older(Counter):
        machine_version = 1

    refusal = pytest.RaisesExc(MachineError, match="needs version 2")
    with pytest.RaisesGroup(refusal, flatten_subgroups=True):
        async with replica_of(1, Older()):
            await trio.sleep(60)


def order(site, name):
    return site.get(f"{API}/orders/{ORDERS[name]}").json()


def refund(site, name):
    send_form(site, f"/orders/{ORDERS[name]}", "/refund")
