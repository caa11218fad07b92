"""Writes the manual's tables. With names of clients as arguments, it first records those clients again."""

import sys
import tempfile
from pathlib import Path

import httpx

from tests.plugins.gateway.clients.standbys.judge import BEGIN, END, PAGE, tables
from tests.plugins.gateway.clients.standbys.recordings import record
from tests.plugins.gateway.clients.standbys.stand_ins import open_site
from tests.plugins.gateway.kit import AS_ADMIN

with tempfile.TemporaryDirectory() as folder, open_site(Path(folder), cache_markers="") as site:
    for name in sys.argv[1:]:
        record(site, name, Path(tempfile.mkdtemp(dir=folder)))
with (
    tempfile.TemporaryDirectory() as folder,
    open_site(Path(folder)) as site,
    httpx.Client(timeout=60, headers=AS_ADMIN) as http,
):
    page = PAGE.read_text()
    PAGE.write_text(f"{page.partition(BEGIN)[0]}{BEGIN}\n\n{tables(site, http)}\n\n{END}{page.partition(END)[2]}")
