"""A terminal gets a result for people, and a pipe gets JSON."""

import json
import pydoc
import sys

import pytest

from host.api import print_result
from host.cli import main

RESULT = {
    "verdict": "holds",
    "is_done": True,
    "title": "é\x1b[2J",
    "timeline": [{"at_ms": at_ms, "booked": 0, "fault": None} for at_ms in (0, 500, 1000)],
}


@pytest.mark.parametrize("indent", [2, None])
def test_a_pipe_gets_the_whole_json(capsys, indent):
    print_result(RESULT, indent=indent, summary="verdict")
    assert capsys.readouterr().out == json.dumps(RESULT, indent=indent) + "\n"


def test_a_terminal_gets_lines_and_tables_without_control_characters(capsys, monkeypatch):
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    print_result(RESULT)
    assert capsys.readouterr().out.splitlines()[:6] == [
        "verdict:  holds",
        "is_done:  yes",
        r"title:    '\xe9\x1b[2J'",
        "timeline:",
        "  AT_MS  BOOKED",
        "  0      0",
    ]
    print_result(RESULT, summary="verdict")
    assert capsys.readouterr().out.startswith("verdict:  holds\n\nAdd `| cat`")


@pytest.mark.parametrize("is_terminal", [True, False])
def test_only_a_terminal_gets_a_long_listing_through_the_pager(capsys, monkeypatch, is_terminal):
    paged = []
    monkeypatch.setattr(pydoc, "pager", paged.append)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: is_terminal)
    assert main(["schema"]) == 0
    assert (bool(paged), bool(capsys.readouterr().out)) == (is_terminal, not is_terminal)
