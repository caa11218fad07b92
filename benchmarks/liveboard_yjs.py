"""Hocuspocus, a Yjs server that stores, as Liveboard's rival.

    python -m benchmarks.liveboard_yjs

installs it under `.cache/peers`. `make bench` does so too, and `benchmarks.liveboard` then measures it.
"""

import json
import shutil
import subprocess
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Final

from benchmarks.fanout import listening
from benchmarks.gateway_rivals import FOLDER

HOME: Final = FOLDER / "hocuspocus"
SERVER: Final = HOME / "node_modules" / "@hocuspocus" / "server"
PACKAGES: Final = {
    "@hocuspocus/common": "4.7.0",
    "@hocuspocus/extension-database": "4.7.0",
    "@hocuspocus/server": "4.7.0",
    "pg": "8.23.1",
    "y-protocols": "1.0.7",
    "yjs": "13.6.33",
}


def running(postgres_url: str, flush_ms: int) -> AbstractContextManager[tuple[int, int]]:
    """The port and process of a server that merges its broadcasts for `flush_ms`. Its default is 0."""
    script = Path(__file__).with_suffix(".mjs")
    return listening(["env", "NODE_ENV=production", "node", str(script), str(HOME), postgres_url, str(flush_ms)])


def main() -> None:
    """Install the packages unless they are there, and print the outcome."""
    manifest, wanted = HOME / "package.json", json.dumps({"private": True, "dependencies": PACKAGES})
    if (HOME / "node_modules" / ".package-lock.json").exists() and manifest.read_text() == wanted:
        return
    HOME.mkdir(parents=True, exist_ok=True)
    manifest.write_text(wanted)
    try:
        command = ["npm", "install", "--loglevel=error", "--no-audit", "--no-fund", "--ignore-scripts"]
        subprocess.run(command, cwd=HOME, check=True)
    except (subprocess.CalledProcessError, OSError) as error:
        shutil.rmtree(HOME)
        print(f"Hocuspocus: NOT INSTALLED: {error}")
    else:
        print(f"Hocuspocus: installed, {SERVER}")


if __name__ == "__main__":
    main()
