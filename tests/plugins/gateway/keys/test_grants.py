"""A key has no MCP tools and none of the operator's objects at a provider until an administrator grants them."""

import json

import psycopg
import pytest
from trio_websocket import open_websocket_url

from plugins.gateway.keys.key import Key
from tests.closed_port import CLOSED
from tests.plugins.gateway.keys.kit import make
from tests.plugins.gateway.keys.people_kit import ADA, API, LEA, ROOT, open_site, put_team
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.realtime_kit import SimulatedRealtime, provider, section
from tests.plugins.gateway.responses_provider import Caller
from tests.plugins.gateway.scripted import HELLO, open_scripted


def showing(*parts, role="user", member="messages"):
    return {member: [{"role": role, "content": list(parts)}]}


def in_document(part):
    return {"type": "document", "source": {"type": "content", "content": [part]}}


def picture(url):
    return {"type": "image", "source": {"type": "url", "url": url}}


FILE = {"type": "input_file", "file_id": "own_1"}
WAYS = [
    ("responses", showing(FILE, member="input")),
    ("responses", {"prompt": {"id": "own_1"}}),
    ("responses", {"prompt": {"id": "all", "variables": {"metadata": FILE}}}),
    ("responses", {"conversation": "own_1"}),
    ("responses", {"tools": [{"type": "file_search", "vector_store_ids": ["own_1"]}]}),
    ("responses", {"input": [{"type": "additional_tools", "tools": [{"type": "mcp", "tunnel_id": "own_1"}]}]}),
    ("responses", {"tools": [{"type": "code_interpreter", "container": "own_2"}]}),
    ("responses", {"tools": [{"type": "shell", "environment": {"skills": [{"skill_id": "skill_own"}]}}]}),
    ("messages", {"container": {"skills": [{"type": "custom", "skill_id": "skill_own"}]}}),
    ("messages", showing(in_document(in_document(picture("gs://own/a.png"))))),
    ("messages", {"system": [picture("S3://own/a.png")]}),
    ("chat/completions", showing({"type": "file", "file": {"type": "code_execution_output", "file_id": "own_1"}})),
    ("chat/completions", showing({"type": "file", "file": {"file_data": "gs://own/a.pdf"}})),
    ("chat/completions", showing({"type": "image_url", "image_url": {"type": "text", "url": "file:///own.png"}})),
    ("chat/completions", showing({"type": "image_url", "image_url": "https://generativelanguage.googleapis.com/own"})),
    ("chat/completions", {"tools": [{"type": "document_library", "library_ids": ["own_1"]}]}),
    ("chat/completions", {"extra_body": {"google": {"cached_content": "own_1"}}}),
    ("audio/speech", {"input": "?", "voice": {"id": "own_1"}}),
    ("images/edits", {"images": [{"file_id": "own_1"}]}),
]
CITED = {"type": "output_text", "text": "?", "annotations": [{"type": "file_citation", "file_id": "own_1"}]}
HARMLESS = [
    ("responses", showing(CITED, role="assistant", member="input")),
    ("responses", {"metadata": {"file_id": "own_1"}}),
    ("messages", {"container": {"skills": [{"type": "anthropic", "skill_id": "pdf"}]}}),
    ("messages", showing({"type": "document", "source": {"type": "text", "data": "gs://own is our bucket"}})),
    ("messages", showing({"type": "tool_use", "id": "1", "name": "f", "input": FILE}, role="assistant")),
    ("chat/completions", showing({"type": "image_url", "image_url": {"url": "https://example.org/own.png"}})),
]


async def is_refused(who, path, body):
    usual = {"model": "a/m"} if path == "responses" else {"model": "a/m", "messages": HELLO, "max_tokens": 9}
    answer = await who.send("POST", f"/v1/{path}", usual | body)
    return answer.status_code == 400 and "provider_objects" in answer.text


async def test_the_operators_objects_need_a_grant(tmp_path):
    async with open_scripted(tmp_path, retries={"rounds": 1}) as (house, scripted):
        plain = await Caller.named(house, "plain", provider_objects=["all"])
        granted = await Caller.named(house, "granted", provider_objects=["*own*", "all"])
        assert [way for way in WAYS if not await is_refused(plain, *way)] == []
        assert scripted.asked == []
        assert [way for way in HARMLESS if await is_refused(plain, *way)] == []
        assert [way for way in WAYS if await is_refused(granted, *way)] == []


