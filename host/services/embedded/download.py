"""Fill a folder with a program of conda-forge: `python -m host.services.embedded.download PROGRAM MAJOR FOLDER`.

`servers.lock` has the builds that the tests ran on, with their hashes. Where conda-forge has withdrawn one of them, and
for platforms and major versions that are not in it, the newest build of the major version is taken.
"""

import asyncio
import json
import sys
import tempfile
from datetime import datetime
from pathlib import Path

import rattler
from rattler.exceptions import SolverError

from host.services.embedded.conda_forge import CHANNEL, LOCK

# Finding out what to install: some kilobytes. A network that swallows packets is given up after this time.
SOLVE_TIMEOUT_S = 60.0


async def download(program: str, major: int | str, folder: Path) -> None:
    """Install `program` and all that it needs into `folder`, at which it must stay: its files name their places."""
    newest = f"{program} {major}.*"
    # Beside the folder, so that files are linked and not copied.
    with tempfile.TemporaryDirectory(dir=folder.parent, prefix="download-") as cache:
        gateway = rattler.Gateway(cache_dir=Path(cache) / "index")
        async with asyncio.timeout(SOLVE_TIMEOUT_S):
            try:
                records = await solve(gateway, tested_builds(newest) or [newest])
            except SolverError:
                records = await solve(gateway, [newest])
        await rattler.install(records, folder, cache_dir=Path(cache) / "packages", show_progress=False)


async def solve(
    gateway: rattler.Gateway, builds: list[str], published_before: datetime | None = None
) -> list[rattler.RepoDataRecord]:
    """Resolve conda match specifications to the packages to install on this machine."""
    machine = rattler.VirtualPackage.detect()
    return await rattler.solve([CHANNEL], builds, gateway, virtual_packages=machine, exclude_newer=published_before)


def tested_builds(newest: str) -> list[str]:
    """The builds that were tested for this platform, as match specifications; none when there are none."""
    builds: dict[str, dict[str, list[str]]] = json.loads(LOCK.read_text())
    return builds.get(str(rattler.Subdir.current()), {}).get(newest, [])


if __name__ == "__main__":
    try:
        asyncio.run(download(sys.argv[1], int(sys.argv[2]), Path(sys.argv[3])))
    except TimeoutError:
        sys.exit(f"no answer within {SOLVE_TIMEOUT_S:.0f} s")
    except Exception as error:
        # rattler has a dozen kinds, for the network, the disk and the packages; each says what it was.
        sys.exit(" ".join(str(error).split()))
