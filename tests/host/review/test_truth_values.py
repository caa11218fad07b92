"""The review names a true or false that a plugin's model reads as a number."""

from tests.host.review.kit import check, site_with, write

PLUGIN = """
from pydantic import BaseModel, Field
from host.api import PluginInfo, hookimpl

class Step(BaseModel):
    share: float = 0.5

class Config(BaseModel):
    retries: int = 3
    size: int = Field(3, alias="size-max")
    steps: list[Step] = []
    weights: dict[str, int] = {}
    loud: bool = False
    either: bool | int = 0

@hookimpl
def quartet_info():
    return PluginInfo(summary="Has numbers.", requires_api="1.7", config=Config)
"""


async def notes_about(folder, section):
    (folder / "counting.py").write_text(PLUGIN)
    verdict = await check(write(folder, site_with(folder, counting={"file": "counting.py", **section})))
    assert not verdict.is_refused
    return {line.split()[0]: line.partition("): ")[2] for line in verdict.lines}


async def test_each_truth_value_in_place_of_a_number_gets_a_note(tmp_path):
    section = {"retries": False, "size-max": True, "steps": [{}, {"share": True}], "weights": {"a": 2, "b": True}}
    one = "true is read as the number 1 — write a number"
    assert await notes_about(tmp_path, section) == {
        "plugins.counting.retries": "false is read as the number 0 — write a number",
        "plugins.counting.size-max": one,
        "plugins.counting.steps[1].share": one,
        "plugins.counting.weights.b": one,
    }


async def test_numbers_and_real_switches_get_no_note(tmp_path):
    assert await notes_about(tmp_path, {"enabled": True, "retries": 1, "loud": True, "either": True}) == {}


async def test_a_built_in_plugin_gets_the_same_note(tmp_path):
    gateway = {"enabled": True, "cache": {"temperature_max": True}}
    verdict = await check(write(tmp_path, site_with(tmp_path, gateway=gateway)))
    [line] = verdict.lines
    assert line.startswith("plugins.gateway.cache.temperature_max (")
    assert line.endswith("true is read as the number 1 — write a number")
