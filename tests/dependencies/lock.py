"""Move the tested versions forward: `make lock`.

Writes `run.lock` (what `make run` installs), `requirements.lock` (that, and what tests need), `benchmarks.lock`,
`package-lock.json`, the extra `tested` in `pyproject.toml`, and for this machine's platform the builds of the embedded
servers in `servers.lock`. Leaves out what is younger than a week, because most broken and malicious releases are
withdrawn within days. `make lock DAYS=0` takes the very latest releases.
"""

import asyncio
import json
import re
import subprocess
import sys
import tomllib
from datetime import UTC, datetime, timedelta

import rattler

from host.services.embedded.binaries import POSTGRES_MAJOR, VALKEY_MAJOR
from host.services.embedded.conda_forge import LOCK
from host.services.embedded.download import solve
from tests.dependencies import uv

PYPROJECT = uv.ROOT / "pyproject.toml"
LOWEST_PYTHON = tomllib.loads(PYPROJECT.read_text())["project"]["requires-python"].removeprefix(">=")
TESTED = re.compile(r"(\ntested = \[\n).*?(\]\n)", re.DOTALL)


def main(age_min_days: int) -> None:
    """Write all lock files."""
    oldest = datetime.now(UTC) - timedelta(days=age_min_days)
    hashed = "--generate-hashes"
    latest = ("--upgrade", "--override", "tests/dependencies/overrides.txt")
    resolve("requirements.lock", oldest, "pyproject.toml", "--group", "dev", hashed, *latest)
    as_tested = ("--constraint", "requirements.lock")
    resolve("run.lock", oldest, "pyproject.toml", "--group", "install", hashed, *as_tested)
    resolve("benchmarks.lock", oldest, "--group", "benchmarks", hashed, "--upgrade", *as_tested)
    pins = uv.FOLDER / "tested.txt"
    resolve(str(pins), oldest, "pyproject.toml", *as_tested)
    PYPROJECT.write_text(with_tested(PYPROJECT.read_text(), pins.read_text()))
    subprocess.run(["npm", "update", "--package-lock-only", f"--before={oldest.isoformat()}"], cwd=uv.ROOT, check=True)
    asyncio.run(lock_servers(oldest))


def resolve(output: str, published_before: datetime, *options: str) -> None:
    """Write the versions for every platform and every supported Python, without an address of any index."""
    everywhere = ("--universal", "--python-version", LOWEST_PYTHON, "--exclude-newer", published_before.isoformat())
    plain = ("--quiet", "--no-header", "--no-annotate", "--output-file", output)
    uv.run("pip", "compile", *everywhere, *plain, *options)


async def lock_servers(published_before: datetime) -> None:
    """Write the newest builds of the embedded servers, and of all that they need, for this machine's platform."""
    builds: dict[str, dict[str, list[str]]] = json.loads(LOCK.read_text())
    servers = (f"postgresql {POSTGRES_MAJOR}.*", f"valkey-server {VALKEY_MAJOR}.*")
    builds[str(rattler.Subdir.current())] = {
        server: sorted(
            f'{record.name.normalized} =={record.version} {record.build}[sha256="{(record.sha256 or b"").hex()}"]'
            for record in await solve(rattler.Gateway(), [server], published_before)
        )
        for server in servers
    }
    LOCK.write_text(json.dumps(builds, indent=2, sort_keys=True) + "\n")


def with_tested(pyproject: str, pins: str) -> str:
    """`pyproject.toml` with these pins as the extra `tested`."""
    lines = "".join(f'  "{pin}",\n' for pin in pins.splitlines())
    text, count = TESTED.subn(lambda found: found[1] + lines + found[2], pyproject)
    if count != 1:
        raise ValueError("pyproject.toml has no extra `tested` to be written")
    return text


if __name__ == "__main__":
    main(int(sys.argv[1]))
