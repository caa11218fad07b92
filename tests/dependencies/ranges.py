"""Both ends of the dependencies' ranges: `make test-newest`, `make test-lowest`.

    python -m tests.dependencies.ranges lowest [--python 3.15] [psycopg==3.3.9 …]

Installs them into a new environment under `.cache/ranges`, and runs the first tier there. Further arguments hold
single packages at a version.
"""

import argparse
import os
import subprocess
import sys

from tests.dependencies import toolchains, uv

RESOLUTIONS = {"lowest": "lowest-direct", "newest": "highest"}
FIRST_TIER = ("--numprocesses", "logical", "--dist", "loadfile", "--no-loadscope-reorder", "-m", "not slow")


def main(*arguments: str) -> int:
    """Test one end, "lowest" or "newest"; returns pytest's exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("end", choices=RESOLUTIONS)
    parser.add_argument("pins", nargs="*")
    parser.add_argument("--python", metavar="VERSION", help="from conda-forge; by default the Python that runs this")
    options = parser.parse_intermixed_args(arguments)
    folder = uv.ROOT / ".cache" / "ranges" / options.end
    python = folder / "bin" / "python"
    base = toolchains.installed("python", options.python) / "python" if options.python else sys.executable
    uv.run("venv", "--quiet", "--clear", "--seed", "--python", base, folder)
    # The tests' own tools may ask for newer versions. They must not move the versions under test.
    under_test = folder / "under-test.txt"
    extras = ("--extra", "bedrock", "--extra", "kafka", "--extra", "mcp", "--extra", "otel", "--extra", "vertex")
    (folder / "pins.txt").write_text("\n".join(options.pins))
    resolve = ("pip", "compile", "--python", python, "--resolution", RESOLUTIONS[options.end], "--no-annotate")
    uv.run(*resolve, "pyproject.toml", *extras, "--constraint", folder / "pins.txt", "--output-file", under_test)
    install = ("pip", "install", "--quiet", "--python", python, "--override", under_test)
    uv.run(*install, "--editable", ".[bedrock,kafka,mcp,otel,vertex]", "--group", "dev")
    environment = os.environ | {"QUARTET_TEST_EXAMPLES": "few"}
    return subprocess.run([python, "-m", "pytest", *FIRST_TIER], cwd=uv.ROOT, env=environment, check=False).returncode


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
