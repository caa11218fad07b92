"""The effective configuration and the schema, of the host and of a plugin with a model of its own."""

import pytest
from hypothesis import given
from hypothesis import settings as settings_of_hypothesis
from hypothesis import strategies as st

from host.config.loading import changed_plugins, effective, json_schema, load_settings, plugin_config
from host.config.settings import SECTIONS, PluginSettings, Settings
from host.config.toml_text import dotted, toml_lines
from tests.examples import examples
from tests.host.config.kit import Upstream, Weather

toml_text = st.text(st.characters(codec="utf-8", exclude_characters="\0"))


upstreams = st.builds(Upstream, url=toml_text, weight=st.integers(min_value=1, max_value=10**6))


configs = st.builds(
    Weather,
    station=toml_text.filter(lambda text: text != "mars"),
    every=st.integers(min_value=0, max_value=10**8).map(lambda ms: ms / 1000),
    cache=st.integers(min_value=1, max_value=2**50),
    retries=st.one_of(st.integers(min_value=0, max_value=9), st.just("none")),
    upstreams=st.lists(upstreams, max_size=3),
    named=st.dictionaries(toml_text, upstreams, max_size=3),
)


@settings_of_hypothesis(max_examples=examples(40))
@given(
    config=configs, port=st.integers(min_value=0, max_value=65535), hosts=st.lists(st.from_regex(r"\A[a-z0-9.-]+\Z"))
)
def test_effective_configuration_written_and_read_is_the_same(
    tmp_path_factory: pytest.TempPathFactory, config: Weather, port: int, hosts: list[str]
) -> None:
    settings = Settings.model_validate(
        {"server": {"port": port, "allowed_hosts": hosts}, "plugins": {"weather": config.model_dump(mode="json")}}
    )
    settings.raw.data["plugins"] = settings.plugins
    document = effective(settings, {"weather": Weather})
    text = "\n".join(f"{dotted(keys)} = {value}" for keys, value in toml_lines(document) if value)
    path = tmp_path_factory.getbasetemp() / "round.toml"
    path.write_text(text, newline="")
    again = load_settings(path, {})
    assert effective(again, {"weather": Weather}) == document
    assert plugin_config(again, "weather", Weather)[1] == config
    assert changed_plugins(settings, again) in (set(), {"weather"})


def test_schema_knows_every_key_and_refuses_others() -> None:
    schema = json_schema({"weather": Weather, "plain": None})
    assert schema["additionalProperties"] is False
    assert set(schema["properties"]) == {*SECTIONS, "plugins"}
    weather = schema["properties"]["plugins"]["properties"]["weather"]
    assert set(weather["properties"]) == {*Weather.model_fields, *PluginSettings.model_fields}
    assert weather["additionalProperties"] is False
    assert set(schema["properties"]["plugins"]["properties"]["plain"]["properties"]) == set(PluginSettings.model_fields)
    references = {line.split('"')[1] for line in str(schema).replace("'", '"').split('"$ref": ')[1:]}
    assert references
    assert all(reference.rpartition("/")[2] in schema["$defs"] for reference in references)
