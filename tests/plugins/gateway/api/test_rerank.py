"""Rerank, asked for as Cohere's and as Jina's clients do, at providers that answer in the one form or the other."""

from pathlib import Path
from typing import Any

import httpx
import pytest
from pydantic_core import to_json

from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.recorded import open_recorded

DOCUMENTS = ["Oslo is in Norway", "Paris is the capital of France", "The capital of Italy is Rome"]
ASKED: dict[str, Any] = {"query": "capital of France", "documents": DOCUMENTS}


@pytest.mark.parametrize("model", ["simulated/rank", "simulated-d/cohere.rerank-v3-5:0"])
def test_cohere_and_jina_clients_read_the_same_answer(url: str, model: str) -> None:
    cohere = httpx.post(f"{url}/v2/rerank", json={"model": model, "top_n": 2, **ASKED})
    assert cohere.status_code == 200, cohere.text
    ranked = cohere.json()
    assert [result["index"] for result in ranked["results"]] == [1, 2]
    assert ranked["results"][0]["relevance_score"] == 1
    assert ranked["id"]
    assert ranked["meta"]["api_version"]["version"] == "2"
    as_objects = [{"text": text} for text in DOCUMENTS]
    jina = httpx.post(f"{url}/v1/rerank", json={"model": model, **ASKED, "documents": as_objects}).json()
    assert [result["document"]["text"] for result in jina["results"]] == [DOCUMENTS[1], DOCUMENTS[2], DOCUMENTS[0]]
    assert jina["usage"]["total_tokens"] > 10
    bare = httpx.post(f"{url}/v1/rerank", json={"model": model, "return_documents": False, **ASKED}).json()
    assert all("document" not in result for result in bare["results"])


@pytest.mark.parametrize(
    ("wrong", "param"),
    [({"query": None}, "query"), ({"documents": []}, "documents"), ({"documents": "x"}, "documents")],
)
def test_a_request_that_is_none_is_refused_by_name(url: str, wrong: dict[str, Any], param: str) -> None:
    answer = httpx.post(f"{url}/v1/rerank", json={"model": "simulated/rank", **ASKED, **wrong})
    assert (answer.status_code, answer.json()["error"]["param"]) == (400, param)


def test_dialects_without_rerank_say_so(url: str) -> None:
    answer = httpx.post(f"{url}/v1/rerank", json={"model": "simulated-b/rank", **ASKED})
    assert (answer.status_code, answer.json()["error"]["code"]) == (400, "unsupported_endpoint")


async def test_jinas_answer_is_billed_by_its_tokens_and_cohere_is_asked_at_its_own_api(tmp_path: Path) -> None:
    answer = {"model": "m", "usage": {"total_tokens": 42}, "results": [{"index": 2, "relevance_score": 0.5}]}
    async with open_recorded() as upstream:
        upstream.answer = 200, "application/json", to_json(answer)
        providers = {
            "jina": {"base_url": f"http://127.0.0.1:{upstream.port}/v1"},
            "cohere": {"base_url": f"http://127.0.0.1:{upstream.port}/compatibility/v1"},
        }
        async with open_house(tmp_path, providers=providers) as house:
            for model in ("jina/reranker", "cohere/rerank-v4.0"):
                body = {"model": model, "return_documents": True, "user": "u", **ASKED}
                ranked = (await house.http.post("/v1/rerank", json=body)).json()
                assert ranked["results"] == [
                    {"index": 2, "relevance_score": 0.5, "document": {"text": DOCUMENTS[2]}}
                ], ranked
            (first, second) = (await house.http.get("/api/gateway/usage")).json()["lines"]
            assert first["input_tokens"] == second["input_tokens"] == 42
        assert [asked.target for asked in upstream.asked] == ["/v1/rerank", "/v2/rerank"]
        assert upstream.asked[1].body == {"model": "rerank-v4.0", **ASKED}
