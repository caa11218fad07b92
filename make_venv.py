"""Create the virtual environment of a checkout for the Makefile: `python3 make_venv.py FOLDER`.

If this Python is older than Quartet needs, the environment gets the one of `.python-version` from conda-forge.
So this file must run on Python 3.11, and imports nothing of Quartet.
"""

import asyncio
import re
import subprocess
import sys
import tempfile
import venv
from pathlib import Path

ROOT = Path(__file__).parent
REQUIRED = re.findall(r'^requires-python = ">=(.*)"$', (ROOT / "pyproject.toml").read_text("utf-8"), re.MULTILINE)[0]
DOWNLOADED = (ROOT / ".python-version").read_text().strip()
INSTALL_OPTION = "--install-python"
"""With this option, the file runs again in an environment that has conda's installer."""


def main(folder: Path) -> None:
    """Create the environment, or keep the one that is there."""
    if sys.platform == "win32":
        sys.exit("Quartet does not run on Windows: use WSL")
    existing = folder / "bin" / "python"
    if has_pip(existing):
        # An environment keeps its Python. Another one would pair its own standard library with the old interpreter.
        if not is_new_enough(existing):
            sys.exit(
                f"The Python in {folder} is older than {REQUIRED}, which Quartet needs."
                f" Delete {folder}, run make again, and then install your own plugins again."
            )
        return
    python = Path(sys.executable)
    if not is_new_enough(python):
        print(f"{python} is older than Python {REQUIRED}. Downloading Python {DOWNLOADED} from conda-forge ...")
        python = download_python(folder.resolve() / "python")
    subprocess.run([python, "-m", "venv", folder], check=True)


def has_pip(python: Path) -> bool:
    if not python.exists():
        return False
    return subprocess.run([python, "-m", "pip", "--version"], capture_output=True, check=False).returncode == 0


def is_new_enough(python: Path) -> bool:
    required = [int(number) for number in REQUIRED.split(".")]
    question = f"import sys; sys.exit(list(sys.version_info[:2]) < {required})"
    return subprocess.run([python, "-c", question], check=False).returncode == 0


def download_python(folder: Path) -> Path:
    """Install Python into `folder` with the tested version of py-rattler, and return its program."""
    pinned = re.findall(r"^py-rattler==.*\n(?: +--hash=.*\n)+", (ROOT / "run.lock").read_text(), re.MULTILINE)[0]
    with tempfile.TemporaryDirectory() as name:
        scratch = Path(name)
        venv.create(scratch, with_pip=True)
        requirements = scratch / "requirements.txt"
        requirements.write_text(pinned)
        installer = scratch / "bin" / "python"
        pip: list[str | Path] = [installer, "-m", "pip", "--disable-pip-version-check", "--quiet"]
        subprocess.run([*pip, "install", "--no-deps", "--require-hashes", "--requirement", requirements], check=True)
        subprocess.run([installer, __file__, INSTALL_OPTION, folder, scratch / "cache"], check=True)
    return folder / "bin" / "python3"


async def install_python(folder: Path, cache: Path) -> None:
    import rattler

    gateway = rattler.Gateway(cache_dir=cache / "index")
    machine = rattler.VirtualPackage.detect()
    try:
        records = await rattler.solve(["conda-forge"], [f"python {DOWNLOADED}.*"], gateway, virtual_packages=machine)
        await rattler.install(records, folder, cache_dir=cache / "packages", show_progress=False)
    except Exception as error:
        # rattler has a dozen kinds, for the network, the disk and the packages; each says what it was.
        sys.exit(" ".join(str(error).split()))


if __name__ == "__main__":
    if sys.argv[1] == INSTALL_OPTION:
        asyncio.run(install_python(Path(sys.argv[2]), Path(sys.argv[3])))
    else:
        try:
            main(Path(sys.argv[1]))
        except (OSError, subprocess.CalledProcessError):
            sys.exit(
                f"Could not create {sys.argv[1]}. Install Python {DOWNLOADED} with its venv module, and try again."
            )
