"""Finds the Node that runs the scripts' tests."""

import functools
import shutil
import subprocess
from importlib.resources import files
from pathlib import Path

from tests.needs import missing

ROOT = Path(__file__).parents[2]
TIMEOUT_S = 110
NODE_MAJOR_MIN = 20


@functools.cache
def find_node() -> str:
    """The machine's Node when it is recent enough, else the one in Playwright's wheel."""
    node = shutil.which("node")
    if node is not None:
        version = subprocess.run([node, "--version"], capture_output=True, text=True, check=True, timeout=TIMEOUT_S)
        if int(version.stdout.lstrip("v").split(".")[0]) >= NODE_MAJOR_MIN:
            return node
    bundled = files("playwright") / "driver" / "node"
    if not bundled.is_file():
        missing(f"there is no Node here: install {NODE_MAJOR_MIN} or later")
    return str(bundled)
