"""How many cases a test generates.

`make test` sets `QUARTET_TEST_EXAMPLES=few` and tries a tenth of the cases. `make test-slow` tries all of them. For
that it repeats the tests of Hypothesis.
"""

import os

import pytest

IS_FEW = os.environ.get("QUARTET_TEST_EXAMPLES") == "few"


def examples(count):
    """How many of `count` examples a test of Hypothesis tries in this run."""
    return max(count // 10, min(count, 3)) if IS_FEW else count


def seeds(count):
    """Seeds for `parametrize`. The first tenth runs in `make test`, and the others in `make test-slow`."""
    return [pytest.param(seed, marks=pytest.mark.slow if seed >= max(count // 10, 3) else ()) for seed in range(count)]
