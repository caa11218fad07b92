"""What the page /raft-lab costs a visitor's computer, in turns with the last release.

    python -m benchmarks.raft_page [--rounds N] [--seconds S]

Each contestant has a host and a Chromium at 1440 by 900, without a graphics processor. Only one page is open at a time.
Prints one JSON object, with the processor time of all the browser's processes per second: `healthy.cores` while nobody
breaks the cluster, and `broken.cores` while a follower is down, so that the ring shows every message.
"""

import argparse
import json
import os
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Final

from playwright.sync_api import expect, sync_playwright

from benchmarks import release
from benchmarks.chromium import Tab, new_tab
from benchmarks.rounds import Rounds
from host.testing import ADMIN_HEADERS, host_process

WARM_UP_MS: Final = 2000
"""The page has loaded its parts by then, and has shown the cluster's latest change."""
TIMEOUT_MS: Final = 60_000


def cores(tab: Tab, seconds: float) -> float:
    """The browser's processor time per second."""
    tab.page.wait_for_timeout(WARM_UP_MS)
    began_s, before_s = time.perf_counter(), tab.cpu_seconds()
    tab.page.wait_for_timeout(1000 * seconds)
    return (tab.cpu_seconds() - before_s) / (time.perf_counter() - began_s)


def visit(tab: Tab, url: str, seconds: float) -> dict[str, float]:
    """Watch the healthy cluster, then the cluster without one follower. The visit leaves the cluster healed."""
    page = tab.page
    page.context.set_extra_http_headers(ADMIN_HEADERS)
    page.goto(f"{url}/raft-lab")
    followers = page.locator(".ring-node[data-role=follower]")
    expect(followers).to_have_count(4, timeout=TIMEOUT_MS)
    healthy = cores(tab, seconds)
    kill = {"action": "kill", "node": int(followers.first.get_attribute("data-node") or 0)}
    assert page.request.post(f"{url}/api/raft/actions", data=kill).ok
    broken = cores(tab, seconds / 2)
    assert page.request.post(f"{url}/api/raft/actions", data={"action": "heal"}).ok
    page.goto("about:blank")
    return {"healthy": healthy, "broken": broken}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=4.0)
    options = parser.parse_args()
    rounds = Rounds()
    with ExitStack() as stack:
        playwright = stack.enter_context(sync_playwright())
        contestants = []
        for prefix, start in (("", host_process), ("release_", release.host_process)):
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            host = stack.enter_context(start({"raft": {}}, data_dir=folder))
            contestants.append((prefix, host.url, stack.enter_context(new_tab(playwright))))
        for prefix, url, tab in rounds.turns(contestants, options.rounds):
            for state, used in visit(tab, url, options.seconds).items():
                rounds.add(f"{state}.{prefix}cores", used)
    print(json.dumps(rounds.output({"seconds": options.seconds, "cores": os.cpu_count(), "load": os.getloadavg()[0]})))


if __name__ == "__main__":
    main()
