"""The lab's routes, page and commands, and the commands of the simulation."""

import json
import time
from typing import Final

from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import Site, open_site

WRITES: Final = 150
_KEYS: Final = 100
API: Final = "/api/raft"
_RULE: Final = "term-and-vote-persisted"
_CONFIG: Final = "plugins.raft = { actions_per_s = 1000, actions_burst = 1000, election_timeout = 1 }"
_FAULTS: Final = (
    "propose colour red, read colour, snapshot leader, state, topologies, recordings, skew 1 1001, disk 2 ok, "
    "link --delay-ms 2, cut 1 2, mend 1 2, pause 1, resume 1, add --learner, remove 6, kill 2, restart 2, isolate 3, "
    "partition 1,2 3,4,5, heal, transfer 4, campaign 5, failover, topology bridge, rules, reset"
)


def run(sweep: Sweep) -> None:
    with open_site(sweep, _CONFIG) as site:
        _wait_for_leader(site)
        for number in range(WRITES * sweep.scale):
            site.http.put(f"{API}/kv/key-{number % _KEYS}", json={"value": sweep.random.randbytes(100).hex()})
        _use(site)
        _replay(sweep, site)
        for order in _FAULTS.split(", "):
            _wait_for_leader(site)
            sweep.command("raft", "lab", *order.split())
    sweep.command("raft", "sim", "--seed", "11", "--steps", str(1000 * sweep.scale), bulk=True)
    sweep.command("raft", "soak", "--first", "700", "--seeds", str(sweep.scale), "--no-spec", bulk=True)
    found = sweep.command("raft", "rules", "--rule", _RULE, bulk=True)
    link = json.loads(found)["rules"][0]["link"]
    sweep.command("raft", "shrink", "--link", link, "--runs", str(sweep.scale), bulk=True)


def _wait_for_leader(site: Site) -> None:
    while site.http.get(f"{API}/kv/any").status_code == 503:
        time.sleep(0.1)


def _use(site: Site) -> None:
    site.call("GET", "/raft-lab")
    site.call("GET", f"{API}/events", endless=True)
    site.call("POST", f"{API}/kv/sessions", json={})
    site.call("PUT", f"{API}/kv/one", json={"value": "1"})
    site.call("GET", f"{API}/kv/one")
    site.call("DELETE", f"{API}/kv/one")
    site.call("POST", f"{API}/actions", json={"action": "snapshot", "node": "leader"})
    site.call("POST", f"{API}/figures/vote", json={"delay_ms": 100})
    for figure in ("commit", "partition"):
        site.call("POST", f"{API}/figures/{figure}", json={"moves": []})
    site.call("POST", f"{API}/runs", json={"link": "s11"})
    site.call("POST", f"{API}/rules/{_RULE}/search", json={"first": 0})


def _replay(sweep: Sweep, site: Site) -> None:
    """A replay goes through all steps of its recording, so it counts as bulk work."""
    made = site.call("POST", f"{API}/recordings", json={"seconds": 300}, bulk=True)
    path = made.headers["location"]
    name = path.rpartition("/")[2]
    site.call("GET", path, bulk=True)
    for view in ("steps?from=500", "state?step=500", "block?from=500"):
        site.call("GET", f"{path}/{view}", bulk=True)
    site.call("POST", f"{path}/branch", json={"step": 500, "ms": 500}, bulk=True)
    file = site.call("GET", f"{path}/file", bulk=True).content
    site.call("POST", f"{API}/replays", content=file, headers={"content-type": "application/octet-stream"}, bulk=True)
    site.get_the_rest(API, {})
    (sweep.folder / "lab.raft").write_bytes(file)
    sweep.command("raft", "replay", "lab.raft", bulk=True)
    for order in ("record --seconds 1", f"steps {name}", f"branch {name} 500 --ms 500"):
        sweep.command("raft", "lab", *order.split(), bulk=True)
    site.call("POST", f"{API}/failover", json={})
