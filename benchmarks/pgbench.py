"""The floor of FrontRow's sale: `purchase.sql` under pgbench, without HTTP, holds or a host."""

import re
import shutil
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from host.services.embedded.binaries import find_postgres
from host.services.embedded.owner import server_user

CLIENTS: Final = 8
"""Each client is a process of Postgres. With one per buyer, the floor would be slower and so easier to reach."""
_SCRIPT: Final = Path(__file__).with_name("purchase.sql")


def find_pgbench() -> str | None:
    """The pgbench of the embedded Postgres, or else the one on the PATH."""
    return shutil.which("pgbench", path=find_postgres(server_user(), None).folder) or shutil.which("pgbench")


def purchases_per_s(pgbench: str, url: str, event_id: int, seats: Sequence[int], clients: int = CLIENTS) -> float:
    """Buy these seats, which have consecutive ids. The rate leaves out the time to connect."""
    assert len(seats) % clients == 0, "each client buys as many seats"
    variables = {"event": event_id, "first_seat": seats[0], "clients": clients, "bought": 0}
    command = [pgbench, "--no-vacuum", "--protocol=prepared", f"--file={_SCRIPT}", f"--client={clients}"]
    command += [f"--define={name}={value}" for name, value in variables.items()]
    command += [f"--transactions={len(seats) // clients}", url]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    rate = re.search(r"tps = ([\d.]+)", done.stdout)
    if done.returncode or rate is None:
        raise SystemExit(f"pgbench failed: {done.stderr}")
    return float(rate[1])
