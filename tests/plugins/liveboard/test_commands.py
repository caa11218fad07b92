"""`quartet liveboard …` as one types it."""

import json
from pathlib import Path
from unittest.mock import patch

import pytest

from host.cli import main
from tests.closed_port import CLOSED

VECTORS = json.loads((Path(__file__).parent / "vectors" / "certificates.json").read_text())


def run(tmp_path: Path, *words: str) -> int:
    (tmp_path / "empty.toml").touch()
    settings = (f"data.dir={tmp_path}", f"postgres.url=postgresql://{CLOSED}/x", f"redis.url=redis://{CLOSED}")
    options = [word for setting in settings for word in ("--set", setting)]
    # Logs belong to whoever runs the tests.
    with patch("host.commands.with_context.configure_logging"):
        return main(["liveboard", *words, "--config", str(tmp_path / "empty.toml"), *options])


@pytest.mark.parametrize(
    ("words", "field"),
    [(("verify", "{file}"), "digest"), (("soak", "--seeds", "1"), "converged")],
    ids=["verify", "soak"],
)
def test_commands_about_files_and_seeds_need_no_server(
    words: tuple[str, ...], field: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = tmp_path / "board.json"
    file.write_text(json.dumps(VECTORS[0]["certificate"]))
    assert run(tmp_path, *(word.format(file=file) for word in words)) == 0
    assert field in json.loads(capsys.readouterr().out)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (None, "cannot read"),
        (b"\x89PNG", "does not hold"),
        (b"[" * 100_000, "does not hold"),
        (b'{"format": "liveboard-certificate-1", "operations": null}', "not a list"),
    ],
    ids=["missing", "binary", "nested", "null"],
)
def test_verify_explains_a_bad_file(
    content: bytes | None, message: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    if content is not None:
        (tmp_path / "board.json").write_bytes(content)
    assert run(tmp_path, "verify", str(tmp_path / "board.json")) == 1
    assert message in "".join(capsys.readouterr())


def test_soak_without_seeds_does_not_pass(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(tmp_path, "soak", "--seeds", "0") == 1
    assert "at least 1" in capsys.readouterr().err


@pytest.mark.parametrize("name", ["missing/report.md", "."])
def test_soak_explains_a_report_that_it_cannot_write(
    name: str, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(tmp_path, "soak", "--seeds", "1", "--report", str(tmp_path / name)) == 1
    assert "cannot write" in capsys.readouterr().err
