"""The form of the logs, and what must never be in them."""

import io
import json
import logging
from collections.abc import Iterator
from pathlib import Path

import hpack
import pytest
import structlog
from fpdf import FPDF

from host.base.colour import wants_colour
from host.services.logs import configure_logging


@pytest.fixture(autouse=True)
def _put_back() -> Iterator[None]:
    root = logging.getLogger()
    handlers, level, config = list(root.handlers), root.level, structlog.get_config()
    yield
    for handler in set(root.handlers) - set(handlers):
        handler.close()
    root.handlers[:] = handlers
    root.setLevel(level)
    structlog.configure(**config)


def crash() -> None:
    token = "not-for-the-logs"
    raise RuntimeError(f"a token of {len(token)} letters")


@pytest.mark.parametrize("form", ["json", "console"])
def test_a_logged_exception_shows_no_local_variables(form: str) -> None:
    out = io.StringIO()
    configure_logging(form, stream=out)  # type: ignore[arg-type]
    try:
        crash()
    except RuntimeError:
        structlog.get_logger("quartet.test").exception("it crashed")
        logging.getLogger("a.library").exception("and through the standard library")
    assert "a token of 16 letters" in out.getvalue()
    assert "not-for-the-logs" not in out.getvalue().replace('token = "not-for-the-logs"', "")


def test_the_debug_level_shows_no_headers_of_http2() -> None:
    out = io.StringIO()
    configure_logging("json", "debug", stream=out)
    hpack.Decoder().decode(hpack.Encoder().encode([("authorization", "not-for-the-logs")]))
    assert "not-for-the-logs" not in out.getvalue()


def test_a_font_in_a_pdf_writes_nothing_to_the_log() -> None:
    out = io.StringIO()
    configure_logging("json", stream=out)
    pdf = FPDF()
    pdf.add_font("text", fname=min((Path(__file__).parents[3] / "plugins/frontrow").rglob("*.ttf")))
    pdf.add_page()
    pdf.set_font("text")
    pdf.cell(text="Row A")
    pdf.output()
    assert out.getvalue() == ""


@pytest.mark.parametrize("form", ["json", "console"])
def test_a_crash_is_one_line_and_its_traceback_is_in_the_file(form: str, tmp_path: Path) -> None:
    out, file = io.StringIO(), tmp_path / "data" / "crashes.log"
    configure_logging(form, stream=out, crash_file=file)  # type: ignore[arg-type]
    log = structlog.get_logger("quartet.test")
    log.info("no crash")
    assert not file.exists()
    try:
        crash()
    except RuntimeError as error:
        log.error("plugin failed", exc_info=ExceptionGroup("tasks", [error]))
        logging.getLogger("a.library").exception("and through the standard library")
    _, ours, library = out.getvalue().splitlines()
    for line in (ours, library):
        assert "RuntimeError: a token of 16 letters" in line
        assert f"{__file__}:{crash.__code__.co_firstlineno + 2}" in line
    assert file.read_text().count('raise RuntimeError(f"a token') == 2


def test_at_debug_level_the_traceback_stands_below_the_line() -> None:
    out = io.StringIO()
    configure_logging("console", "debug", stream=out)
    try:
        crash()
    except RuntimeError:
        structlog.get_logger("quartet.test").exception("it crashed")
    assert "Traceback (most recent call last)" in out.getvalue()


def test_a_crash_file_that_cannot_be_written_stops_nobody(tmp_path: Path) -> None:
    out, file = io.StringIO(), tmp_path / "crashes.log"
    file.mkdir()
    configure_logging("json", stream=out, crash_file=file)
    try:
        crash()
    except RuntimeError:
        structlog.get_logger("quartet.test").exception("it crashed")
    lines = [json.loads(line)["event"] for line in out.getvalue().splitlines()]
    assert lines[0] == "it crashed"
    assert "crashes.log cannot be written: " in lines[1]


def test_json_lines_carry_what_was_bound_and_come_from_libraries_too() -> None:
    out = io.StringIO()
    configure_logging("json", stream=out)
    with structlog.contextvars.bound_contextvars(plugin="frontrow"):
        structlog.get_logger("quartet.test").warning("low on seats", left=3)
        logging.getLogger("a.library").warning("from %s", "outside")
    lines = [json.loads(line) for line in out.getvalue().splitlines()]
    assert [line["event"] for line in lines] == ["low on seats", "from outside"]
    assert lines[0]["left"] == 3
    assert {line["plugin"] for line in lines} == {"frontrow"}


def test_the_level_holds_for_everybody() -> None:
    out = io.StringIO()
    configure_logging("json", "warning", stream=out)
    structlog.get_logger("quartet.test").info("quiet")
    logging.getLogger("a.library").info("quiet too")
    assert out.getvalue() == ""


def test_colour_is_for_terminals_unless_asked_for(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    monkeypatch.delenv("FORCE_COLOR", raising=False)
    assert not wants_colour(io.StringIO())
    monkeypatch.setenv("FORCE_COLOR", "1")
    assert wants_colour(io.StringIO())
    monkeypatch.setenv("NO_COLOR", "1")
    assert not wants_colour(io.StringIO())
