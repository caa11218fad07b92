"""A split request for embeddings keeps its finished batches, and is billed once for each."""

import json
from dataclasses import dataclass, field

import pytest
import trio

from plugins.gateway.core.reading import Whole
from plugins.gateway.upstream.embedding_batches import joined_embeddings
from tests.plugins.gateway.scripted import bedrock, open_scripted


@pytest.mark.parametrize(("client_leaves", "batches"), [(False, 3), (True, 4)])
async def test_batches_without_a_report_are_billed_for_their_own_texts(tmp_path, client_leaves, batches):
    async def answer(asked):
        if len(scripted.asked) <= 3:
            await asked.whole(200, {"embeddings": [{"values": [0.5]}] * 100})
        elif client_leaves:
            waiting.cancel()
            await asked.hang()
        else:
            await asked.error(400, "a text is too long")

    gemini = {"a": {"kind": "gemini"}}
    async with open_scripted(tmp_path, gemini, prices={"m": {"input": 2}}) as (house, scripted):
        scripted.scripts["a"] = answer
        with trio.CancelScope() as waiting:
            await house.http.post("/v1/embeddings", json={"model": "a/m", "input": ["x" * 400] * 500})
        await house.settled()
        # A batch has 100 texts of 100 tokens, and a token costs 2,000 nano-dollars.
        assert house.gateway.telemetry.cost["a"] == pytest.approx(batches * 100 * 100 * 2000, rel=0.02)


TITAN = "amazon.titan-embed-text-v2:0"
SETTINGS = {"prices": {TITAN: {"input": 1}}, "models": {"both": [f"a/{TITAN}", f"b/{TITAN}"]}}
NANO_USD_PER_TEXT = 7000


@dataclass
class Titan:
    """Takes one text per call, and refuses every `nth` call. A vector is the text's number and the model's `mark`."""

    nth: int = 0
    status: int = 429
    wait_ms: int = 0
    mark: int = 1
    texts_max: int = 10_000
    calls: int = 0
    embedded: list[int] = field(default_factory=list)
    open_at_s: float = 0.0
    early_calls: int = 0

    async def __call__(self, asked):
        self.calls += 1
        self.early_calls += trio.current_time() < self.open_at_s
        if len(self.embedded) >= self.texts_max or (self.nth and self.calls % self.nth == 0):
            self.open_at_s = trio.current_time() + (self.wait_ms - 2) / 1000
            headers = {"retry_after_ms": self.wait_ms} if self.wait_ms else {}
            await asked.whole(self.status, {"message": "Not now."}, **headers)
            return
        self.embedded.append(int(asked.body["inputText"]))
        await asked.whole(200, {"embedding": [self.embedded[-1], self.mark], "inputTextTokenCount": 7})


async def embed(house, count, model=f"a/{TITAN}", headers=None):
    body = {"model": model, "input": [str(number) for number in range(count)]}
    return await house.http.post("/v1/embeddings", json=body, headers=headers)


def assert_whole(answer, count, mark=1):
    assert answer.status_code == 200, answer.text
    assert [each["embedding"] for each in answer.json()["data"]] == [[number, mark] for number in range(count)]
    assert answer.json()["usage"]["prompt_tokens"] == count * 7


@pytest.mark.parametrize("status", [429, 500, 503])
@pytest.mark.parametrize("keys", [1, 2])
async def test_failures_between_batches_repeat_no_text_and_use_up_no_limit(tmp_path, status, keys):
    providers = {"a": bedrock(tmp_path, keys), "b": bedrock(tmp_path)}
    async with open_scripted(tmp_path, providers, retries={"budget_reserve": 1}, **SETTINGS) as (house, scripted):
        titan = scripted.scripts["a"] = Titan(nth=3, status=status)
        key = (await house.http.post("/api/gateway/keys", json={"name": "a", "budget_usd": 1})).json()["key"]
        answer = await embed(house, 40, "both", {"x-api-key": key})
        assert_whole(answer, 40)
        await house.settled()
        assert titan.embedded == list(range(40))
        assert "b" not in scripted.names
        assert house.gateway.telemetry.cost["a"] == 40 * NANO_USD_PER_TEXT
        assert float(answer.headers["x-quartet-cost-usd"]) == pytest.approx(40 * NANO_USD_PER_TEXT / 1e9)


async def test_finished_batches_are_worth_a_wait_beyond_the_patience(tmp_path):
    async with open_scripted(tmp_path, {"a": bedrock(tmp_path)}, retries={"patience": 0.01}) as (house, scripted):
        titan = scripted.scripts["a"] = Titan(nth=3, wait_ms=60)
        assert_whole(await embed(house, 10, headers={"x-stainless-retry-count": "1"}), 10)
        assert (titan.embedded, titan.early_calls) == (list(range(10)), 0)


