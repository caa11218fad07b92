"""An embeddings request that ends between its batches is billed for the batches that the provider worked on."""

import pytest
import trio

from tests.plugins.gateway.scripted import open_scripted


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
