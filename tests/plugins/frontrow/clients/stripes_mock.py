"""Stripe's own `stripe-mock`, which checks requests against Stripe's OpenAPI document. Running this module builds it.

It keeps no state, so it judges the form of requests and answers, and the stand-in plays the payments.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

MODULE = "github.com/stripe/stripe-mock@v0.208.0"
API_VERSION = "2026-09-30.endive"
"""The version of its document. Stripe's later versions of the same name only add to it."""
PROGRAM = Path(__file__).parents[4] / ".cache" / "clients" / "stripe" / "stripe-mock"


def install():
    go = shutil.which("go")
    if go is None:
        sys.exit("stripe-mock is built from its Go module. Put Go on PATH.")
    subprocess.run([go, "install", MODULE], env=os.environ | {"GOBIN": str(PROGRAM.parent)}, check=True)


if __name__ == "__main__":
    install()
