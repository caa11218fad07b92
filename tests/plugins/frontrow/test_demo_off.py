"""With `demo = false` FrontRow only sells tickets."""

from host.testing import running_host

API = "/api/frontrow"


async def test_host_without_the_demo_has_no_samples_no_proofs_and_no_buttons(postgres_url, redis_url, tmp_path):
    servers = {"postgres_url": postgres_url, "redis_url": redis_url, "data_dir": tmp_path}
    async with running_host({"frontrow": {"demo": False}}, **servers) as host:
        http = host.http
        for path in ("stampede", "chaos", "comparisons", "figures/sale"):
            answer = await http.post(f"{API}/{path}", json={})
            assert (answer.status_code, "plugins.frontrow.demo" in answer.text) == (404, True), path
        for path in (f"{API}/runs", f"{API}/faults", f"{API}/chaos", "/frontrow/runs/abc"):
            assert (await http.get(path)).status_code == 404, path
        assert (await http.get(f"{API}/events")).json()["events"] == []
        for path in ("/frontrow", "/frontrow/programme"):
            page = await http.get(path)
            assert page.status_code == 200
            assert not [word for word in ("Opening night", "stampede", "data-fault") if word in page.text], path
        assert f"{API}/stampede" not in (await http.get("/openapi.json")).text
        (card,) = (await http.get("/-/overview.json")).json()["cards"]
        assert not card["proof_url"]
        assert (await http.get("/", headers={"accept": "text/html"})).headers["location"] == "/frontrow/programme"
