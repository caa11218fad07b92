"""Keys of one provider, conversations that stay with their issuer, and state whose issuer is unknown."""

import json

import pytest

from tests.plugins.gateway.issuers.kit import APIS, Conversation, open_site, target
from tests.plugins.gateway.issuers.stand_ins import TOKEN

LOST = {"chat": "messages.extra_content", "responses": "input.reasoning", "messages": "messages.thinking"}


@pytest.fixture
async def site(tmp_path):
    async with open_site(tmp_path) as site:
        yield site


def keys_of(site):
    return [turn.account.key for turn in site.stand_ins.turns]


@pytest.mark.parametrize("api", APIS)
async def test_a_conversation_keeps_its_key_and_continues_with_the_next(site, api):
    providers = {"openai": site.provider("openai", "one", "two")}
    async with site.gateway("openai", providers=providers) as house:
        conversation = Conversation(api)
        for _ in range(3):
            assert LOST[api] not in await conversation.go_on(house.http)
        await Conversation(api).go_on(house.http)
        site.stand_ins.down = {"one"}
        assert LOST[api] in await conversation.go_on(house.http)
    assert keys_of(site) == ["one", "one", "one", "two", "two"]
    assert len(site.stand_ins.turns[2].returned) == 2
    assert site.stand_ins.refusals == []


@pytest.mark.parametrize("api", APIS)
async def test_weights_spread_conversations_and_split_none(site, api):
    names = ("gemini", "vertex")
    models = {"group": {"targets": [target(name) for name in names], "strategy": "weighted"}}
    async with site.gateway(*names, models=models) as house:
        conversation = Conversation(api)
        for _ in range(20):
            await conversation.go_on(house.http)
        assert len(set(site.answered_by)) == 1
        for _ in range(40):
            await Conversation(api).go_on(house.http)
    assert set(site.answered_by[20:]) == set(names)
    assert site.stand_ins.refusals == []


async def test_a_stored_conversation_stays_with_its_provider_and_moves_without_its_thoughts(site):
    names = ("azure-east", "azure-west")
    models = {"group": {"targets": [target(name) for name in names], "strategy": "weighted"}}
    async with site.gateway(*names, models=models) as house:
        body = {"model": "group", "input": "Hello"}
        for turn in range(16):
            site.stand_ins.down = set(site.answered_by) if turn == 15 else set()
            reply = await house.http.post("/v1/responses", json=body)
            body["previous_response_id"] = reply.json()["id"]
    assert site.answered_by[:15] == site.answered_by[:1] * 15
    assert site.answered_by[15] != site.answered_by[0]
    assert site.stand_ins.refusals == []


async def test_a_conversation_leaves_an_issuer_whose_breaker_is_open(site):
    async with site.gateway("gemini", "groq", breaker={"failures": 1}) as house:
        conversation = Conversation("chat")
        await conversation.go_on(house.http)
        site.stand_ins.down = {"gemini"}
        await conversation.go_on(house.http)
        reply = await conversation.ask(house.http)
    assert reply.headers["x-quartet-attempts"] == "1"
    assert site.answered_by == ["gemini", "groq", "groq"]


@pytest.mark.parametrize("api", APIS)
@pytest.mark.parametrize("service", ["openai", "anthropic", "gemini", "bedrock", "openrouter"])
async def test_state_of_an_unknown_issuer_is_tried_and_left_out_after_a_refusal(site, service, api):
    names = (f"{service}-first", f"{service}-second")
    conversation = Conversation(api)
    async with site.gateway(*names) as house:
        await conversation.go_on(house.http)
    for records in site.folder.glob("**/owners.sqlite"):
        records.unlink()
    async with site.gateway(*names) as house:
        assert (await conversation.ask(house.http)).status_code == 200
        assert site.stand_ins.turns[1].returned == {site.stand_ins.turns[0].token}
        site.stand_ins.down = {names[0]}
        left_out = await conversation.go_on(house.http)
    assert len(site.stand_ins.refusals) == 1
    assert any(name.startswith(("messages.", "input.")) for name in left_out)


async def test_a_wrong_request_with_known_state_is_sent_once(site):
    async with site.gateway("mistral", "anthropic") as house:
        conversation = Conversation("messages", target("anthropic"))
        await conversation.go_on(house.http)
        conversation.turns.append({"role": "user", "content": "Token" + "0" * 15})
        assert (await conversation.ask(house.http)).status_code == 400
    assert len(site.stand_ins.refusals) == 1


