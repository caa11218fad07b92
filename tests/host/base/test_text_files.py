"""Files as people save them are read, or refused with the line and the cause."""

import codecs
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest
from pydantic import BaseModel

from host.asgi.json_file import read_json_file
from host.base.errors import ConfigError, HostError
from host.base.secret import Secret
from host.base.text_files import decode_text
from host.cli import main
from host.config.loading import load_settings

TEXT = "# Zum Löwen\n[server]\nport = 8160 # “as printed”\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-32"])
def test_a_configuration_is_read_in_every_encoding_of_unicode(tmp_path: Path, encoding: str) -> None:
    file = tmp_path / "site.toml"
    file.write_text(TEXT, encoding=encoding)
    assert load_settings(file, {}, ()).server.port == 8160


def test_big_endian_text_with_a_mark_is_read() -> None:
    assert decode_text(codecs.BOM_UTF16_BE + TEXT.encode("utf-16-be"), "x") == TEXT


def test_another_encoding_is_refused_with_the_line() -> None:
    with pytest.raises(HostError, match=r"^plan:2: .* byte 0xf6 .* — save the file as UTF-8$"):
        decode_text(b"a\nL\xf6wen", "plan")


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("\nhost = “localhost”", "2:8"),
        ("port\u00a0= 8160", "1:5"),
        ("[server]\rport = 8160\r", "1:9"),
        ("```toml\n[server]\n```\n", "1:1"),
    ],
)
def test_a_mistake_of_pasting_is_refused_with_its_place(tmp_path: Path, text: str, place: str) -> None:
    file = tmp_path / "site.toml"
    file.write_bytes(text.encode())
    with pytest.raises(ConfigError) as refused:
        load_settings(file, {}, ())
    assert refused.value.problems[0].startswith(f"{file}:{place}: invalid TOML: ")


def test_invisible_character_in_a_refused_value_or_key_is_shown() -> None:
    with pytest.raises(ConfigError) as refused:
        load_settings(None, {}, ("log.level=info\u200b", 'data."dir\u00a0"=x'))
    assert 'data."dir\\u00a0" (--set): unknown key' in str(refused.value)
    assert 'found "info\\u200b"' in str(refused.value)


def test_invisible_character_in_a_valid_value_gets_a_note(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file = tmp_path / "site.toml"
    file.write_text('[data]\ndir = "my\u00a0data"\n')
    assert main(["check-config", "--config", str(file)]) == 0
    assert f"data.dir ({file}:2): the value has an invisible character (no-break space)" in capsys.readouterr().out


@pytest.mark.slow
def test_ascii_locale_prints_any_text_and_refuses_a_path_that_it_cannot_hold(tmp_path: Path) -> None:
    file = tmp_path / "site.toml"
    file.write_text('[data]\ndir = "Löwen"\n')
    done = subprocess.run(
        [sys.executable, "-m", "host.cli", "check-config", "--json", "--config", file],
        env=os.environ | {"LC_ALL": "C", "PYTHONUTF8": "0", "PYTHONIOENCODING": "ascii"},
        capture_output=True,
        check=False,
    )
    assert b"Traceback" not in done.stderr
    # On macOS, file names are UTF-8 under every locale.
    if sys.platform != "darwin":
        (problem,) = json.loads(done.stdout)["problems"]
        assert problem.endswith('encoding, ascii (or set PYTHONUTF8=1), found "Löwen"')


@pytest.mark.parametrize(
    ("data", "cause"),
    [
        ("hunter22\u200b\n".encode(), r"found an invisible character \(zero width space\) before or after it"),
        (b"hunter22\xf6", "save the file as plain text in UTF-8"),
    ],
)
def test_secret_file_with_more_than_the_secret_is_refused(tmp_path: Path, data: bytes, cause: str) -> None:
    file = tmp_path / "token"
    sets = (f'admin.token={{ file = "{file}" }}',)
    file.write_text("\u00a0hunter22\r", encoding="utf-16")
    assert load_settings(None, {}, sets).admin.token == Secret("hunter22")
    file.write_bytes(data)
    with pytest.raises(ConfigError, match=cause) as refused:
        load_settings(None, {}, sets)
    assert "hunter22" not in str(refused.value)


class Plan(BaseModel):
    seats: int


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b'{"seats": "many"}', "#/seats: expected a whole number"),
        ("{\n“seats”: 1}".encode(), "key must be a string at line 2 column 1"),
        (b"", "the file is not JSON: EOF"),
        (b'{"seats": 1', "the file is not JSON: EOF while parsing an object at line 1 column 11"),
        (b"L\xf6wen", "save the file as UTF-8"),
        (None, "No such file or directory"),
    ],
)
async def test_a_json_file_is_read_or_refused_with_the_cause(tmp_path: Path, data: bytes | None, message: str) -> None:
    file = tmp_path / "plan.json"
    file.write_bytes(codecs.BOM_UTF8 + b'{"seats": 1}')
    assert (await read_json_file(file, Plan)).seats == 1
    file.unlink() if data is None else file.write_bytes(data)
    with pytest.raises(HostError, match=re.escape(message)):
        await read_json_file(file, Plan)
