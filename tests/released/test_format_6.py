"""Today's version opens what release 0.2.0 stored, and finishes its work. `format_6/README.md` lists the files."""

import httpx
import psycopg
import pytest

from plugins.gateway.budgets.periods import period_of
from plugins.liveboard.core import frames as f
from plugins.raft.process.local import LocalGroup
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.kit import API, OFFICE, Samples, ask, send_form, stored
from tests.released.reading import CENTURY, known_part, quartet
from tests.waiting import wait_until

SAMPLES = Samples(6)
HOST = SAMPLES.host
ORDERS = HOST["orders"]
BOARD = HOST["boards"]["lesson"]
ADA = {"x-sample-person": "Ada"}
# The next week too, for a run across Sunday's midnight.
SPENT_THIS_WEEK = """INSERT INTO gateway.spent
SELECT tenant, kind, {week} + later, nano_usd FROM gateway.spent, generate_series(0, 1) AS later WHERE kind = 'week'
ON CONFLICT DO NOTHING"""


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory):
    sql = SAMPLES.more_time("not paid yet") + SPENT_THIS_WEEK.format(week=period_of("week"))
    sql += "; UPDATE frontrow.unread SET try_at = least(try_at, now())"
    sets = (f"plugins.liveboard.room_ttl={CENTURY}", f"plugins.sample.file={SAMPLES.files / 'plugin.py'}")
    with SAMPLES.site(tmp_path_factory.mktemp("host"), module_postgres_url, redis_server_url, sql, *sets) as client:
        yield client


def test_orders_refunds_tickets_and_peoples_spend_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_keep_their_texts(site):
    SAMPLES.check_invoices(site)


def test_used_code_of_another_system_is_refused_and_the_other_admits_once(site):
    SAMPLES.check_door(site)


def test_import_skips_its_codes_and_asks_about_one_that_was_refunded_before_an_undo(site):
    def confirm(table):
        path = f"{OFFICE}/performances/{HOST['event']}/import"
        token = site.get(path).text.split('name="form_token" value="')[1].partition('"')[0]
        return site.post(path, data={"form_token": token, "table": table, "confirm": ""}).text

    assert "Imported tickets: 0" in confirm(HOST["imported_table"])
    page = confirm(HOST["undone_table"])
    assert "Imported tickets: 1" in page
    assert "Import row 2 anyway" in page


def test_orders_page_names_the_person_who_sold_it(site):
    assert "Ada" in site.get(f"{OFFICE}/orders/{ORDERS['sold by a person']}").text


def test_event_comes_again_after_its_reader_failed(site):
    failed = [ORDERS["sold by a person"], "booking.confirmed"]
    wait_until(lambda: failed in site.post("/api/sample/deliveries").json())


def test_unpaid_order_and_tickets_on_account_are_paid(site):
    site.post(f"{API}/orders/{ORDERS['not paid yet']}/payment", json={"card": "ok"})
    send_form(site, f"/orders/{ORDERS['on account']}", "/reservation/payment", method="transfer", amount=9000)
    paid = [site.get(f"{API}/orders/{ORDERS[name]}").json() for name in ("not paid yet", "on account")]
    assert [(each["state"], each["captured"]) for each in paid] == [("confirmed", 3000), ("confirmed", 9000)]
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_keys_and_teams_keep_their_weeks_groups_owners_and_spend(site):
    SAMPLES.check_keys(site)
    for kind, released in HOST["listed"].items():
        assert known_part(listed(site, kind), released) == released
    assert chat(site, SAMPLES.bearer("weekly")).json()["error"]["code"] == "insufficient_quota"


def test_person_calls_with_the_key_of_the_first_call(site):
    before = listed(site, "keys").keys()
    assert chat(site, ADA).status_code == 200
    assert listed(site, "keys").keys() == before


def test_edit_keeps_a_teams_week_and_groups(site):
    before = listed(site, "teams")["crew"]
    site.patch("/api/gateway/teams/crew", json={"budget_usd": 50, "shown": {"budget_usd": 100}})
    assert listed(site, "teams")["crew"] == before | {"budget_usd": 50}


def test_next_import_from_litellm_takes_only_changes(site, module_postgres_url, postgres_url, tmp_path, monkeypatch):
    """The key `paused` is no longer blocked there. It comes back with the edit that it had here."""
    with psycopg.connect(postgres_url) as litellm:
        litellm.execute((SAMPLES.files / "litellm.sql").read_text())
    monkeypatch.setenv("DATABASE_URL", postgres_url)
    before = listed(site, "keys")
    teams = listed(site, "teams").keys()
    sets = (f"postgres.url={module_postgres_url}", f"data.dir={tmp_path}", "plugins.gateway.use_postgres=true")
    options = ("--config", SAMPLES.files / "config.toml", *(f"--set={item}" for item in sets))
    quartet("gateway", "import-litellm-keys", SAMPLES.files / "litellm.yaml", "--apply", *options)
    after = listed(site, "keys")
    assert after.pop("paused").items() >= {"requests_per_minute": 7, "spent_usd": 2}.items()
    assert after == before
    assert listed(site, "teams").keys() == teams
    assert chat(site, {"x-api-key": "sk-paused"}).status_code == 200


def test_board_follows_only_the_person_who_has_its_renewed_link(site):
    (own,) = site.get("/api/liveboard/my-boards", headers=ADA).json()["rooms"]
    assert own["owner_url"].endswith(BOARD["owner_key"])
    assert site.get("/api/liveboard/my-boards", headers={"x-sample-person": "Bob"}).json()["rooms"] == []


async def test_board_keeps_its_rules_and_takes_a_stroke_after_the_freeze(site):
    pupil = Client()
    pupil.subprotocols.append("rules")
    async with pupil.connected(str(site.base_url), BOARD["room"], key=BOARD["edit_key"]):
        rules = await pupil.expect(f.OwnerRules)
    assert rules == f.OwnerRules(frozen=True, others=False, gatherings=1, view=(10, 20, 3000, 2000))
    owner = {"x-liveboard-key": BOARD["owner_key"]}
    site.patch(f"/api/liveboard/rooms/{BOARD['room']}/rules", json={"frozen": False}, headers=owner)
    await SAMPLES.check_board(site, "lesson")


def test_page_shows_the_same_marks_and_imports_the_export():
    SAMPLES.check_page("lesson")


def test_recording_replays_to_its_hash(site):
    released = HOST["recording"]
    assert known_part(site.get(f"/api/raft/recordings/{released['id']}").json(), released) == released


@pytest.mark.slow
def test_imported_raft_group_takes_in_the_node_that_never_ran(tmp_path):
    unpack(SAMPLES.files / "raft-group.tar.gz", tmp_path)
    released = SAMPLES.group
    with LocalGroup(tmp_path, 3, ("--group", "sample")) as group:
        url = group.urls[3]
        assert stored(url) == released["kvs"]
        assert httpx.get(f"{url}/members", timeout=60).json()["identity"] == released["identity"]
        ask(f"{url}/v3/lease/revoke", {"ID": released["lease"]})
        assert stored(url) == [item for item in released["kvs"] if "lease" not in item]


def test_raft_backup_is_restored_with_etcds_revisions(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)


def listed(site, kind):
    return {each["name"]: each for each in site.get(f"/api/gateway/{kind}").json()[kind]}


def chat(site, headers):
    body = {"model": "simulated/echo", "messages": [{"role": "user", "content": "Hello again"}]}
    return site.post("/v1/chat/completions", json=body, headers=headers)