async def test_the_records_outlive_a_restart_and_a_new_name_and_have_no_value(site):
    conversation = Conversation("messages")
    async with site.gateway("anthropic-first", "anthropic-second") as house:
        site.stand_ins.down = {"anthropic-first"}
        await conversation.go_on(house.http)
    site.stand_ins.down = set()
    providers = {"one": site.provider("anthropic-first"), "other": site.provider("anthropic-second")}
    models = {"group": ["one/claude-sonnet-4-5", "other/claude-sonnet-4-5"]}
    async with site.gateway(providers=providers, models=models) as house:
        await conversation.go_on(house.http)
    assert site.answered_by == ["anthropic-second"] * 2
    assert site.stand_ins.turns[1].returned
    [records] = site.folder.glob("**/owners.sqlite")
    assert not TOKEN.search(records.read_bytes().decode("latin-1"))


async def test_a_replaced_key_gets_the_state_of_the_key_before_it(site):
    conversation = Conversation("responses")
    async with site.gateway("openai") as house:
        await conversation.go_on(house.http)
    [turn] = site.stand_ins.turns
    site.stand_ins.issuers[turn.token] = turn.account._replace(key="renewed")
    async with site.gateway("openai", providers={"openai": site.provider("openai", "renewed")}) as house:
        await conversation.go_on(house.http)
    assert site.stand_ins.turns[1].returned == {turn.token}


async def test_another_maker_at_the_same_provider_gets_no_signature(site):
    async with site.gateway("bedrock") as house:
        conversation = Conversation("chat")
        await conversation.go_on(house.http)
        conversation.settings["model"] = "bedrock/openai.gpt-oss-120b-1:0"
        await conversation.go_on(house.http)
    assert site.stand_ins.turns[1].returned == set()


async def test_a_shadow_gets_no_state_of_the_target(site):
    models = {"group": {"targets": [target("gemini")], "shadow": target("vertex")}}
    async with site.gateway("gemini", "vertex", models=models) as house:
        conversation = Conversation("chat")
        for _ in range(2):
            await conversation.go_on(house.http)
            await house.settled()
    assert site.answered_by.count("vertex") == 2
    assert site.stand_ins.refusals == []


async def test_a_server_gets_its_own_members_back_and_the_clients_too(site):
    async with site.gateway("unlisted", "deepseek") as house:
        await Conversation("chat", target("deepseek")).go_on(house.http)
        conversation = Conversation("chat")
        await conversation.go_on(house.http)
        await conversation.go_on(house.http)
        assert site.stand_ins.turns[-1].body["messages"][1].keys() >= {"reasoning", "trace"}
        conversation.turns[1]["partial"] = True
        await conversation.ask(house.http)
    assert "'partial' is unsupported" in site.stand_ins.refusals[0]


async def test_thoughts_reach_a_server_under_the_name_that_it_writes(site):
    async with site.gateway("unlisted") as house:
        conversation = Conversation("messages")
        for _ in range(2):
            await conversation.go_on(house.http)
    assert site.stand_ins.turns[1].body["messages"][1]["reasoning"] == "I will look."


async def test_an_unlisted_server_that_demands_thoughts_gets_them(site):
    providers = {"xai": site.provider("xai"), "deepseek": site.provider("deepseek") | {"like": ""}}
    providers["own"] = providers.pop("deepseek")
    async with site.gateway(providers=providers, models={"group": [target("xai"), "own/m"]}) as house:
        conversation = Conversation("chat")
        await conversation.go_on(house.http)
        site.stand_ins.down = {"xai"}
        await conversation.go_on(house.http)
    assert "I will look." in json.dumps(site.stand_ins.turns[1].body)


async def test_a_member_from_an_unseen_answer_is_left_out_after_a_refusal(site):
    async with site.gateway("unlisted") as house:
        conversation = Conversation("chat")
        said = {"role": "assistant", "content": "At noon.", "reasoning_content": "Hm."}
        conversation.turns += [said, {"role": "user", "content": "And tomorrow?"}]
        assert "messages.reasoning_content" in await conversation.go_on(house.http)
    assert len(site.stand_ins.refusals) == 1
