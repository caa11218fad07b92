"""The command line, and the released data that it restores."""

import os
import subprocess
import sys
from pathlib import Path

import psycopg

ORDERS = "SELECT count(*) FROM frontrow.orders"
RELEASED = Path(__file__).parents[2] / "released" / "format_1" / "format-1.dump"


def quartet(*words: str | Path, data_dir: Path, postgres_url: str = "embedded") -> subprocess.CompletedProcess[str]:
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    sets = ["--set", f"data.dir={data_dir}", "--set", f"postgres.url={postgres_url}"]
    return subprocess.run(
        [sys.executable, "-m", "host.cli", str(words[0]), *sets, *map(str, words[1:])],
        capture_output=True, text=True, check=False, env=environment, stdin=subprocess.DEVNULL, cwd="/",
    )  # fmt: skip


class Backups:
    """`quartet dump` and `restore` on a database with a URL."""

    def __init__(self, folder: Path, postgres_url: str, *options: str) -> None:
        self.folder, self.url, self._options = folder, postgres_url, options

    def run(self, command, *words):
        return quartet(command, *self._options, *words, data_dir=self.folder / "saved", postgres_url=self.url)

    def dump(self, name="night"):
        done = self.run("dump", self.folder / name)
        assert done.returncode == 0, done.stderr
        return self.folder / name

    def restore(self, file, *flags):
        """What the command has said."""
        done = self.run("restore", file, "--replace", *flags)
        assert done.returncode == 0, done.stderr
        return done.stderr

    def saved(self):
        """The dumps of the replaced databases, the oldest first."""
        return sorted(self.folder.glob("saved/before-restore-*.dump"))

    def rows(self, query):
        with psycopg.connect(self.url) as connection:
            cursor = connection.execute(query)
            return cursor.fetchall() if cursor.description else []


def told(logs):
    """What a start has said about a restore, from structlog's `capture_logs`."""
    prefix = "after the restore: "
    return [each["event"].removeprefix(prefix) for each in logs if each["event"].startswith(prefix)]
