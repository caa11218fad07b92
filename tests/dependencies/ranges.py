"""Both ends of the dependencies' ranges: `make test-newest`, `make test-lowest`.

    python -m tests.dependencies.ranges lowest [psycopg==3.3.9 …]

Installs them into a new environment under `.cache/ranges`, runs the tests of the services there, and starts a host on
which all built-in plugins have to get ready. Further arguments hold single packages at a version.
"""

import subprocess
import sys

from tests.dependencies import uv

RESOLUTIONS = {"lowest": "lowest-direct", "newest": "highest"}
TESTS = ("tests/host/services", "tests/install/test_distribution.py")


def main(end: str, *pins: str) -> int:
    """Test one end, "lowest" or "newest"; returns pytest's exit code."""
    folder = uv.ROOT / ".cache" / "ranges" / end
    python = folder / "bin" / "python"
    uv.run("venv", "--quiet", "--clear", "--seed", "--python", sys.executable, folder)
    install = ("pip", "install", "--quiet", "--python", python)
    uv.run(*install, "--resolution", RESOLUTIONS[end], "--editable", ".[kafka,mcp,otel]", *pins)
    uv.run(*install, "--group", "install", "--group", "test")
    uv.run("pip", "list", "--python", python)
    return subprocess.run([python, "-m", "pytest", *TESTS], cwd=uv.ROOT, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
