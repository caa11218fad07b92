"""The page on the configuration names each key that the host reads in a plugin's section."""

from pathlib import Path

import pytest

from host.config.settings import PluginSettings

DOCS = Path(__file__).parents[3] / "docs/operating"


@pytest.mark.parametrize("key", sorted(PluginSettings.model_fields))
def test_every_key_of_the_host_in_a_plugins_section_is_documented(key: str) -> None:
    assert f"`{key}`" in (DOCS / "configuration.md").read_text()
