"""Builds what users install, from the files of the checkout as they are now."""

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from tests.archives import unpack

CHECKOUT = Path(__file__).parents[2]


@dataclass(frozen=True, slots=True)
class Built:
    """The sdist, unpacked into `source`, and the wheel that was built from it."""

    source: Path
    wheel: Path


def build_all(folder: Path) -> Built:
    unpack(build("sdist", CHECKOUT, folder), folder / "unpacked")
    (source,) = (folder / "unpacked").iterdir()
    return Built(source, build("wheel", source, folder))


def build(kind: str, source: Path, into: Path) -> Path:
    """Build a "wheel" or an "sdist" of `source`, as pip's front end would, without the network."""
    code = f"import hatchling.build, sys; print(hatchling.build.build_{kind}(sys.argv[1]))"
    done = subprocess.run(
        [sys.executable, "-B", "-c", code, str(into)],
        cwd=source,
        capture_output=True,
        text=True,
        timeout=100,
        check=True,
    )
    return into / done.stdout.split()[-1]
