"""Packages of Node that tests use. `make setup` installs them in the versions of `package-lock.json`."""

from pathlib import Path

from tests.needs import missing

ROOT = Path(__file__).parents[2]


def installed(name: str) -> Path:
    """The folder of a package. Without it the test is skipped aloud; in CI it fails."""
    folder = ROOT / "node_modules" / name
    if not folder.is_dir():
        missing(f"Node's package {name} is not installed: apt-get install npm, then make setup")
    return folder
