"""Create a virtual environment for Quartet: `python3 make_venv.py FOLDER`.

The environment gets the Python of `.python-version`, for which all dependencies have wheels. If the machine lacks that
Python, it comes from conda-forge. With `--this-python` after the folder, it gets the Python that runs this file.

This file must run on Python 3.11, and imports nothing of Quartet. It also runs from inside the wheel, which is a zip
file: `python3 WHEEL/quartet/make_venv FOLDER`.
"""

import asyncio
import re
import shutil
import subprocess
import sys
import tempfile
import venv
from pathlib import Path

INSTALL_OPTION = "--install-python"
"""With this option, the file runs again in an environment that has conda's installer."""


def read_beside(name: str) -> str:
    """The text of a file beside this one, on the disk or in the wheel."""
    loader = sys.modules[__name__].__loader__
    data: bytes = loader.get_data(str(Path(__file__).with_name(name)))  # type: ignore[union-attr]
    return data.decode()


WANTED = read_beside(".python-version").strip()
WANTED_NUMBERS = [int(number) for number in WANTED.split(".")]


def main(folder: Path, *, takes_this_python: bool) -> None:
    """Create the environment, or keep the one that is there."""
    if sys.platform == "win32":
        sys.exit("Quartet does not run on Windows: use WSL")
    # An environment keeps its Python. Another one would pair its own standard library with the old interpreter.
    if existing := version_of(folder / "bin" / "python", needs="pip"):
        is_installed = (folder / "bin" / "quartet").exists()
        may_be_newer = takes_this_python or is_installed
        if existing < WANTED_NUMBERS or (existing > WANTED_NUMBERS and not may_be_newer):
            sys.exit(
                f"{folder} has Python {existing[0]}.{existing[1]}, and Quartet needs {WANTED}."
                f" Delete {folder}, run this command again, and then install your own plugins again."
            )
        return
    python = Path(sys.executable) if takes_this_python else find_python()
    if python is None:
        print(f"This machine has no Python {WANTED}. Downloading it from conda-forge ...", flush=True)
        python = download_python(folder.resolve() / "python")
    subprocess.run([python, "-m", "venv", folder], check=True)


def find_python() -> Path | None:
    for program in (sys.executable, shutil.which(f"python{WANTED}")):
        if program and version_of(Path(program), needs="ensurepip") == WANTED_NUMBERS:
            return Path(program)
    return None


def version_of(python: Path, needs: str) -> list[int]:
    """The first two numbers of its version. Empty if it does not run, or lacks the module `needs`."""
    if not python.exists():
        return []
    question = f"import sys, {needs}; print(*sys.version_info[:2])"
    answer = subprocess.run([python, "-c", question], capture_output=True, text=True, check=False)
    return [int(number) for number in answer.stdout.split()]


def download_python(folder: Path) -> Path:
    """Install Python into `folder` with the tested version of py-rattler, and return its program."""
    pinned = re.findall(r"^py-rattler==.*\n(?: +--hash=.*\n)+", read_beside("run.lock"), re.MULTILINE)[0]
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        venv.create(scratch, with_pip=True)
        requirements = scratch / "requirements.txt"
        requirements.write_text(pinned)
        installer = scratch / "bin" / "python"
        pip: list[str | Path] = [installer, "-m", "pip", "--disable-pip-version-check", "--quiet"]
        subprocess.run([*pip, "install", "--no-deps", "--require-hashes", "--requirement", requirements], check=True)
        subprocess.run([installer, sys.argv[0], INSTALL_OPTION, folder, scratch / "cache"], check=True)
    return folder / "bin" / "python3"


async def install_python(folder: Path, cache: Path) -> None:
    import rattler

    gateway = rattler.Gateway(cache_dir=cache / "index")
    machine = rattler.VirtualPackage.detect()
    try:
        records = await rattler.solve(["conda-forge"], [f"python {WANTED}.*"], gateway, virtual_packages=machine)
        await rattler.install(records, folder, cache_dir=cache / "packages", show_progress=False)
    except Exception as error:
        # rattler has a dozen kinds, for the network, the disk and the packages; each says what it was.
        sys.exit(" ".join(str(error).split()))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(f"usage: python3 {sys.argv[0]} FOLDER")
    elif sys.argv[1] == INSTALL_OPTION:
        asyncio.run(install_python(Path(sys.argv[2]), Path(sys.argv[3])))
    else:
        try:
            main(Path(sys.argv[1]), takes_this_python="--this-python" in sys.argv[2:])
        except (OSError, subprocess.CalledProcessError):
            sys.exit(f"Could not create {sys.argv[1]}. Install Python {WANTED} with its venv module, and try again.")
