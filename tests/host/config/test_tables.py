"""The key table is current and complete, and has the models' descriptions."""

from typing import Annotated, Literal

import pytest
from pydantic import BaseModel, Field

from host.api import Duration, Secret, Size
from host.config.tables import markdown
from tests.host.config.regenerate import BUILT_IN, KEY_TABLE, ROOT, key_table


@pytest.fixture(scope="module")
def built_in() -> str:
    return markdown(BUILT_IN.models)


def test_the_page_is_what_the_models_say() -> None:
    page = (ROOT / KEY_TABLE).read_text(encoding="utf-8")
    assert page == key_table(), "run python -m tests.host.config.regenerate"


def test_the_page_names_every_key_in_its_section_and_explains_repeated_keys_once(built_in: str) -> None:
    page = key_table()
    for printed, shown in zip(built_in.split("\n## ")[1:], page.split("\n## ")[1:], strict=True):
        keys = [row.split()[1] for row in printed.splitlines() if row.startswith("| `")]
        assert [key for key in keys if key not in shown] == []
    assert page.count("| `budget_usd` |") == 1
    assert "| `port` | whole number ≥ 0, ≤ 65,535 | `8000` |" in page


def test_every_key_of_the_host_and_of_built_in_plugins_has_a_description(built_in: str) -> None:
    for row in (
        "| `port` | whole number | `8000` | ≥ 0, ≤ 65,535 | The port to listen on; 0 picks a free port. |",
        '| `header_bytes_max` | size | `"32KiB"` | > 0B | The size of the request line and headers together',
        '| `restart_window` | duration | `"1m"` |  | How long a failure counts. |',
        "| `nodes` | whole number | `5` | ≥ 1, ≤ 7 | Number of nodes in a fresh lab. |",
        "## `[plugins.gateway.cache.semantic]`",
        "| `providers` | table by NAME | `{}` |",
        "| `virtual_keys` | table by NAME | `{}` |",
    ):
        assert row in built_in
    assert [line for line in built_in.splitlines() if line.startswith("| `") and line.endswith("|  |")] == []


class Station(BaseModel):
    """Where it is measured.

    And how.
    """

    key: Secret
    every: Annotated[Duration, Field(gt=0)] = 90.0
    kinds: tuple[Literal["wind", "rain"], ...] = ("rain",)


class Weather(BaseModel):
    """What the weather is."""

    unit: Literal["C", "F"] = Field("C", description="Of temperatures.")
    cache: Size | None = Field(None, description="How much is kept.")
    calls_per_s: float = Field(2.5, gt=0, le=1000, description="To the service.")
    stations: dict[str, Station] = {}
    roof: Station | None = None


def test_keys_of_another_plugin_have_the_words_of_their_model() -> None:
    page = markdown({"weather": Weather, "plain": None})
    own = page.partition("## `[plugins.weather]`")[2].splitlines()
    assert own[2] == "What the weather is."
    assert own[6:11] == [
        '| `unit` | `"C"`, `"F"` | `"C"` |  | Of temperatures. |',
        "| `cache` | size | not set |  | How much is kept. |",
        "| `calls_per_s` | number, per second | `2.5` | > 0, ≤ 1,000 | To the service. |",
        "| `stations` | table by NAME | `{}` |  |  |",
        "| `roof` | table | not set |  |  |",
    ]
    assert own.count("Where it is measured.") == 2
    for line in (
        "## `[plugins.weather.stations.NAME]`",
        "## `[plugins.weather.roof]`",
        "| `key` | secret | must be set |  |  |",
        '| `every` | duration | `"1m30s"` | > 0s |  |',
        '| `kinds` | list of `"wind"`, `"rain"` | `["rain"]` |  |  |',
    ):
        assert line in own
    assert "plain" not in page
