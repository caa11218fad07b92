"""The gateway's routes and commands. Its providers and its webhook are a simulation on this machine."""

import time
from typing import Final

import httpx

from benchmarks.sweep.parts.gateway import administration, clients, seeds
from benchmarks.sweep.parts.gateway.provider import open_provider
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import REQUEST_S, open_site

SIZES: Final = (
    f"The usual site has {seeds.KEYS} keys in {seeds.TEAMS} teams with a month of spend, "
    f"{seeds.CUSTOMERS:,} customers, {seeds.LOGGED:,} logged requests, and {seeds.FILES:,} files and batches. "
    "A conversation has 0.5 MB, and a price list 200 models. A picture or "
    f"a recording has 1 MB, and an upload 9 MB. A request has {clients.EMBEDDINGS} embeddings, and a batch "
    f"{clients.BATCH_LINES}."
)
LEFT_OUT: Final = {
    "quartet gateway import-litellm-keys": "It needs LiteLLM's database, runs once, and does not run in the host.",
    "quartet gateway import-redis-spend": "It needs the Redis of release 0.4.0, and runs once, without a host.",
}
REASONS: Final = {
    r"\w+ /(api/)?gateway/(keys|teams)|quartet gateway (keys|teams)": (
        "It first reads the version and the spend of each key, so that it sees what other hosts have just done. "
        "A site has at most 10,000 keys."
    ),
    r"GET /api/gateway/requests \((model|text)": (
        "A search for a part of a text reads the log until it has a page. An index would need a Postgres extension."
    ),
    r"\w+ /api/gateway/prices|quartet gateway prices": (
        "Once for each list of an operator's own, a thread compares each model with all patterns before it."
    ),
    r"POST /v1/embeddings": "The gateway reads a provider's whole answer to check it. An answer has at most 64 MiB.",
    r"POST /(openai/|v1/(chat|messages|responses))|GET /v1/responses/\{response_id}/input_items": (
        "One call of the JSON library reads the whole conversation, also a stored one, without a pause."
    ),
    "GET /v1/files$": "OpenAI's API answers with up to 10,000 files by default, and one call writes them.",
    "GET /api/gateway/spend.csv|POST /v1/batches": (
        "It runs for seconds in small steps, and keeps the rules when nothing else runs on the machine."
    ),
    "background jobs": "They read the version and the spend of each key, as the calls on keys do.",
    r"POST /api/gateway/proof/budget": "The proof has 950 waiting requests refused in the same moment.",
}
_CONFIG: Final = """
[plugins.gateway]
providers_from_environment = false
simulated.enabled = "on"
alert_webhook = {{ env = "SWEEP_WEBHOOK" }}
price_updates.file = "prices.json"
models.both = ["first/m", "claude/m"]
prices.m = {{ input = 1, output = 2 }}
providers.first = {{ kind = "openai", base_url = "{url}/v1" }}
providers.claude = {{ kind = "anthropic", base_url = "{url}" }}
providers.google = {{ kind = "gemini", base_url = "{url}" }}
"""
_IDLE_S: Final = 4.0


def run(sweep: Sweep) -> None:
    (sweep.folder / "prices.json").write_bytes(administration.price_list(sweep))
    with open_provider() as url:
        sweep.environment["SWEEP_WEBHOOK"] = f"{url}/webhook"
        with open_site(sweep, _CONFIG.format(url=url)) as site:
            seeds.seed(site, sweep.scale)
            site.stop()
            site.start()
            with sweep.timed("background jobs of an idle gateway"):
                time.sleep(_IDLE_S)
            headers = {"x-api-key": seeds.SECRET}
            with httpx.Client(base_url=site.url, headers=headers, timeout=REQUEST_S) as client:
                clients.call_models(sweep, site, client)
                clients.call_files(sweep, site, client)
            administration.call_keys(site)
            administration.call_reports(site)
            administration.call_demos(site)
            site.call("GET", "/api/gateway/providers/first/lessons")
            site.get_the_rest("/", {"name": seeds.OWNER, "number": 7})
            administration.call_settings(sweep, site)
            administration.run_commands(sweep)
