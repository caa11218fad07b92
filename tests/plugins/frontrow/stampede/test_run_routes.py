"""Stampedes over HTTP: start one, follow it, and read earlier ones."""

import gzip
import json

import pytest

JSON = {"content-type": "application/json"}


async def test_stampede_answers_with_its_result_and_keeps_it(client):
    answer = await client.post("/api/frontrow/stampede", json={"buyers": 100, "seats": 2, "seed": 9})
    assert answer.status_code == 200
    result = answer.json()
    assert (result["booked"], result["rejected"], result["oversold"], result["verdict"]) == (2, 98, 0, "holds")
    assert result["sentence"].startswith("2 booked, 98 rejected, 0 oversold, in ")
    assert (await client.get(f"/api/frontrow/runs/{result['run_id']}")).json() == result
    history = await client.get(f"/api/frontrow/runs/{result['run_id']}/history")
    assert history.headers["content-type"] == "application/gzip"
    assert len(gzip.decompress(history.content).splitlines()) == 101


async def test_stampede_without_waiting_answers_at_once_and_reports_by_events(client):
    started = await client.post(
        "/api/frontrow/stampede", json={"buyers": 300, "seats": 1}, headers={"prefer": "wait=1, respond-async"}
    )
    assert started.status_code == 202
    assert started.headers["preference-applied"] == "respond-async"
    events = await client.get(started.json()["events_url"])
    parsed = [event.split("\n") for event in events.text.split("\n\n") if event.startswith("event:")]
    assert parsed[-1][0] == "event: result"
    result = json.loads(parsed[-1][1].removeprefix("data: "))
    assert (result["run_id"], result["verdict"]) == (started.json()["run_id"], "holds")
    for name, data in parsed[:-1]:
        assert name == "event: progress"
        progress = json.loads(data.removeprefix("data: "))
        assert progress["waiting"] + progress["holding"] + progress["booked"] + progress["rejected"] == 300
    again = await client.get(started.json()["events_url"])
    assert again.text.count("event: result") == 1
    assert "event: progress" not in again.text


@pytest.mark.parametrize(
    ("body", "status"),
    [
        (b"not json", 400),
        (b'{"buyers": NaN}', 400),
        (b'{"buyers": 0}', 422),
        (b'{"buyers": 100001}', 422),
        (b'{"seats": 0}', 422),
        (b'{"seats": 1001}', 422),
        (b'{"buyers": "1000"}', 422),
        (b'{"buyers": 1.5}', 422),
        (b'{"seed": -1}', 422),
        (b'{"seed": 9007199254740992}', 422),
        (b'{"buyer": 10}', 422),
    ],
)
async def test_stampede_that_is_none_is_refused_and_runs_nothing(client, body, status):
    answer = await client.post("/api/frontrow/stampede", content=body, headers=JSON)
    assert answer.status_code == status, answer.text
    assert answer.headers["content-type"] == "application/problem+json"
    assert (await client.get("/api/frontrow/runs")).json()["runs"] == []


async def test_runs_are_listed_newest_first_page_by_page(client):
    ids = [(await client.post("/api/frontrow/stampede", json={"buyers": 2})).json()["run_id"] for _ in range(3)]
    first = (await client.get("/api/frontrow/runs?limit=2")).json()
    assert [run["run_id"] for run in first["runs"]] == [ids[2], ids[1]]
    second = (await client.get(first["next"])).json()
    assert [run["run_id"] for run in second["runs"]] == [ids[0]]
    assert second["next"] is None


@pytest.mark.parametrize("query", ["limit=0", "limit=101", "limit=x", "before=", "other=1"])
async def test_page_of_runs_that_is_none_is_422(client, query):
    assert (await client.get(f"/api/frontrow/runs?{query}")).status_code == 422


@pytest.mark.parametrize("path", ["runs/nope", "runs/nope/events", "runs/nope/history"])
async def test_run_that_is_not_there_is_404(client, path):
    assert (await client.get(f"/api/frontrow/{path}")).status_code == 404
