"""Today's host opens the backup of release 0.1.1 and goes on with it. `format_2/README.md` says what the files are.

All tests share one host and may run in any order. Those that compare with the release use `opened`, which has the
host's answers from before any test has changed the data.
"""

import json
import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from hashlib import sha256
from operator import itemgetter

import httpx
import psycopg
import pytest
import trio

from host.testing import started_host
from plugins.frontrow.core.ticket_code import digest_of
from plugins.liveboard.core.ids import OpId
from plugins.liveboard.core.operations import Move
from plugins.liveboard.core.picture import Picture
from plugins.liveboard.core.properties import Insert, Write
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.format_2_kit import API, BOARDS, FILES, FRONTROW, GATEWAY, OFFICE, ORDERS, RAFT
from tests.released.reading import ADMIN, CENTURY, known_part, pdf_texts, quartet, upgraded_config, workbook_sheets

pytestmark = pytest.mark.slow

PREMIERE = FRONTROW["events"]["premiere"]
DOOR_LISTS = [path for path in FRONTROW["answers"] if path.startswith("/frontrow/door/")]
DAYS = "from=2026-01-01&to=2026-12-31"
EXPORTS = {
    "orders.csv": f"{API}/orders.csv",
    "money.xlsx": f"{OFFICE}/money.xlsx?{DAYS}",
    "guests.xlsx": f"{OFFICE}/performances/{PREMIERE}/guests.xlsx",
    "seat-plan.json": f"{OFFICE}/plans/1/plan.json",
    "money page": f"{OFFICE}/money?{DAYS}",
}
SETTINGS = (
    "server.port=0",
    "plugins.frontrow.samples=false",
    "plugins.gateway.use_postgres=true",
    "plugins.gateway.providers_from_environment=false",
    f"plugins.gateway.batches.kept={CENTURY}",
    f"plugins.gateway.request_log.kept={CENTURY}",
    f"plugins.liveboard.room_ttl={CENTURY}",
    f"plugins.liveboard.site_ttl={CENTURY}",
)


@pytest.fixture(scope="module")
def host_url(module_postgres_url, redis_server_url, tmp_path_factory):
    """A host with the release's configuration and data folder, after `quartet restore` of the release's backup."""
    folder = tmp_path_factory.mktemp("host")
    unpack(FILES / "data-folder.tar.gz", folder)
    sets = (*SETTINGS, f"data.dir={folder}", f"postgres.url={module_postgres_url}", f"redis.url={redis_server_url}")
    config = upgraded_config(FILES / "config.toml", folder)
    quartet("restore", FILES / "format-2.dump", "--config", config, *(f"--set={item}" for item in sets))
    make_gateway_data_recent(module_postgres_url)
    with started_host(config, sets=sets) as host:
        yield host.url


@pytest.fixture(scope="module")
def opened(host_url):
    """The bodies of the host's first answers, by path."""
    requests = {path: {} for path in (*FRONTROW["answers"], *GATEWAY["answers"], *EXPORTS.values())}
    requests |= {f"{OFFICE}/orders/{ORDERS[name]}/invoice.pdf": {} for name in FRONTROW["invoices"]}
    requests |= {path: bearer("main") for path in GATEWAY["answers_to_main"]}
    for board in BOARDS.values():
        requests |= {room_path(board) + part: entry_headers(board) for part in ("", "/certificate")}
    with signed_in(host_url, "organiser") as client:
        return {path: client.get(path, headers=headers).content for path, headers in requests.items()}


@pytest.fixture(scope="module")
def site(host_url, opened):
    """A client of the host's administrator, who is signed in to the office as its organiser."""
    with signed_in(host_url, "organiser") as client:
        yield client


def test_orders_tickets_and_events_are_as_released(opened):
    assert_as_released(opened, {path: body for path, body in FRONTROW["answers"].items() if path not in DOOR_LISTS})


def test_door_lists_have_the_same_tickets_and_know_their_released_codes_by_digest(opened):
    """A released code contains the order's secret link, which the door no longer gets."""
    for path in DOOR_LISTS:
        today = json.loads(opened[path])
        listed = [[today["details"][code]["plain_digest"], *rest] for code, *rest in today["tickets"]]
        assert listed == [[digest_of(code), *rest] for code, *rest in FRONTROW["answers"][path]["tickets"]], path


@pytest.mark.parametrize("name", FRONTROW["invoices"])
def test_invoice_has_its_number_names_and_sums(opened, name):
    released = FRONTROW["invoices"][name]["texts"]
    today = pdf_texts(opened[f"{OFFICE}/orders/{ORDERS[name]}/invoice.pdf"])
    # The release broke long headings into two lines.
    assert "".join("".join(today).split()) == "".join("".join(released).split())


