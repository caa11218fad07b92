"""A log that is configured at its first line loses no line."""

import json
import subprocess
import sys

import pytest

SCRIPT = """
import logging, sys
from host.base.loggers import configure_at_first_line, get_logger

def configure():
    from host.services.logs import configure_logging
    configure_logging("json")

configure_at_first_line(configure)
ours, library = get_logger("ours"), logging.getLogger("library")
assert "structlog" not in sys.modules
for name in sys.argv[1:]:
    globals()[name].warning(name)
assert "rich" not in sys.modules
"""


@pytest.mark.parametrize("names", [["ours", "library"], ["library", "ours"]])
def test_each_line_comes_once_in_the_configured_form(names):
    done = subprocess.run([sys.executable, "-c", SCRIPT, *names], capture_output=True, text=True, check=True)
    assert [json.loads(line)["event"] for line in done.stderr.splitlines()] == names
