"""What earlier releases stored and offered, which every later version must keep."""

import pytest

pytest.register_assert_rewrite("tests.released.kit")
