"""The host's own pages and commands, with all built-in plugins enabled."""

from typing import Final

from websockets.sync.client import connect

from benchmarks.sweep.parts.liveboard import BEHIND_A_PROXY, seed_boards
from benchmarks.sweep.session import Sweep
from benchmarks.sweep.site import Site, open_site
from tests.host.config.regenerate import BUILT_IN
from tests.host.sign_in.kit import PROXY_SECRET
from tests.host.site.articles import ARTICLES

BOARDS: Final = 900
ROWS: Final = 50_000
SIZES: Final = f"The usual site has {BOARDS // 2} people with {BOARDS} boards, and {ROWS:,} further rows to dump."
LEFT_OUT: Final = {"quartet plugins install": "It runs pip, whose time depends on the network."}
REASONS: Final = {
    "quartet (run|plugins|check-config|schema|routes|new-plugin|doctor)": "It loads the plugins, to run or check them.",
    "GET /-/people|quartet people": "Each plugin hands over all its people at once, and the host merges the lists.",
    "GET /writing/raft": "The first request compiles the templates that the article includes, and renders it.",
    "quartet psql": "It finds or starts the database, with the host's own code for that.",
}
_BROWSER: Final = {"accept": "text/html", "accept-encoding": "gzip, br, zstd"}
_SEED_ROWS: Final = """
INSERT INTO liveboard.archive
SELECT 'board-' || n %% 100 + 1, n, sha512(n::text::bytea) FROM generate_series(1, %s) AS n
"""


def run(sweep: Sweep) -> None:
    sweep.environment["SWEEP_PROXY_SECRET"] = PROXY_SECRET
    with open_site(sweep, BEHIND_A_PROXY, [plugin.name for plugin in BUILT_IN.loaded]) as site:
        seed_boards(site, BOARDS * sweep.scale)
        with site.postgres() as database:
            database.execute(_SEED_ROWS, (ROWS * sweep.scale,))
        site.stop()
        with sweep.timed("quartet run") as cost:
            site.start()
        # Nobody is served before the host is ready.
        cost.stall_s = 0
        _visit(sweep, site)
        _run_commands(sweep)
    sweep.command("restore", "site.dump", "--replace", bulk=True)


def _visit(sweep: Sweep, site: Site) -> None:
    site.call("GET", "/-/manual/search", params={"q": "restore a backup"}, headers=_BROWSER)
    site.call("GET", "/-/manual/files/deploy/quartet.service")
    site.call("GET", "/-/manual/operating/configuration-keys", headers=_BROWSER)
    for path in ("/", "/-/people", "/benchmarks", "/writing", *(article.path for article in ARTICLES)):
        site.call("GET", path, headers=_BROWSER)
    site.call("GET", "/writing/source/quartet_raft/core/node.py", headers=_BROWSER)
    site.call("GET", "/-/events", endless=True)
    live = f"{site.url.replace('http', 'ws')}/-/live/-/events"
    with sweep.timed("WEBSOCKET /-/live/{path:path}"), connect(live, proxy=None) as socket:
        socket.recv()
    site.get_the_rest("/", {"plugin": "liveboard"})
    site.call("OPTIONS", "/healthz")
    site.call("OPTIONS", "/readyz")
    site.call("POST", "/-/people/remove", json={"id": "person-0", "successor": "person-2"}, bulk=True)
    site.call("POST", "/-/admin/sign-in", json={})
    site.call("POST", "/-/sign-out", json={})


def _run_commands(sweep: Sweep) -> None:
    for line in ("admin link", "admin token", "check-config", "doctor", "people list", "plugins list", "routes"):
        sweep.command(*line.split())
    sweep.command("schema")
    sweep.command("version")
    sweep.command("plugins", "check", "liveboard")
    sweep.command("new-plugin", "weather")
    sweep.command("people", "remove", "person-3", "--boards-to", "person-4")
    sweep.command("psql", "-c", "SELECT 1")
    sweep.command("dump", "site.dump", bulk=True)
