"""The short way to the keys of small commands gives what the whole configuration gives, or leaves the answer to it."""

from pathlib import Path

import pytest

from host.config.essentials import OTHER_KEYS, OTHER_SECTIONS, RECORDS, read_essentials
from host.config.loading import load_settings
from host.config.settings import SECTIONS


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    Path("token").write_text("of the file\n")
    return tmp_path / "config.toml"


@pytest.mark.parametrize(
    ("text", "env", "sets"),
    [
        ("", {}, []),
        ('[server]\nhost = "*"\nport = 1\nworkers = 2\npath_prefix = "/a/b"', {}, ["server.port=2"]),
        ('server = { host = "unix:/run/q.sock", certfile = "~/c.pem", keyfile = "k.pem" }', {}, []),
        ('admin.token = { file = "token" }\ndata.dir = "~/d"', {"QUARTET__LOG__LEVEL": "debug"}, []),
        ('admin.token = { env = "T" }', {"T": "of the variable"}, []),
        ('admin.token = { file = "token" }', {"QUARTET__ADMIN__TOKEN": "0123"}, []),
        ("", {"QUARTET__ADMIN__TOKEN": "1e5", "QUARTET__SERVER__HOST": "10.0.0.1"}, []),
    ],
)
def test_values_and_defaults_are_those_of_the_settings(file, text, env, sets):
    file.write_text(text)
    settings = load_settings(file, env, sets)
    for name, section in read_essentials(file, env, sets)._asdict().items():
        assert section._asdict() == {key: getattr(getattr(settings, name), key) for key in section._fields}


@pytest.mark.parametrize(
    ("text", "sets"),
    [
        ("server.prot = 1", []),
        ("sever.port = 1", []),
        ("server = 1", []),
        ("server.port = true", []),
        ("server.port = 65536", []),
        ('server.host = "localhost:80"', []),
        (f'server.host = "{"a" * 200}!"', []),
        ('admin.token = "written out"', []),
        ('admin.token = { env = "UNSET" }', []),
        ('data.dir = ""', []),
        ('log.level = "loud"', []),
        ("", ["plugins.gateway.nonsense=1"]),
        ("", ["nonsense"]),
    ],
)
def test_anything_doubtful_is_left_to_the_whole_check(file, text, sets):
    file.write_text(text)
    assert read_essentials(file, {}, sets) is None


def test_it_knows_every_section_and_every_key_of_its_sections():
    assert {*RECORDS, *OTHER_SECTIONS} == {*SECTIONS, "plugins"}
    for name, record in RECORDS.items():
        assert {*record._fields, *OTHER_KEYS.get(name, "").split()} == SECTIONS[name].model_fields.keys()
