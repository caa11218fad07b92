"""What an administrator calls: keys, teams, the spend, the log, prices and the demos, by API, page and command."""

import json
from typing import Final

from benchmarks.sweep.parts.gateway.seeds import OWNER
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import Site
from tests.plugins.gateway.price_kit import listed_at

_API: Final = "/api/gateway"
_PRICED_MODELS: Final = 200
_LITELLM_MODELS: Final = 20


def call_keys(site: Site) -> None:
    site.call("PUT", f"{_API}/teams/new", json={"budget_usd": 5})
    site.call("PATCH", f"{_API}/teams/new", json={"budget_usd": 6})
    site.call("POST", f"{_API}/keys", json={"name": "new", "team": "new"})
    site.call("PATCH", f"{_API}/keys/new", json={"budget_usd": 6})
    site.call("POST", f"{_API}/keys/new/rotate", json={"overlap": "1h"})
    site.call("DELETE", f"{_API}/keys/new/overlap")
    for step in ("keys/new/pause", "keys/new/resume", "keys/key-2/settle", "teams/team-3/settle"):
        site.call("POST", f"{_API}/{step}", json={})
    site.call("DELETE", f"{_API}/keys/new")
    site.call("DELETE", f"{_API}/teams/new")
    site.call("GET", f"{_API}/teams/team-1/history")


def call_reports(site: Site) -> None:
    for query in ("by=team", "by=customer", "by=tag"):
        site.call("GET", f"{_API}/spend?{query}", variant=query, bulk=True)
    for query in (f"key={OWNER}", "customer=customer-7"):
        site.call("GET", f"{_API}/spend?{query}", variant=query)
    for path in (f"{_API}/spend", f"{_API}/spend.csv", f"{_API}/usage", "/gateway/spend"):
        site.call("GET", path, bulk=True)
    site.call("GET", f"{_API}/spend.csv?by=customer", variant="by=customer", bulk=True)
    site.call("GET", f"{_API}/requests")
    for query in (f"key={OWNER}", "outcome=failed", "model=nothing", "text=nothing"):
        site.call("GET", f"{_API}/requests?{query}", variant=query)
    site.call("POST", f"{_API}/erase", json={"customer": "customer-9"})
    site.call("GET", "/metrics")


def call_settings(sweep: Sweep, site: Site) -> None:
    site.call("PUT", f"{_API}/prices", content=price_list(sweep), headers={"content-type": "application/json"})
    site.call("POST", f"{_API}/prices/update", json={}, bulk=True)
    site.call("DELETE", f"{_API}/prices", bulk=True)
    site.call("POST", f"{_API}/providers/first/test", json={"model": "m"})
    site.call("POST", f"{_API}/providers/lines", json={"name": "groq"})
    site.call("DELETE", f"{_API}/providers/first/lessons/unknown", status=404)
    for path in ("alerts/test", "cache/clear"):
        site.call("POST", f"{_API}/{path}", json={})


def call_demos(site: Site) -> None:
    hello = {"model": "demo", "messages": [{"role": "user", "content": "Hello"}]}
    site.call("POST", f"{_API}/demo/chat/completions", json=hello)
    for base in (_API, f"{_API}/demo"):
        site.call("GET", f"{base}/events", endless=True)
        site.call("POST", f"{base}/simulated/simulated/fault", json={"kind": "rate_limit"})
        site.call("POST", f"{base}/heal", json={})
    site.call("POST", f"{_API}/proof", json={"seconds": 1})
    for name in ("cache", "budget"):
        site.call("POST", f"{_API}/proof/{name}", json={})
    for name in ("breaker", "retries"):
        site.call("POST", f"{_API}/figures/{name}", json={"failure_percent": 50})
    site.call("POST", f"{_API}/figures/stream", json={"cut": 2})


def run_commands(sweep: Sweep) -> None:
    for line in (
        *("teams set other --budget-usd 5", "teams edit other --budget-usd 6", "teams history other", "teams list"),
        *("keys create other --team other", "keys edit other --budget-usd 6", "keys rotate other --overlap 1h"),
        *(f"keys {verb} other" for verb in ("end-overlap", "pause", "resume", "history", "customers", "revoke")),
        *("keys list", "keys settle key-4", "teams settle team-5", "teams delete other"),
        *(f"spend --key {OWNER}", "erase --customer customer-8", "alerts test"),
        *("prices show", "prices update", "prices reset"),
    ):
        sweep.command("gateway", *line.split())
    names = [f"model-{number}" for number in range(_LITELLM_MODELS * sweep.scale)]
    models = [{"model_name": name, "litellm_params": {"model": f"openai/{name}"}} for name in names]
    (sweep.folder / "litellm.yaml").write_text(json.dumps({"model_list": models}))
    sweep.command("gateway", "import-litellm", "litellm.yaml", bulk=True)


def price_list(sweep: Sweep) -> bytes:
    lists = [listed_at(sweep.random.randint(1, 9), f"m{number}") for number in range(_PRICED_MODELS * sweep.scale)]
    return json.dumps([{"id": "openai", "models": [each[0]["models"][0] for each in lists]}]).encode()
