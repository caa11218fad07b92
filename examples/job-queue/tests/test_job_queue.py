"""The queue and its proof, on a real Postgres."""

import httpx
import pytest
import trio
from host.testing import running_host

API = "/api/job-queue"


@pytest.fixture
async def http(postgres_url, tmp_path):
    async with running_host({"job_queue": {"lease": "50ms"}}, postgres_url=postgres_url, data_dir=tmp_path) as host:
        yield host.http


@pytest.mark.parametrize(("checks_attempt", "verdict", "wrong"), [(True, "holds", 0), (False, "broke", 8)])
async def test_proof_passes_only_with_the_check(http, checks_attempt, verdict, wrong):
    proof = (await http.post(f"{API}/proof", json={"checks_attempt": checks_attempt})).json()
    assert proof["verdict"] == verdict
    assert (await http.get(proof["url"])).text.count("done late") == wrong


async def test_late_worker_is_refused(http):
    await http.post(f"{API}/jobs", json={"task": "sweep"})
    first = (await http.post(f"{API}/claims")).json()
    await trio.sleep(0.1)
    second = (await http.post(f"{API}/claims")).json()
    url = f"{API}/jobs/{first['id']}/result"
    assert (await http.post(url, json={"attempt": first["attempt"], "text": "late"})).status_code == 409
    assert (await http.post(url, json={"attempt": second["attempt"], "text": "swept"})).status_code == 204
    assert (await http.post(f"{API}/claims")).status_code == 204


async def test_visitor_sees_no_real_job(http):
    await http.post(f"{API}/jobs", json={"task": "sweep"})
    assert "sweep" in (await http.get("/job-queue/jobs")).text
    async with httpx.AsyncClient(base_url=http.base_url, trust_env=False) as visitor:
        assert (await visitor.get("/job-queue/jobs")).status_code == 401
        assert (await visitor.post(f"{API}/claims")).status_code == 401
