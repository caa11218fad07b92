"""Runs an installed client program."""

import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests import without_google
from tests.plugins.gateway.clients.installed import NOT_INSTALLED, program

RUN_S = 110
QUIET_CLAUDE = dict.fromkeys(
    ("CLAUDE_CODE_DISABLE_NONESSENTIAL_TRAFFIC", "DISABLE_AUTOUPDATER", "DISABLE_TELEMETRY"), "1"
)


@contextmanager
def isolated(home: Path) -> Iterator[dict[str, str]]:
    """A home of its own, and no way to anybody but this machine."""
    with socket.socket() as taken:
        taken.bind(("127.0.0.1", 0))
        nobody = f"http://127.0.0.1:{taken.getsockname()[1]}"
        proxies = dict.fromkeys(("HTTP_PROXY", "HTTPS_PROXY", "http_proxy", "https_proxy"), nobody)
        direct = dict.fromkeys(("NO_PROXY", "no_proxy"), "127.0.0.1,localhost")
        yield {"PATH": os.environ["PATH"], "HOME": str(home), **proxies, **direct, **without_google.VARIABLES}


def codex(url: str, model: str, provider_name: str, *settings: str) -> tuple[str, ...]:
    """The arguments for one turn of Codex."""
    provider = f'{{ name = "{provider_name}", base_url = "{url}/v1", env_key = "QUARTET_KEY", wire_api = "responses" }}'
    settings += ("model_provider=quartet", f"model_providers.quartet={provider}")
    settings += ("analytics.enabled=false", "feedback.enabled=false", "check_for_update_on_startup=false")
    settings += ("features.plugins=false",)
    return ("exec", "--skip-git-repo-check", "-m", model, *(f"--config={each}" for each in settings))


def run(name: str | Path, *arguments: str, folder: Path, environment: dict[str, str], exit_code: int = 0) -> str:
    """What an installed program prints."""
    command = name if isinstance(name, Path) else program(name)
    if not command.exists():
        pytest.skip(NOT_INSTALLED)
    done = subprocess.run(
        [command, *arguments],
        cwd=folder,
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        timeout=RUN_S,
        check=False,
    )
    assert done.returncode == exit_code, done.stdout[-4000:] + done.stderr[-4000:]
    return done.stdout
