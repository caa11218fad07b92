"""The functions, classes and constants of a release are still in the modules where it had them.

Each line of a file in `names/` has a module of that release, and then the public names that the module defined.
"""

import subprocess
import sys
from pathlib import Path

import pytest

# This runs in a process of its own, since the import of an old name changes `sys.modules`.
PRINT_MISSING = """
import importlib, sys
for module, *names in map(str.split, sys.stdin):
    for name in names:
        if not hasattr(importlib.import_module(module), name):
            print(f"{module}.{name}")
"""


@pytest.mark.parametrize("release", ["0.1.1"])
def test_every_released_name_can_be_imported(release):
    names = (Path(__file__).parent / "names" / f"{release}.txt").read_text()
    done = subprocess.run(
        [sys.executable, "-c", PRINT_MISSING], input=names, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.split() == []
