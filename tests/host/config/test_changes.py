"""What a changed configuration touches, and which plugins start again for it."""

import copy
import tomllib
from pathlib import Path
from typing import Any

import pytest

from host.config.loading import changed_plugins, load_settings
from host.config.toml_text import dotted, toml_lines


def write(folder: Path, text: str) -> Path:
    path = folder / "c.toml"
    path.write_text(text)
    return path


BASE = {"server": {"port": 80}, "plugins": {"a": {"x": 1}, "b": {"enabled": True}}}


@pytest.mark.parametrize(
    ("keys", "value", "changed"),
    [
        (["plugins", "a", "x"], 1, set()),
        (["plugins", "a", "x"], 2, {"a"}),
        (["plugins", "a", "x"], "1", {"a"}),
        (["plugins", "b", "enabled"], False, {"b"}),
        (["plugins", "c"], {"enabled": True}, {"c"}),
        (["plugins", "b"], None, {"b"}),
        (["server", "port"], 81, "host"),
        (["log"], {"level": "debug"}, "host"),
        (["log"], {"level": "info"}, set()),
    ],
)
def test_change_of_the_configuration_names_the_plugins_that_it_touches(
    tmp_path: Path, keys: list[str], value: Any, changed: Any
) -> None:
    document: dict[str, Any] = copy.deepcopy(BASE)
    table = document
    for key in keys[:-1]:
        table = table[key]
    if value is None:
        del table[keys[-1]]
    else:
        table[keys[-1]] = value
    old, new = (load_settings(write(tmp_path, to_toml(data)), {}) for data in (BASE, document))
    assert changed_plugins(old, new) == changed


def to_toml(document: dict[str, Any]) -> str:
    text = "\n".join(f"{dotted(keys)} = {value}" for keys, value in toml_lines(document))
    assert tomllib.loads(text) == document
    return text


def test_rotated_secret_file_changes_the_plugin_that_uses_it(tmp_path: Path) -> None:
    secret = tmp_path / "key"
    secret.write_text("one")
    path = write(tmp_path, f'[plugins.a]\nenabled = true\n[plugins.b]\nkeys = [{{ file = "{secret}" }}]\n')
    before = load_settings(path, {})
    assert changed_plugins(before, load_settings(path, {})) == set()
    secret.write_text("two")
    assert changed_plugins(before, load_settings(path, {})) == {"b"}
    secret.unlink()
    assert changed_plugins(before, load_settings(path, {})) == {"b"}
