"""Today's version opens what release 0.4.0 stored, and finishes its work. `format_8/README.md` lists the files."""

import json
import re
import sys
from pathlib import Path

import httpx
import pytest

from host.api import Postgres, Secret
from host.base.person import SIGN_IN_PLUGIN
from host.config.settings import SignInSettings
from host.services.migrations import migrate
from host.sign_in import openid
from host.sign_in.openid.store import SessionStore
from plugins.raft.process.local import LocalGroup
from tests.archives import unpack
from tests.plugins.liveboard.conftest import Client
from tests.released.kit import API, Samples, ask, hold, send_form, stored
from tests.released.reading import known_part

SAMPLES = Samples(8)
HOST = SAMPLES.host
ORDERS = HOST["orders"]
BOARDS = HOST["boards"]
ROOMS = "/api/liveboard/rooms"
TOOL_SERVER = [sys.executable, str(Path(__file__).parents[1] / "plugins" / "gateway" / "mcp_peer.py")]
AS_OF_TODAY = "UPDATE quartet_sign_in.sessions SET ends_at = now() + interval '1 day';"


@pytest.fixture(scope="module")
def site(module_postgres_url, redis_server_url, tmp_path_factory):
    sql = SAMPLES.more_time("not paid yet") + AS_OF_TODAY
    tool_server = f"plugins.gateway.tool_servers.peer.command={json.dumps(TOOL_SERVER)}"
    folder = tmp_path_factory.mktemp("host")
    with SAMPLES.site(folder, module_postgres_url, redis_server_url, sql, tool_server) as client:
        yield client


def test_orders_tickets_and_places_are_as_released(site):
    SAMPLES.check_answers(site)


def test_invoices_keep_their_texts(site):
    SAMPLES.check_invoices(site)


def test_used_ticket_stays_used(site):
    SAMPLES.check_door(site)


def test_unpaid_order_is_paid(site):
    paid = site.post(f"{API}/orders/{ORDERS['not paid yet']}/payment", json={"card": "ok"}).json()
    assert (paid["state"], paid["is_rehearsal"]) == ("confirmed", True)
    assert site.post(f"{API}/invariants", json={}).json()["verdict"] == "holds"


def test_voucher_is_valid_for_its_performance(site):
    token = hold(site, HOST["event"], HOST["free_seats"][0]).json()["token"]
    assert site.post(f"{API}/orders", json={"token": token, "voucher": "NIGHT"}).json()["price"] == 2000


def test_performance_without_a_tax_rate_sells_once_it_has_one(site):
    def order(seat):
        held = hold(site, HOST["untaxed"], seat)
        return site.post(f"{API}/orders", json={"token": held.json()["token"]}) if held.is_success else held

    first, second = HOST["untaxed_seats"]
    assert order(first).json()["type"] == "no-tax-rate"
    prices = {"name-all": "All", "price-all": "30", "tax-all": "7"}
    send_form(site, f"/performances/{HOST['untaxed']}/prices", **prices)
    assert order(second).status_code == 201


def test_waiting_room_opens_with_its_sale(site):
    queue = f"{API}/events/{HOST['draft']}/queue"
    assert site.get(queue).json()["opens_at"] is None
    send_form(site, f"/performances/{HOST['draft']}", "/sale", state="open", tax="7")
    assert site.get(queue).json()["opens_at"] is not None


async def test_sessions_share_their_grant(site, module_postgres_url):
    """The sessions belong to the address of a provider that no longer runs, so no host is set up for them."""
    released = HOST["sign_in"]
    settings = SignInSettings.model_construct(
        issuer=released["issuer"], client_id=released["client_id"], client_secret=Secret(released["client_secret"])
    )
    async with Postgres(module_postgres_url, name="test") as postgres:
        info = openid.quartet_info()
        await migrate(postgres, SIGN_IN_PLUGIN, info.migrations, info.breaking_migrations)
        laptop, phone = [await SessionStore(postgres, settings).find(cookie) for cookie in released["cookies"]]
    assert (laptop.person_id, phone.person_id) == ("ada", "ada")
    assert laptop.grant.refresh_token
    assert laptop.grant.refresh_token == phone.grant.refresh_token


def test_keys_keep_their_spend_and_their_makers(site):
    SAMPLES.check_keys(site)
    makers = {key["name"]: key["made_by"] for key in site.get("/api/gateway/keys").json()["keys"]}
    assert "Ada" in makers["made-by-ada"]
    assert makers["main"] == "an administrator"


@pytest.mark.parametrize("key", ["no-list", "one-tool"])
def test_key_keeps_its_mcp_tools(site, key):
    headers = {"accept": "application/json, text/event-stream", "mcp-protocol-version": "2025-11-25"}
    question = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    listed = httpx.post(site.base_url.join("/mcp"), json=question, headers=headers | SAMPLES.bearer(key), timeout=60)
    assert sorted(set(re.findall(r'"name":"(peer_\w+)"', listed.text))) == HOST["tools"][key]


def test_boards_keep_their_owners(site):
    people = site.get("/-/people.json").json()["people"]
    owners = {each["name"] for each in people if any(held["text"] == "1 board" for held in each["holds"])}
    assert owners == {"Ada Müller", "Bob", "Eve"}


def test_board_with_a_typed_name_leaves_the_list(site):
    assert set(HOST["listed_boards"]) == {BOARDS["typed"]["room"], BOARDS["open"]["room"]}
    listed = httpx.get(site.base_url.join(ROOMS), timeout=60).json()["rooms"]
    assert [each["room"] for each in listed] == [BOARDS["open"]["room"]]


def test_certificate_is_as_released(site):
    board = BOARDS["owned"]
    released = json.loads((SAMPLES.files / "certificate-owned.json").read_bytes())
    today = site.get(f"{ROOMS}/{board['room']}/certificate", headers={"x-liveboard-key": board["owner_key"]}).json()
    assert known_part(today, released) == released


@pytest.mark.parametrize("name", ["owned", "typed", "open"])
async def test_board_opens_at_its_address(site, name):
    board = BOARDS[name]
    key = board.get("view_key", "")
    async with Client().connected(str(site.base_url), board["room"], key=key) as client:
        assert client.board.digest.hex() == board["digest"]


@pytest.mark.slow
def test_raft_group_keeps_its_keys_and_its_lease(tmp_path):
    unpack(SAMPLES.files / "raft-group.tar.gz", tmp_path)
    released = SAMPLES.group
    with LocalGroup(tmp_path, 3, ("--group", "sample")) as group:
        url = group.urls[1]
        assert stored(url) == released["kvs"]
        assert httpx.get(f"{url}/members", timeout=60).json()["identity"] == released["identity"]
        ask(f"{url}/v3/lease/revoke", {"ID": released["lease"]})
        assert stored(url) == [item for item in released["kvs"] if "lease" not in item]


def test_raft_backup_is_restored(tmp_path):
    SAMPLES.check_raft_backup(tmp_path)