@pytest.mark.parametrize(("retries", "calls"), [({}, 9), ({"rounds": 1}, 6), ({"attempts_max": 1}, 6)])
async def test_a_provider_that_stops_for_good_is_given_up_and_paid_once(tmp_path, retries, calls):
    async with open_scripted(tmp_path, {"a": bedrock(tmp_path)}, retries=retries, **SETTINGS) as (house, scripted):
        titan = scripted.scripts["a"] = Titan(texts_max=5)
        assert (await embed(house, 10)).status_code == 429
        await house.settled()
        assert (titan.embedded, titan.calls) == (list(range(5)), calls)
        assert house.gateway.telemetry.cost["a"] == 5 * NANO_USD_PER_TEXT


async def test_the_client_learns_of_a_bad_text_and_not_of_a_rate_limit_before_it(tmp_path):
    titan = Titan(nth=3)

    async def answer(asked):
        await (asked.whole(400, {"message": "Bad text."}) if asked.body["inputText"] == "5" else titan(asked))

    async with open_scripted(tmp_path, {"a": bedrock(tmp_path)}) as (house, scripted):
        scripted.scripts["a"] = answer
        assert (await embed(house, 10)).status_code == 400


@pytest.mark.parametrize("hangs", [False, True])
async def test_a_standby_makes_all_vectors_of_its_answer(tmp_path, hangs):
    first = Titan(texts_max=4)

    async def answer(asked):
        await (asked.hang() if hangs and len(first.embedded) == 4 else first(asked))

    clocks = {"first_token": 1} if hangs else {}
    async with open_scripted(tmp_path, {"a": bedrock(tmp_path), "b": bedrock(tmp_path)}, clocks=clocks, **SETTINGS) as (
        house,
        scripted,
    ):
        scripted.scripts["a"] = answer
        second = scripted.scripts["b"] = Titan(nth=4, mark=2)
        assert_whole(await embed(house, 10, "both"), 10, mark=2)
        await house.settled()
        assert second.embedded == list(range(10))
        assert house.gateway.telemetry.cost["b"] == 10 * NANO_USD_PER_TEXT
        # The call that hung is billed by an estimate.
        assert house.gateway.telemetry.cost["a"] // NANO_USD_PER_TEXT == 4


async def test_a_client_that_leaves_during_the_wait_pays_for_the_finished_batches(tmp_path):
    async with open_scripted(tmp_path, {"a": bedrock(tmp_path)}, **SETTINGS) as (house, scripted):
        titan = scripted.scripts["a"] = Titan(nth=4, wait_ms=30_000)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(embed, house, 10)
            while not any(target.rests for target in house.gateway.current.targets.known()):  # noqa: ASYNC110
                await trio.sleep(0.01)
            nursery.cancel_scope.cancel()
        await house.settled()
        assert titan.calls == 4
        assert house.gateway.telemetry.cost["a"] == 3 * NANO_USD_PER_TEXT


async def test_a_member_that_is_left_out_does_not_shrink_the_estimate_to_one_batch(tmp_path):
    async def answer(asked):
        await asked.whole(200, {"embeddings": [{"values": [0.5]}] * 100})

    async with open_scripted(tmp_path, {"a": {"kind": "gemini"}}, prices={"m": {"input": 2}}) as (house, scripted):
        scripted.scripts["a"] = answer
        await house.http.post("/v1/embeddings", json={"model": "a/m", "input": ["x" * 400] * 500, "user": "u"})
        await house.settled()
        assert house.gateway.telemetry.cost["a"] == pytest.approx(500 * 100 * 2000, rel=0.02)


async def test_two_lanes_that_both_make_progress_mix_no_vectors(tmp_path):
    first = Titan(nth=5)
    second = Titan(nth=4, mark=2)
    has_hedged = trio.Event()

    async def answer_first(asked):
        if len(first.embedded) == 2:
            await has_hedged.wait()
        await first(asked)

    async def answer_second(asked):
        has_hedged.set()
        await second(asked)

    providers = {"a": bedrock(tmp_path), "b": bedrock(tmp_path)}
    models = {"both": {"targets": [f"a/{TITAN}", f"b/{TITAN}"], "hedge": True}}
    async with open_scripted(tmp_path, providers, models=models, hedge={"after": 0.05}) as (house, scripted):
        scripted.scripts |= {"a": answer_first, "b": answer_second}
        answer = await embed(house, 20, "both")
        assert_whole(answer, 20, mark=answer.json()["data"][0]["embedding"][1])
        for titan in (first, second):
            assert titan.embedded == list(range(len(titan.embedded)))
            assert titan.embedded


def test_joined_vectors_follow_the_indexes_of_each_batch():
    batch = Whole(b'{"data":[{"index":1,"embedding":[1]},{"index":0,"embedding":[0]}]}', None)
    data = json.loads(joined_embeddings([batch, batch]).body)["data"]
    assert [(item["index"], item["embedding"]) for item in data] == [(0, [0]), (1, [1]), (2, [0]), (3, [1])]
