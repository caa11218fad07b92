"""Today's version opens what release 0.3.0 stored, and finishes its work. `format_7/README.md` lists the files."""

import json
import time
import uuid

import httpx
import pytest

from host.api import Postgres
from host.base.person import SIGN_IN_PLUGIN
from host.config.settings import SignInSettings
from host.services.migrations import migrate
from host.sign_in import openid
from host.sign_in.openid.store import SessionStore
from plugins.raft.process.local import LocalGroup
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.plugins.liveboard.rooms.kit import words
from tests.released.kit import API, OFFICE, Samples, ask, hold, stored
from tests.released.reading import known_part

SAMPLES = Samples(7)
HOST = SAMPLES.host
ORDERS = HOST["orders"]
BOARDS = HOST["boards"]
ROOMS = "/api/liveboard/rooms"
ADA = {"x-sample-person": "Ada"}
AS_OF_TODAY = """
UPDATE frontrow.sessions SET expires_at = now() + interval '1 day';
UPDATE quartet_sign_in.sessions SET ends_at = now() + interval '1 day';
UPDATE liveboard.rooms
   SET used_at = now() - CASE WHEN title IN ('kept', 'forgotten') THEN interval '1 year' ELSE interval '1 day' END;
"""


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory):
    sql = SAMPLES.more_time("not paid yet") + AS_OF_TODAY
    names_people = f"plugins.sample.file={SAMPLES.files.with_name('format_6') / 'plugin.py'}"
    folder = tmp_path_factory.mktemp("host")
    with SAMPLES.site(folder, module_postgres_url, redis_server_url, sql, names_people) as client:
        yield client


def test_orders_tickets_series_and_waiting_room_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_keep_their_texts(site):
    SAMPLES.check_invoices(site)


def test_seat_that_has_returned_admits_only_with_its_new_code(site):
    scan = {"device": str(uuid.uuid4()), "door": "East", "code": HOST["replaced_ticket"]}
    answer = site.post(f"/frontrow/door/api/events/{HOST['event']}/admissions", json=scan)
    assert answer.json()["reason"] == "exchanged"
    SAMPLES.check_door(site)


def test_unpaid_order_is_paid(site):
    paid = site.post(f"{API}/orders/{ORDERS['not paid yet']}/payment", json={"card": "ok"}).json()
    assert (paid["state"], paid["is_rehearsal"]) == ("confirmed", True)
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_office_lists_only_the_rehearsals_as_such(site):
    listed = site.get(f"{OFFICE}/rehearsals").text
    found = {name for name, order in ORDERS.items() if order in listed} - {"not paid yet"}
    assert found == {"Stripe's test mode", "held out of order", "rehearsed at the desk"}


def test_vouchers_keep_their_terms_and_uses(site):
    seats = iter(HOST["free_seats"])

    def price_with(voucher):
        token = hold(site, HOST["event"], next(seats)).json()["token"]
        return site.post(f"{API}/orders", json={"token": token, "voucher": voucher}).json().get("price")

    assert [price_with(code) for code in ("ONCE", "STOPPED", "SEASON", "SEASON")] == [None, None, 2700, None]


def test_waiting_room_keeps_its_buyer_and_holds_back_the_sale(site):
    entered = site.post(f"{API}/events/{HOST['repeat']}/queue", json={"buyer": "ann"}).json()
    assert known_part(entered, HOST["waiting"]) == HOST["waiting"]
    assert hold(site, HOST["repeat"], HOST["repeat_seat"]).json()["type"] == "waiting-room"


def test_office_session_belongs_to_its_person(site):
    def status_as(person):
        cookie = {"cookie": f"frontrow_session={HOST['office_cookie']}"}
        return httpx.get(site.base_url.join(f"{OFFICE}/vouchers"), headers=cookie | person).status_code

    assert status_as(ADA) == 200
    assert status_as({"x-sample-person": "Cem"}) != 200


