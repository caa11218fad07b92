"""The command line, and the released data that it restores."""

import os
import subprocess
import sys
from pathlib import Path

ORDERS = "SELECT count(*) FROM frontrow.orders"
RELEASED = Path(__file__).parents[2] / "released" / "format_1" / "format-1.dump"


def quartet(*words: str | Path, data_dir: Path, postgres_url: str = "embedded") -> subprocess.CompletedProcess[str]:
    environment = {key: value for key, value in os.environ.items() if not key.startswith("QUARTET_")}
    sets = ["--set", f"data.dir={data_dir}", "--set", f"postgres.url={postgres_url}"]
    return subprocess.run(
        [sys.executable, "-m", "host.cli", str(words[0]), *sets, *map(str, words[1:])],
        capture_output=True, text=True, check=False, env=environment, stdin=subprocess.DEVNULL, cwd="/",
    )  # fmt: skip