def test_exports_have_the_same_lines(opened):
    assert opened[EXPORTS["orders.csv"]].splitlines() == (FILES / "orders.csv").read_bytes().splitlines()
    for name in ("money.xlsx", "guests.xlsx"):
        sheets = zip(workbook_sheets((FILES / name).read_bytes()), workbook_sheets(opened[EXPORTS[name]]), strict=False)
        for released, today in sheets:
            # A workbook may gain sheets and columns, and the journal is sorted by date.
            width = max(map(len, released))
            assert sorted(row[:width] for row in today) == sorted(released)


def test_payout_counts_against_the_money_to_come(opened):
    page = opened[EXPORTS["money page"]].decode()
    for text in ("Sample payout", "200.00 EUR", "3.45 EUR", "386.94 EUR"):
        assert text in page


def test_seat_plan_is_kept_and_its_file_can_be_imported(site, opened):
    plan = json.loads((FILES / "seat-plan.json").read_bytes())
    assert known_part(json.loads(opened[EXPORTS["seat-plan.json"]]), plan) == plan
    venue_id = post(site, f"{API}/venues", plan | {"name": "Imported again"})["id"]
    (venue,) = (each for each in site.get(f"{API}/venues").json()["venues"] if each["id"] == venue_id)
    assert (venue["seats"], venue["places"]) == (36, 56)


def test_performance_has_its_picture(site):
    assert sha256(site.get(f"{API}/events/{PREMIERE}/picture").content).hexdigest() == FRONTROW["picture_sha256"]


@pytest.mark.parametrize(("name", "statuses"), [("desk", [403, 200]), ("door", [403, 403])])
def test_account_keeps_its_password_and_role(host_url, name, statuses):
    with signed_in(host_url, name) as client:
        assert [client.get(f"{OFFICE}/{page}").status_code for page in ("money", "orders")] == statuses


def test_used_and_void_tickets_are_refused(site):
    for code, used in FRONTROW["used_tickets"].items():
        assert known_part(scan(site, code, used["event"]), used["answer"]) == used["answer"]
    for code in FRONTROW["void_tickets"].values():
        assert scan(site, code)["verdict"] == "invalid"


@pytest.mark.parametrize("name", ["two tax rates", "exchanged for a cheaper seat", "standing places, one refunded"])
def test_unused_ticket_admits_once(site, name):
    code = FRONTROW["answers"][f"{API}/orders/{ORDERS[name]}/tickets"]["tickets"][-1]["code"]
    assert [scan(site, code)["verdict"] for _ in range(2)] == ["admitted", "used"]


def test_vouchers_keep_their_terms_and_count_their_uses(site):
    tokens = {}
    for event, released in FRONTROW["vouchers"].items():
        tokens[event] = hold(site, FRONTROW["events"][event], released["seat"])
        today = {code: quote(site, tokens[event], code) for code in released["quotes"]}
        assert known_part(today, released["quotes"]) == released["quotes"]

    order = post(site, f"{API}/orders", {"token": tokens["premiere"], "name": "New Buyer", "voucher": "TWICE"})
    paid = post(site, f"{order['url']}/payment", {"card": "ok"})
    assert (paid["state"], paid["captured"]) == ("confirmed", 5500 - 777)
    another = hold(site, PREMIERE, FRONTROW["vouchers"]["premiere"]["seat"] - 2)
    assert quote(site, another, "TWICE")["type"] == "voucher-used"

    numbers = [invoice["file"] for invoice in FRONTROW["invoices"].values()]
    disposition = site.get(f"{OFFICE}/orders/{order['id']}/invoice.pdf").headers["content-disposition"]
    assert not [number for number in numbers if f'"{number}"' in disposition]


def test_rest_of_a_partly_refunded_order_can_be_refunded(site):
    path = f"{API}/orders/{ORDERS['one seat refunded']}"
    seat = FRONTROW["answers"][path]["seats"][0]
    assert site.post(f"{API}/holds", json={"event_id": PREMIERE, "seats": [seat]}).status_code == 409
    order = post(site, f"{path}/refund", {"reason": "The others are ill, too"})
    assert (order["state"], order["refunded"]) == ("refunded", FRONTROW["answers"][path]["captured"])
    assert hold(site, PREMIERE, seat)
    assert post(site, f"{API}/invariants", {})["verdict"] == "holds"


