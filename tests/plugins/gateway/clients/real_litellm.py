"""Installs and runs LiteLLM's proxy, also with its database. It reaches nothing but this machine."""

import json
import os
import re
import shutil
import signal
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import httpx
import psycopg

from benchmarks import gateway_rivals
from tests.plugins.gateway.clients import installed
from tests.plugins.gateway.clients.kit import isolated
from tests.ports import free_port

VERSION = "1.108.22"
FOLDER = installed.FOLDER / "litellm"
"""The benchmarks have another folder, because they install the newest LiteLLM."""
INSTALLED = FOLDER / f"with-database-{VERSION}"
_START_S = 400
_ENGINE = FOLDER / "node" / "prisma_engine.mjs"
_PRISMA = ("prisma", "@prisma/client", "@prisma/adapter-pg", "@prisma/driver-adapter-utils")
_NPM = (*(f"{name}@5.17.0" for name in _PRISMA), "pg@8.23.1", "graphql@16.16.0")
_LOCAL = ("MODEL_COST_MAP", "ANTHROPIC_BETA_HEADERS", "AUTOROUTER_PRESETS", "BLOG_POSTS", "POLICY_TEMPLATES")
_ENVIRONMENT = {
    **{f"LITELLM_LOCAL_{name}": "True" for name in _LOCAL},
    "LITELLM_MODE": "PRODUCTION",
    "LITELLM_TELEMETRY_DISABLED": "true",
    "AWS_EC2_METADATA_DISABLED": "true",
    "CHECKPOINT_DISABLE": "1",
    # With these, Prisma downloads no engine.
    **dict.fromkeys(("PRISMA_QUERY_ENGINE_BINARY", "PRISMA_SCHEMA_ENGINE_BINARY"), str(_ENGINE)),
    **dict.fromkeys(("PRISMA_CLI_QUERY_ENGINE_TYPE", "PRISMA_CLIENT_ENGINE_TYPE"), "binary"),
    "PATH": f"{FOLDER / 'bin'}:{os.environ['PATH']}",
}


def install() -> None:
    """Install LiteLLM, and generate its client of the database."""
    if not all(any(FOLDER.glob(f"lib/*/site-packages/{name}")) for name in (f"litellm-{VERSION}.*", "prisma")):
        gateway_rivals.install_in_venv(FOLDER, f"litellm[proxy]=={VERSION}", "prisma==0.15.0")
    node = _ENGINE.parent
    node.mkdir(exist_ok=True)
    shutil.copyfile(Path(__file__).with_name(_ENGINE.name), _ENGINE).chmod(0o755)
    if INSTALLED.exists():
        return
    subprocess.run(
        ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", node, *_NPM], check=True
    )
    schema = next(FOLDER.glob("lib/*/site-packages/litellm/proxy/schema.prisma")).read_text()
    (node / "schema.prisma").write_text(re.sub(r"binaryTargets.*", "", schema))
    with isolated(node) as environment:
        subprocess.run(
            [node / "node_modules/.bin/prisma", "generate"], cwd=node, env=environment | _ENVIRONMENT, check=True
        )
    INSTALLED.touch()


def migrate(database_url: str) -> None:
    """Run LiteLLM's migrations."""
    with psycopg.connect(database_url, autocommit=True) as connection:
        for path in sorted(FOLDER.glob("lib/*/site-packages/litellm_proxy_extras/migrations/*/migration.sql")):
            connection.execute(path.read_bytes().replace(b" CONCURRENTLY", b""))


def settings(folder: Path) -> dict[str, list[str]]:
    """The names of its settings, by section."""
    command = [FOLDER / "bin/python", "-P", Path(__file__).with_name("litellm_inventory.py")]
    with isolated(folder) as environment:
        return json.loads(subprocess.check_output(command, cwd=folder, env=environment | _ENVIRONMENT))


@contextmanager
def running(config: Path, variables: dict[str, str], database_url: str = "") -> Iterator[str]:
    """The address of a proxy with this configuration."""
    port, log = free_port(), config.with_suffix(".log")
    own = _ENVIRONMENT | variables | {"CONFIG_FILE_PATH": str(config)}
    own |= dict.fromkeys(("DATABASE_URL", "ENGINE_DATABASE_URL") if database_url else (), database_url)
    # The command `litellm` would run Prisma's schema engine first.
    command = [FOLDER / "bin/uvicorn", "litellm.proxy.proxy_server:app", "--host", "127.0.0.1", "--port", str(port)]
    with isolated(config.parent) as environment, log.open("w") as output:
        streams = {"stdout": output, "stderr": output}
        process = subprocess.Popen(command, cwd=config.parent, env=environment | own, process_group=0, **streams)
        try:
            url, until = f"http://127.0.0.1:{port}", time.monotonic() + _START_S
            while not _is_alive(url):
                if process.poll() is not None or time.monotonic() > until:
                    raise RuntimeError(f"LiteLLM did not start: {log.read_text()[-4000:]}")
                time.sleep(0.5)
            yield url
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


def _is_alive(url: str) -> bool:
    with suppress(httpx.TransportError):
        return httpx.get(f"{url}/health/liveliness").is_success
    return False


if __name__ == "__main__":
    install()
