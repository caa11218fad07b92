"""Today's version opens what release 0.1.3 stored, and finishes its work. `format_4/README.md` lists the files."""

import json
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg
import pytest

from plugins.frontrow.core import signature
from plugins.raft.sim.link import decode_link
from plugins.raft.sim.wide.world import WideWorld
from tests.plugins.gateway.budgets.meter import question, running_meter
from tests.released.kit import API, OFFICE, Samples, hold, mail_settings, send_form
from tests.released.reading import CENTURY, quartet
from tests.waiting import wait_until

SAMPLES = Samples(4)
HOST = SAMPLES.host
ORDERS, BOARDS = HOST["orders"], HOST["boards"]


class Receiver(BaseHTTPRequestHandler):
    """Takes the webhooks that are signed with the released secret."""

    def do_POST(self):
        body, secret = self.rfile.read(int(self.headers["content-length"])), HOST["webhook_secret"].encode()
        if not signature.problem_of(self.headers[signature.HEADER], body, secret, int(time.time())):
            self.server.event_ids.add(json.loads(body)["id"])
        self.send_response_only(204)
        self.end_headers()


@pytest.fixture(scope="module")
def receiver():
    with ThreadingHTTPServer(("127.0.0.1", 0), Receiver) as server:
        server.event_ids = set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory, mail, receiver):
    sql = SAMPLES.more_time("not paid yet")
    sql += f"UPDATE frontrow.subscriptions SET url = 'http://127.0.0.1:{receiver.server_port}/'"
    with running_meter() as meter:
        sets = (
            "overview.prove_at_start=false",
            *mail_settings(mail),
            "plugins.gateway.simulated.enabled=on",
            f"plugins.gateway.providers.openai.base_url={meter.url}",
            f"plugins.liveboard.room_ttl={CENTURY}",
        )
        with SAMPLES.site(tmp_path_factory.mktemp("host"), module_postgres_url, redis_server_url, sql, *sets) as client:
            yield client


def test_orders_seat_plan_repeat_spend_and_recording_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_keep_their_texts_and_corrected_tax_rate(site):
    SAMPLES.check_invoices(site)


def test_used_ticket_is_refused_and_the_other_admits_once(site):
    SAMPLES.check_door(site)


def test_unpaid_order_is_paid_at_its_reduced_price(site):
    paid = site.post(f"{API}/orders/{ORDERS['not paid yet']}/payment", json={"card": "ok"}).json()
    assert (paid["state"], paid["captured"]) == ("confirmed", 1200)
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_seats_stay_kept_back_until_the_office_releases_them(site):
    event, (first, second) = HOST["event"], HOST["kept_back"]
    send_form(site, f"/performances/{event}/sell", keep="release", seat=first)
    assert [hold(site, event, seat).status_code for seat in (first, second)] == [201, 409]


def test_repeated_performance_keeps_the_limits_of_its_reductions(site):
    event = HOST["repeats"][0]
    seats = [seat["id"] for seat in site.get(f"{API}/events/{event}/seats").json()["seats"]]
    token = hold(site, event, *seats[1:3]).json()["token"]

    def quote(*reductions):
        return site.post(f"{API}/quotes", json={"token": token, "reductions": reductions}).json()

    assert quote("Child")["price"] == 4200
    assert "at most 1" in quote("Child", "Child")["detail"]
    assert "box office only" in quote("Carer")["detail"]


def test_waiting_emails_are_sent_and_a_lost_one_stays_listed(site, mail):
    wait_until(lambda: len(mail.handler.taken) >= 3)
    assert sorted(mail.handler.recipients) == ["moved@example.org", "moved@example.org", "waits@example.org"]
    _, news = (each for each in mail.handler.taken if "moved@" in each["to"])
    assert "New date" in news["subject"]
    page = site.get(f"{OFFICE}/").text
    assert ORDERS["e-mail given up"] in page
    assert ORDERS["e-mail settled"] not in page


def test_waiting_events_leave_the_outbox_and_reach_their_receiver(site, receiver, module_postgres_url):
    wait_until(lambda: receiver.event_ids >= set(HOST["waiting_events"]))
    with psycopg.connect(module_postgres_url, autocommit=True) as connection:
        wait_until(lambda: not connection.execute("SELECT id FROM frontrow.outbox WHERE sent_at IS NULL").fetchall())


def test_running_batch_is_finished_and_keeps_its_answers(site):
    SAMPLES.check_batch(site)


def test_keys_keep_their_spend_and_a_revoked_one_stays_refused(site):
    SAMPLES.check_keys(site)


def test_own_and_fetched_prices_still_count(site):
    for model in ("own", "fetched"):
        body = question("sample", words=100, max_tokens=900) | {"model": f"openai/{model}"}
        site.post("/v1/chat/completions", json=body, headers=SAMPLES.bearer("prices")).raise_for_status()
    wait_until(lambda: key_named(site, "prices")["spent_usd"] == pytest.approx(0.02 + 0.03))


def test_interrupted_request_is_settled_at_its_likely_cost(site):
    assert key_named(site, "interrupted")["unsettled_usd"] == HOST["interrupted_usd"]
    site.post("/api/gateway/keys/interrupted/settle", json={}).raise_for_status()
    key = key_named(site, "interrupted")
    assert (key["spent_usd"], key["unsettled_usd"]) == (HOST["interrupted_usd"], 0)


@pytest.mark.parametrize("name", BOARDS)
async def test_board_has_its_certificate_history_and_image_and_takes_a_stroke(site, name):
    await SAMPLES.check_board(site, name)


@pytest.mark.parametrize("name", BOARDS)
def test_page_shows_the_same_marks_and_votes_and_imports_the_export(name):
    SAMPLES.check_page(name)


@pytest.mark.slow
def test_certificate_of_a_board_without_history_is_verified():
    board = BOARDS["purged"]
    report = quartet("liveboard", "verify", SAMPLES.files / "certificate-purged.json", "--key", board["key"])
    assert board["digest"][:16] in report


@pytest.mark.slow
def test_restored_raft_group_finishes_adding_its_fourth_node(tmp_path):
    SAMPLES.check_raft_group(tmp_path)


def test_raft_backup_is_restored_with_its_revisions_and_lease(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)


def test_links_of_the_simulation_give_the_same_runs():
    released = SAMPLES.group["links"]
    assert {link: WideWorld(decode_link(link)).run().trace_hash for link in released} == released


def key_named(site, name):
    return next(key for key in site.get("/api/gateway/keys").json()["keys"] if key["name"] == name)
