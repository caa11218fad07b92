"""No setting deletes users' data because of a unit that the operator did not mean."""

import pytest

from host.config.errors import is_model
from host.config.settings import SECTIONS
from plugins.gateway.config.settings import RequestLogSettings
from tests.host.config.regenerate import BUILT_IN
from tests.host.review.kit import check, site_with, write
from tests.host.sign_in.kit import plugin_file

RETENTIONS = (
    "frontrow.idempotency_ttl",
    "gateway.batches.kept",
    "gateway.request_log.kept",
    "gateway.stored_responses.kept",
    "liveboard.room_ttl",
    "liveboard.site_ttl",
)
DAY_S = 86_400
PLUGIN = """
from pydantic import BaseModel, Field
from host.api import PluginInfo, Retention, hookimpl

class Shelf(BaseModel):
    kept_s: Retention | None = Field(None, alias="kept")

class Config(BaseModel):
    shelves: list[Shelf] = []
    by_kind: dict[str, Retention] = {}

@hookimpl
def quartet_info():
    return PluginInfo(summary="Keeps things.", requires_api="1.8", config=Config)
"""


async def verdict_on(folder, key, value):
    plugin = key.partition(".")[0]
    return await check(write(folder, site_with(folder, **{plugin: {}})), [f"plugins.{key}={value}"])


@pytest.mark.parametrize("key", RETENTIONS)
async def test_a_small_number_without_a_unit_is_refused(tmp_path, key):
    verdict = await verdict_on(tmp_path, key, 14)
    assert verdict.is_refused
    assert f"plugins.{key} (--set)" in verdict.text
    assert '"14d" for days' in verdict.text


@pytest.mark.parametrize(
    ("value", "said"), [(1000, "deleted after 16m40s"), (1209600, "deleted after 14d"), ("6m", '"180d" if you mean')]
)
async def test_a_doubtful_unit_gets_a_note(tmp_path, value, said):
    verdict = await verdict_on(tmp_path, "gateway.request_log.kept", value)
    assert not verdict.is_refused
    assert said in verdict.text


@pytest.mark.parametrize(
    ("key", "value"),
    [
        *[("gateway.request_log.kept", value) for value in ("14d", "360s", "1h30m", "500ms")],
        ("liveboard.demo_ttl", 14),
        ("liveboard.demo_ttl", "6m"),
        ("frontrow.hold_ttl", 120),
    ],
)
async def test_a_clear_unit_and_a_short_lifetime_pass_without_a_word(tmp_path, key, value):
    assert (await verdict_on(tmp_path, key, value)).lines == []


async def test_another_plugin_gets_the_same_review_anywhere_in_its_model(tmp_path):
    section = plugin_file(tmp_path, "keeper", PLUGIN)["keeper"]
    section |= {"shelves": [{"kept": "7d"}, {"kept": "3m"}], "by_kind": {"mail": 5000, "photo": "1d"}}
    verdict = await check(write(tmp_path, site_with(tmp_path, keeper=section)))
    assert [line.split()[0] for line in verdict.lines] == [
        "plugins.keeper.shelves[1].kept",
        "plugins.keeper.by_kind.mail",
    ]


def test_a_program_that_builds_the_model_passes_seconds():
    assert RequestLogSettings(kept=60.0).kept == 60


def long_durations(model, path):
    """The keys whose default is a duration of a day or more."""
    defaults = model().model_dump(mode="json")
    for name, field in model.model_fields.items():
        if is_model(field.annotation):
            yield from long_durations(field.annotation, f"{path}.{name}")
        elif isinstance(field.default, float) and field.default >= DAY_S and isinstance(defaults[name], str):
            yield f"{path}.{name}"


def test_every_duration_of_days_is_a_retention_or_deletes_nothing():
    models = {**SECTIONS, **BUILT_IN.models}
    found = {key for name, model in models.items() for key in long_durations(model, name)}
    # `room_ttl` has no default.
    assert found | {"liveboard.room_ttl"} == {*RETENTIONS, "server.hsts_max_age"}