async def test_a_realtime_session_needs_a_grant_for_a_stored_prompt(tmp_path):
    async with provider(SimulatedRealtime()) as url, open_house(tmp_path, **section(tmp_path, url)) as house:
        headers = [(b"x-api-key", (await make(house, "app")).encode())]
        address = f"{house.url.replace('http', 'ws', 1)}/v1/realtime?model=voice"
        async with open_websocket_url(address, extra_headers=headers) as socket:
            await socket.get_message()
            await socket.send_message(json.dumps({"type": "response.create", "response": {"prompt": {"id": "own"}}}))
            assert json.loads(await socket.get_message())["error"]["code"] == "not_found"


@pytest.mark.parametrize(
    ("own", "of_team", "is_personal", "allowed"),
    [
        ((), None, False, ""),
        ((), (), False, ""),
        (("a",), (), False, "a"),
        ((), ("a",), False, "a"),
        (("a", "b"), ("b", "c"), False, "b"),
        (("*",), (), True, ""),
        (("*",), ("a",), True, "a"),
        ((), ("a",), True, "a"),
    ],
)
def test_a_key_has_what_it_or_its_team_is_granted(own, of_team, is_personal, allowed):
    team = None if of_team is None else Key("team:t", tools=of_team, provider_objects=of_team)
    key = Key("k", tools=own, provider_objects=own, team=team, is_personal=is_personal)
    assert "".join(filter(key.may_call, "abc")) == "".join(filter(key.may_name, "abc")) == allowed


async def test_members_and_leads_grant_nothing(tmp_path):
    everything = {"tools": ["*"], "provider_objects": ["*"]}
    async with open_site(tmp_path) as host:
        own = await host.http.post(f"{API}/keys", json={"name": "own", "team": "a", **everything}, headers=ADA)
        assert "gets no provider_objects until an administrator" in own.json()["warning"]
        with host.application.supervisor.service_of("gateway", "quartet_belongings") as keys:
            assert not keys._admission.by_name[own.json()["name"]].may_call("files_read")
            await put_team(host, "a", tools=["files_*"])
            assert keys._admission.by_name[own.json()["name"]].may_call("files_read")
        await host.http.post(f"{API}/keys", json={"name": "app", "team": "a"}, headers=ROOT)
        for who, status in ((LEA, 403), (ROOT, 200)):
            assert (await host.http.patch(f"{API}/keys/app", json=everything, headers=who)).status_code == status


async def test_stored_keys_keep_the_servers_that_exist_at_the_upgrade(tmp_path, postgres_url):
    def site(*servers):
        tool_servers = {name: {"url": f"http://{CLOSED}"} for name in servers}
        teams = {"written": {"tools": ["new_*"]}}
        return open_house(
            tmp_path, postgres_url=postgres_url, use_postgres=True, tool_servers=tool_servers, teams=teams
        )

    async with site() as house:
        for name, settings in (("plain", {}), ("people", {"member_groups": ["a"]}), ("listed", {"tools": ["new_*"]})):
            await house.http.put(f"{API}/teams/{name}", json=settings)
        await make(house, "weekly", budget_usd=1, budget_period="week", provider_objects=["vs_1"])
        await make(house, "narrow", tools=["old_read"])
        for team in ("plain", "people", "listed", "written"):
            await make(house, team, team=team)
    with psycopg.connect(postgres_url) as connection:
        # As the migration leaves the table.
        tenants = "SELECT name FROM gateway.keys UNION SELECT 'team:' || name FROM gateway.teams"
        connection.execute(f"INSERT INTO gateway.tools_to_keep {tenants}")
    async with site("old") as house:
        await make(house, "later")
    async with site("old", "new") as house:
        keys = house.gateway.admission.by_name
        tools = {name: [*filter(key.may_call, ("old_write", "new_write"))] for name, key in keys.items()}
        assert (keys["weekly"].budget_period, keys["weekly"].provider_objects) == ("week", ("vs_1",))
    assert tools == {
        **{name: ["old_write"] for name in ("weekly", "plain", "people")},
        **{name: ["new_write"] for name in ("listed", "written")},
        **{name: [] for name in ("narrow", "later")},
    }
