"""Pythons and compilers from conda-forge, so that a check does not depend on which ones the machine has.

    python -m tests.dependencies.toolchains python 3.15

installs that version under `.cache/toolchains`, once, and prints the folder of its programs.
"""

import asyncio
import shutil
import sys
from pathlib import Path

from host.services.embedded.download import download

FOLDER = Path(__file__).parents[2] / ".cache" / "toolchains"


def installed(package: str, version: str) -> Path:
    """The folder of the package's programs."""
    folder = FOLDER / f"{package}-{version}"
    if not (folder / "installed").exists():
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        asyncio.run(download(package, version, folder))
        (folder / "installed").touch()
    return folder / "bin"


if __name__ == "__main__":
    print(installed(*sys.argv[1:]))