def test_disputed_order_cannot_be_refunded(site):
    path = f"{OFFICE}/orders/{ORDERS['Stripe, dispute open']}"
    assert send_form(site, path, f"{path}/refund", why="").status_code == 409


@pytest.mark.parametrize("name", BOARDS)
def test_board_has_its_links_digest_certificate_and_images(site, opened, name):
    board = BOARDS[name]
    certificate = json.loads((FILES / f"certificate-{name}.json").read_bytes())
    assert_as_released(opened, {room_path(board): board["answer"], f"{room_path(board)}/certificate": certificate})
    for digest in board["page"]["imported"]["images"]:
        image = site.get(f"{room_path(board)}/images/{digest}", headers=entry_headers(board))
        assert sha256(image.content).hexdigest() == digest


def test_protected_board_needs_its_key_and_its_password(site):
    board = BOARDS["protected"]
    tries = (board | {"edit_key": ""}, board | {"password": "wrong"}, board | {"edit_key": board["view_key"]})
    statuses = [site.get(room_path(board), headers=entry_headers(each)).status_code for each in tries]
    assert statuses == [403, 403, 200]


@pytest.mark.parametrize("name", ["compacted", "meeting", "own-marks"])
async def test_client_gets_the_same_picture(host_url, name):
    board = BOARDS[name]
    async with Client().connected(host_url, board["room"], key=board["edit_key"]) as client:
        assert picture_of(client).digest().hex() == board["picture_digest"]


async def test_earlier_author_goes_on_writing_in_a_shared_note(site, host_url):
    board = BOARDS["protected"]
    note = OpId(bytes.fromhex(board["note"][0]), board["note"][1])
    author = Client()
    author.site, author.token, author.seq = bytes.fromhex(board["site"]), bytes.fromhex(board["token"]), board["seq"]
    async with author.connected(host_url, board["room"], key=board["edit_key"], password=board["password"]):
        assert picture_of(author).digest().hex() == board["picture_digest"]
        await author.draw(Write((note,), (), (Insert(*note, 3, " time"),)), Move((note,), 20, 0))
        await author.saved()
    shown = picture_of(author).get(note)
    assert (shown.operation.body.text, shown.dx, shown.dy) == ("Green iced tea time 🎭 and [kept]größe 茶", 100, -80)
    room = await trio.to_thread.run_sync(lambda: site.get(room_path(board), headers=entry_headers(board)).json())
    assert (room["rev"], room["digest"]) == (author.rev, author.board.digest.hex())


def test_keys_teams_spend_and_request_log_are_as_released(opened):
    for path, released in GATEWAY["answers"].items():
        today = json.loads(opened[path])
        # The order of keys and of equal sums is the database's choice.
        for member, name in (("keys", "name"), ("lines", "key")):
            for answer in (today, released):
                answer.get(member, []).sort(key=itemgetter(name))
        assert known_part(today, released) == released, path


def test_responses_files_and_batches_are_as_released(site, opened):
    assert_as_released(opened, GATEWAY["answers_to_main"])
    for file_id, digest in GATEWAY["files_sha256"].items():
        assert sha256(site.get(f"/v1/files/{file_id}/content", headers=bearer("main")).content).hexdigest() == digest
    assert site.get(f"/v1/responses/{GATEWAY['responses'][0]}", headers=bearer("unlimited")).status_code == 404


def test_key_adds_to_its_earlier_spend(site):
    usage = chat(site, "monthly").raise_for_status().json()["usage"]
    before, after = (
        next(key["spent_usd"] for key in listed["keys"] if key["name"] == "monthly")
        for listed in (GATEWAY["answers"]["/api/gateway/keys"], site.get("/api/gateway/keys").json())
    )
    assert after == pytest.approx(before + usage["total_tokens"] / 1_000_000)


def test_earlier_spend_counts_when_a_key_gets_another_period(site):
    lines = site.get("/api/gateway/usage").json()["lines"]
    try:
        site.patch("/api/gateway/keys/monthly", json={"budget_period": "total"}).raise_for_status()
        key = next(key for key in site.get("/api/gateway/keys").json()["keys"] if key["name"] == "monthly")
    finally:
        site.patch("/api/gateway/keys/monthly", json={"budget_period": "month"})
    assert key["spent_usd"] == pytest.approx(sum(line["cost_usd"] for line in lines if line["key"] == "monthly"))


@pytest.mark.parametrize(("name", "status"), [("used-up", 429), ("expired", 401), ("revoked", 401)])
def test_key_that_was_refused_stays_refused(site, name, status):
    assert chat(site, name).status_code == status