async def test_cookie_of_the_sign_in_opens_its_session(site, module_postgres_url):
    """The session belongs to the address of a provider that no longer runs, so no host is set up for it."""
    released = HOST["sign_in"]
    settings = SignInSettings.model_construct(issuer=released["issuer"], client_id=released["client_id"])
    async with Postgres(module_postgres_url, name="test") as postgres:
        info = openid.quartet_info()
        await migrate(postgres, SIGN_IN_PLUGIN, info.migrations, info.breaking_migrations)
        session = await SessionStore(postgres, settings).find(released["cookie"])
    assert session.person_id == "ada"
    assert session.grant.claims["groups"] == ["cn=crew,dc=example"]
    assert session.grant.refresh_token


def test_keys_and_teams_keep_their_limits_members_and_spend(site):
    SAMPLES.check_keys(site)
    for kind, released in HOST["listed"].items():
        listed = {each["name"]: each for each in site.get(f"/api/gateway/{kind}").json()[kind]}
        assert known_part(listed, released) == released
    assert site.get("/v1/models", headers=SAMPLES.bearer("member")).status_code == 200
    assert "no longer in the team" in site.get("/v1/models", headers=SAMPLES.bearer("has left")).text


def test_own_price_list_is_in_use(site):
    own = [each for each in site.get("/api/gateway/prices").json()["lists"] if each["kind"] == "own"]
    assert known_part(own, HOST["prices"]) == HOST["prices"]


def test_people_keep_their_holdings(site):
    people = site.get("/-/people.json").json()["people"]
    holdings = {each["name"]: {held["text"] for held in each["holds"]} for each in people}
    assert holdings["Ada"] >= {"1 office password", "1 key", "2 boards"}
    assert holdings["Eve"] == {"1 board without an owner"}


def test_released_room_ttl_counts_from_the_upgrade_and_a_kept_board_stays(site):
    asked = [{"room": BOARDS[name]["room"], "key": BOARDS[name]["owner_key"]} for name in ("forgotten", "kept")]
    forgotten, kept = site.post("/api/liveboard/lookups", json={"rooms": asked}).json()["rooms"]
    assert round((forgotten["expires_at"] - time.time()) / 86_400) == 30
    assert kept["expires_at"] is None


async def test_board_keeps_its_revived_note_and_revives_another_from_the_shared_site(site):
    board = BOARDS["revived"]
    editor = {"x-liveboard-key": board["edit_key"]}
    released = json.loads((SAMPLES.files / "certificate-revived.json").read_bytes())
    certificate = site.get(f"{ROOMS}/{board['room']}/certificate", headers=editor).json()
    assert known_part(certificate, released) == released
    async with Client().connected(str(site.base_url), board["room"], key=board["edit_key"]) as client:
        assert client.board.digest.hex() == board["digest"]
        assert words(client) == ["wanted", "later"]
    wish = {"token": client.token.hex(), "marks": board["deleted"]}
    site.post(f"/api/liveboard/revivals/{board['room']}", json=wish, headers=editor).raise_for_status()
    async with Client().connected(str(site.base_url), board["room"], key=board["edit_key"]) as client:
        assert sorted(words(client)) == ["gone", "later", "wanted"]


@pytest.mark.slow
def test_raft_group_keeps_the_receipts_and_traces_of_its_snapshots(tmp_path):
    unpack(SAMPLES.files / "raft-group.tar.gz", tmp_path)
    released = SAMPLES.group
    with LocalGroup(tmp_path, 3, ("--group", "sample")) as group:
        url = group.urls[1]
        assert stored(url) == released["kvs"]
        assert httpx.get(f"{url}/members", timeout=60).json()["identity"] == released["identity"]

        session = {"Raft-Session": str(released["session"]), "Raft-Sequence": "1"}
        retry = httpx.put(f"{url}/kv/config", json={"value": "1"}, headers=session, follow_redirects=True, timeout=60)
        assert retry.json()["index"] == released["write"]["index"]

        quiet = {"key": "cXVpZXQ=", "start_revision": released["quiet_since"]}
        watch = json.dumps({"create_request": quiet}) + json.dumps({"progress_request": {}})
        with httpx.stream("POST", f"{url}/v3/watch", content=watch, timeout=60) as stream:
            assert "compact_revision" not in next(line for line in stream.iter_lines() if "created" not in line)

        ask(f"{url}/v3/lease/revoke", {"ID": released["lease"]})
        assert stored(url) == [item for item in released["kvs"] if "lease" not in item]


def test_raft_backup_is_restored(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)
