"""Runs a release's own code, which comes from git's history, or this checkout's. Calls block."""

import os
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from benchmarks import release
from host.config.toml_text import toml_value
from tests.needs import missing, needed
from tests.ports import free_port
from tests.released.reading import give_admin_token
from tests.soak.cluster.programs import Program

LAST: Final = release.VERSION
CHECKOUT: Final = "checkout"


def code_of(version: str) -> Path:
    """The folder with the files of a release, or of the checkout. Without the release's commit, the test ends."""
    if version == CHECKOUT:
        return Path(__file__).parents[2]
    needed("git", "apt install git")
    commit = release.COMMITS[version]
    try:
        return release.checkout(commit)
    except SystemExit:
        missing(f"this checkout lacks commit {commit}, the release {version}: git fetch --unshallow")


class Installation:
    """The configuration and the data folder of one host, on which any version can run."""

    def __init__(self, folder: Path, name: str, settings: Mapping[str, Any]) -> None:
        self.name = name
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self._folder = folder
        give_admin_token(folder / name)
        self._config = folder / f"{name}.toml"
        own = {"server.port": self.port, "data.dir": str(folder / name)}
        self._config.write_text("".join(f"{key} = {toml_value(value)}\n" for key, value in (own | settings).items()))

    def program(self, version: str) -> Program:
        """`quartet run` of that version, not started yet."""
        command, environment = self._command(version, "run")
        name = f"{self.name}-{version}"
        return Program(name, self._folder, self.port, command, ready_line="Ready on", environment=environment)

    def run(self, version: str, *words: str) -> subprocess.CompletedProcess[str]:
        """Run a command of that version to its end. `stdout` has both streams."""
        command, environment = self._command(version, *words)
        output = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        return subprocess.run(command, cwd=self._folder, env=environment, check=False, timeout=240, **output)

    def begin(self, version: str, *words: str) -> subprocess.Popen[bytes]:
        """Start a command of that version."""
        command, environment = self._command(version, *words)
        return subprocess.Popen(command, cwd=self._folder, env=environment)

    def _command(self, version: str, *words: str) -> tuple[list[str], dict[str, str]]:
        inherited = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
        command = [sys.executable, "-P", "-m", "quartet", *words, "--config", str(self._config)]
        return command, inherited | {"PYTHONPATH": str(code_of(version))}