def test_stored_conversation_goes_on_at_another_provider(site):
    """The provider that answered first would get only the id. Any other gets the conversation from the database."""
    request = {"model": "demo", "input": "And the third?", "store": False}
    post(site, "/api/gateway/simulated/simulated/fault", {"kind": "error"})
    try:
        alone, continued = (
            post(site, "/v1/responses", request | more, bearer("main"))["usage"]["input_tokens"]
            for more in ({}, {"previous_response_id": GATEWAY["responses"][1]})
        )
    finally:
        post(site, "/api/gateway/heal", {})
    earlier = [GATEWAY["answers_to_main"][f"/v1/responses/{each}"]["usage"] for each in GATEWAY["responses"][:2]]
    assert continued - alone == sum(usage["total_tokens"] for usage in earlier)


@pytest.mark.parametrize("name", RAFT["recordings"])
def test_recording_replays_to_the_same_hash(site, name):
    released = RAFT["recordings"][name]
    assert known_part(site.get(f"/api/raft/recordings/{released['id']}").json(), released) == released


def test_links_of_the_simulation_give_the_same_runs(site):
    today = {link: post(site, "/api/raft/runs", {"link": link}) for link in RAFT["links"]}
    assert known_part(today, RAFT["links"]) == RAFT["links"]


def make_gateway_data_recent(postgres_url: str) -> None:
    """Date the responses and the daily and monthly spend to today: no setting keeps them for longer.

    This runs before any migration, so it needs only the tables of format 2.
    """
    now = datetime.now(UTC)
    periods = {"day": int(now.timestamp() // 86_400), "month": now.year * 12 + now.month}
    with psycopg.connect(postgres_url) as connection:
        connection.execute("UPDATE gateway.responses SET made_at = now()")
        connection.execute("UPDATE gateway.ledger SET at = now()")
        for kind, period in periods.items():
            # The next period too, because midnight may pass while the tests run.
            connection.execute(
                "WITH moved AS (DELETE FROM gateway.spent WHERE kind = %s RETURNING *) INSERT INTO gateway.spent "
                "SELECT tenant, kind, %s + later, nano_usd FROM moved, generate_series(0, 1) AS later",
                (kind, period),
            )


def assert_as_released(opened: dict[str, bytes], answers: dict) -> None:
    for path, released in answers.items():
        assert known_part(json.loads(opened[path]), released) == released, path


@contextmanager
def signed_in(url: str, name: str) -> Iterator[httpx.Client]:
    with httpx.Client(base_url=url, headers=ADMIN, timeout=60) as client:
        answer = send_form(client, f"{OFFICE}/sign-in", f"{OFFICE}/sign-in", name=name, password=FRONTROW["password"])
        assert answer.status_code == 303, f"{name} cannot sign in"
        yield client


def send_form(client: httpx.Client, page: str, action: str, **fields: str) -> httpx.Response:
    token = re.findall(r'name="form_token" value="([^"]+)"', client.get(page).text)[0]
    return client.post(action, data={"form_token": token, **fields})


def post(client: httpx.Client, path: str, body: dict, headers: dict[str, str] | None = None) -> dict:
    answer = client.post(path, json=body, headers=headers)
    assert answer.is_success, answer.text
    return answer.json()


def hold(client: httpx.Client, event_id: int, seat: int) -> str:
    return post(client, f"{API}/holds", {"event_id": event_id, "seats": [seat]})["token"]


def quote(client: httpx.Client, token: str, voucher: str) -> dict:
    return client.post(f"{API}/quotes", json={"token": token, "voucher": voucher}).json()


def scan(client: httpx.Client, code: str, event_id: int = PREMIERE) -> dict:
    """Scan with the phone that keeps the list."""
    body = {"device": FRONTROW["door_device"], "door": "West", "code": code}
    return post(client, f"/frontrow/door/api/events/{event_id}/admissions", body)


def room_path(board: dict) -> str:
    return f"/api/liveboard/rooms/{board['room']}"


def entry_headers(board: dict) -> dict[str, str]:
    return {"x-liveboard-key": board["edit_key"], "x-liveboard-password": board["password"]}


def picture_of(client: Client) -> Picture:
    picture = Picture()
    for entry in client.board:
        picture.add(entry.operation)
    return picture


def bearer(key_name: str) -> dict[str, str]:
    return {"authorization": f"Bearer {GATEWAY['secrets'][key_name]}"}


def chat(client: httpx.Client, key_name: str) -> httpx.Response:
    body = {"model": "demo", "messages": [{"role": "user", "content": "Hello again"}]}
    return client.post("/v1/chat/completions", json=body, headers=bearer(key_name))
