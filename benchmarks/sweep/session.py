"""One run of a part at one size: it starts programs, times features, and keeps their costs."""

import os
import random
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final

from benchmarks.sweep import probe
from benchmarks.sweep.features import commands_of
from benchmarks.sweep.meter import Cost, Watched, measure

STOP_S: Final = 60.0
_SEED: Final = 20270110
_FLOOR_SCRIPT: Final = """
import argparse, http.client, json, socket, tomllib
listener = socket.create_server(("127.0.0.1", 0))
http.client.HTTPConnection(*listener.getsockname()).request("GET", "/")
"""


class Sweep:
    """`costs` has the cost of each feature by its name. A name may end in a variant, such as ` (by team)`."""

    def __init__(self, part: str, scale: int, folder: Path, checkout: Path) -> None:
        self.part = part
        self.scale = scale
        """1 or 10."""
        self.folder = folder
        """An empty folder, which is the working directory of all programs."""
        self.random = random.Random(f"{_SEED} {part}")
        self.costs: dict[str, Cost] = {}
        self.watched: list[Watched] = []
        """The processes whose cost counts. `started` adds to it, and a part may add a browser."""
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("QUARTET_")}
        # An installation has its bytecode cached.
        self.environment.pop("PYTHONDONTWRITEBYTECODE", None)
        self.environment["PYTHONPATH"] = str(checkout)

    @contextmanager
    def timed(self, name: str, *, bulk: bool = False) -> Iterator[Cost]:
        """Time a block as one feature. `bulk` says that the work must touch all data."""
        cost = self.costs[name] = Cost(is_bulk=bulk)
        with measure(cost, self.watched):
            yield cost

    @contextmanager
    def started(self, module: str, *arguments: str) -> Iterator[subprocess.Popen[bytes]]:
        """Run a Trio program, such as the module `quartet`, under the probe. It prints to `programs.log`."""
        descriptor, name = tempfile.mkstemp(prefix="stalls-", dir=self.folder)
        os.write(descriptor, probe.NO_STALL)
        os.close(descriptor)
        command = [sys.executable, "-P", probe.__file__, name, module, *arguments]
        with (self.folder / "programs.log").open("ab") as log:
            process = subprocess.Popen(command, cwd=self.folder, env=self.environment, stdout=log, stderr=log)
        watched = Watched(process.pid, Path(name))
        self.watched.append(watched)
        try:
            yield process
        finally:
            self.watched.remove(watched)
            process.terminate()
            try:
                process.wait(STOP_S)
            finally:
                process.kill()

    def command(self, *words: str, variant: str = "", bulk: bool = False, stdin: str = "", code: int = 0) -> str:
        """Time `quartet` with these words, and return what it has printed. It must exit with `code`."""
        line = " ".join(("quartet", *words))
        known = [name for name in commands_of(self.part) if f"{line} ".startswith(f"{name} ")]
        name = max(known, key=len, default=line)
        floor_s = self._floor_s()
        with self.timed(with_variant(name, variant), bulk=bulk) as cost:
            printed = self._run(["-m", "quartet", *words], cost, stdin, code)
            cost.command_floors = cost.cpu_s / floor_s
        return printed

    def _floor_s(self) -> float:
        """Measured before each command, because a machine's speed varies."""
        cost = Cost()
        self._run(["-c", _FLOOR_SCRIPT], cost, "", 0)
        return cost.cpu_s

    def _run(self, arguments: Sequence[str], cost: Cost, stdin: str, code: int) -> str:
        with tempfile.TemporaryFile() as given, tempfile.TemporaryFile() as out, tempfile.TemporaryFile() as err:
            given.write(stdin.encode())
            given.seek(0)
            # GNU time stands between, because a process inherits the peak memory of the one that starts it.
            peak = self.folder / "peak"
            command = ["time", "--quiet", "--format=%M", f"--output={peak}", sys.executable, "-P", *arguments]
            process = subprocess.Popen(
                command, cwd=self.folder, env=self.environment, stdin=given, stdout=out, stderr=err
            )
            _, status, usage = os.wait4(process.pid, 0)
            process.returncode = os.waitstatus_to_exitcode(status)
            out.seek(0)
            err.seek(0)
            printed = out.read()
            if process.returncode != code:
                cost.error = f"exit code {process.returncode}: {err.read().decode()[-300:]}"
        cost.cpu_s = usage.ru_utime + usage.ru_stime
        cost.memory_mb = int(peak.read_text()) / 1024
        cost.size = len(printed)
        return printed.decode(errors="replace")


def with_variant(name: str, variant: str) -> str:
    return f"{name} ({variant})" if variant else name
