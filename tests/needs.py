"""What a test needs of the machine. Without it, it is skipped aloud; in CI it fails."""

import os
import shutil
from typing import NoReturn

import pytest

from tests.not_run import COULD_NOT_RUN


def needed(program: str, how: str) -> None:
    """The program is on this machine; `how` says what installs it."""
    if shutil.which(program) is None:
        missing(f"there is no {program} on this machine: {how}")


def missing(reason: str) -> NoReturn:
    """End the test, for what `reason` names is not there."""
    if os.environ.get("CI"):
        pytest.fail(reason)
    pytest.skip(COULD_NOT_RUN + reason)
