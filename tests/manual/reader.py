"""A reader of the manual, who types its commands in a folder."""

import contextlib
import io
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

from host.commands.command_line import carry_out
from tests import without_google
from tests.manual.left_out import LEFT_OUT
from tests.manual.pages import commands, pages, read
from tests.waiting import PATIENCE_S, wait_until

PLAIN_QUARTET = re.compile(r"quartet [^$|&;<>*]*")
ADDRESS = re.compile(r"(?<=://)(?<!gs://)[^/\s\"']+|\d+\.\d+\.\d+\.\d+:\d+")


class Reader:
    """`addresses` maps the manual's addresses to the test's own; a command with any other address is refused.

    `values` has what the reader puts in for the placeholders of the present page.
    """

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.page = ""
        self.addresses: dict[str, str] = {}
        self.values: dict[str, object] = {}
        self.started: list[subprocess.Popen[bytes]] = []
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        self.environment = {"PATH": path, "CURL_HOME": str(folder), **without_google.VARIABLES}
        # Plain curl exits with 0 after any status.
        (folder / ".curlrc").write_text('fail-with-body\nsilent\nshow-error\nnoproxy = "*"\n')

    def follow(self, section: str) -> Iterator[str]:
        """Yield the commands of a section's pages, apart from those that are left out."""
        for page in pages(section):
            self.page, self.values = page, {}
            yield from (each for each in commands(read(page)) if not each.startswith(tuple(LEFT_OUT.get(page, ()))))

    def run(self, command: str, typed: str = "") -> str:
        """Run a command, which must succeed, and return its output. `typed` is its input."""
        code, output, errors = self._attempt(command, typed)
        assert code == 0, f"{self.page}: `{command}` ended with {code}: {errors}{output}"
        return output

    def wait_for(self, command: str) -> None:
        wait_until(lambda: self._attempt(command, "")[0] == 0, f"`{command}`", interval_s=0.1)

    def _attempt(self, command: str, typed: str) -> tuple[object, str, str]:
        line = self._filled_in(command)
        if PLAIN_QUARTET.fullmatch(line.partition(" # ")[0]):
            # A new process would spend a second on its imports.
            with contextlib.chdir(self.folder), mock.patch.dict(os.environ, self.environment):
                return quartet(shlex.split(line, comments=True)[1:], typed)
        done = subprocess.run(
            ["sh", "-c", line],
            cwd=self.folder,
            env=os.environ | self.environment,
            input=typed,
            capture_output=True,
            text=True,
            timeout=PATIENCE_S,
            check=False,
        )
        return done.returncode, done.stdout, done.stderr

    def start(self, command: str, shows: str) -> subprocess.Popen[bytes]:
        """Start a command that keeps running, and wait until it prints `shows`."""
        words = ["sh", "-c", f"exec {self._filled_in(command)}"]
        with tempfile.NamedTemporaryFile(dir=self.folder, suffix=".log", delete=False) as file:
            environment = os.environ | self.environment
            process = subprocess.Popen(words, cwd=self.folder, env=environment, stdout=file, stderr=file)
        self.started.append(process)
        log = Path(file.name)
        wait_until(lambda: shows in log.read_text() or process.poll() is not None, f"`{command}`")
        assert process.poll() is None, f"{self.page}: `{command}` ended: {log.read_text()}"
        return process

    def kill_started(self) -> None:
        while self.started:
            with self.started.pop() as process:
                process.kill()

    def _filled_in(self, command: str) -> str:
        for name, value in self.values.items():
            assert f"`{name}`" in read(self.page), f"{self.page} does not explain {name}"
            command = re.sub(rf"\b{name}\b", str(value), command)
        return ADDRESS.sub(lambda found: self.addresses[found[0]], command)


def quartet(words: list[str], typed: str) -> tuple[object, str, str]:
    """Run `quartet` in this process, and return its exit code, output and errors."""
    output, errors = io.StringIO(), io.StringIO()
    with mock.patch.multiple(sys, stdin=io.StringIO(typed), stdout=output, stderr=errors):
        try:
            code: object = carry_out(words)
        except SystemExit as end:
            code = end.code
    return code, output.getvalue(), errors.getvalue()
