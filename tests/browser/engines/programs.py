"""Finds the browsers and their drivers. `python -m tests.browser.engines.programs` installs those of conda-forge."""

import re
import shutil
from pathlib import Path

from tests.dependencies import toolchains
from tests.needs import missing

MANUAL = Path(__file__).parents[3] / "docs/operating/browsers.md"
[OLDEST_FIREFOX] = re.findall(r"^\| Firefox \| (\d+) \|", MANUAL.read_text(encoding="utf-8"), re.MULTILINE)
FROM_CONDA_FORGE = {"geckodriver": "0.37", "firefox": OLDEST_FIREFOX}
FROM_DEBIAN = "apt-get install firefox-esr webkit2gtk-driver xvfb"


def of_the_system(program: str) -> str:
    return shutil.which(program) or missing(f"there is no {program} on this machine: {FROM_DEBIAN}")


def of_conda_forge(package: str, program: str) -> str:
    path = toolchains.FOLDER / f"{package}-{FROM_CONDA_FORGE[package]}" / "bin" / program
    if not path.exists():
        missing(f"{package} is not installed: make test-engines")
    return str(path)


def mini_browser() -> str:
    """WebKitGTK's own browser, which is not on the PATH."""
    paths = sorted(Path("/usr/lib").glob("*/webkit2gtk-4.*/MiniBrowser"))
    if not paths:
        missing(f"there is no MiniBrowser on this machine: {FROM_DEBIAN}")
    return str(paths[-1])


if __name__ == "__main__":
    for name, version in FROM_CONDA_FORGE.items():
        toolchains.installed(name, version)
