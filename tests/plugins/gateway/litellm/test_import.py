"""`quartet gateway import-litellm`."""

import json
import re
import tomllib
from pathlib import Path

import pytest
import trio

from host.api import HostError
from host.cli import main
from plugins.gateway.litellm.conversion import converted
from plugins.gateway.litellm.model_grants import ModelGrants
from plugins.gateway.litellm.source import Source
from tests.plugins.gateway.kit import open_house
from tests.plugins.gateway.scripted import HELLO, Scripted

SAMPLE = Path(__file__).with_name("config.yaml")
WAIVED = ("extra_body.user_token", "extra_body.label", "provider.sagemaker", "general_settings.entry-4d2c")
ONE = "model_list:\n  - model_name: a\n    litellm_params:\n      model: gpt-4o\n"


def variables_of(printed: str, address: str) -> dict[str, str]:
    names = re.findall(r"\b[A-Z]+_\w+", printed.splitlines()[0])
    return {name: address if name.endswith("BASE") else name.lower() for name in names}


def test_the_output_passes_check_config_and_lists_what_is_lost_without_secrets(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    printed = converted(SAMPLE, WAIVED)
    assert "hush" not in printed
    for words, line in (("redis_password", 38), ("user_token", 24), ("rpm", 17), ("sagemaker", 34), ("entry-", 45)):
        assert re.search(rf"# .*{words}.*config.yaml:{line}\b", printed), words
    section = tomllib.loads(printed)["plugins"]["gateway"]
    plugins = tomllib.loads(printed)["plugins"]
    built_in = [path.parent.name for path in (SAMPLE.parents[4] / "plugins").glob("*/__init__.py")]
    assert [name for name in built_in if plugins[name]["enabled"]] == ["gateway"]
    assert [each["weight"] for each in section["models"]["chat"]["targets"]] == [300, 100, 0, 0]
    assert [each.get("allowed_as") for each in section["models"]["chat"]["targets"][:3]] == [None, None, "spare"]
    assert section["prices"] == {"server/org/small": {"input": 2, "output": 4}}
    assert section["teams"] == {"litellm": {"budget_usd": 50, "budget_period": "month"}}
    for name, value in variables_of(printed, "http://127.0.0.1:9").items():
        monkeypatch.setenv(name, value)
    (tmp_path / "config.toml").write_text(printed)
    assert main(["check-config", "--config", str(tmp_path / "config.toml")]) == 0, capsys.readouterr()


async def test_an_app_keeps_its_path_its_key_and_its_model_names(tmp_path: Path, nursery: trio.Nursery) -> None:
    scripted = Scripted(dict.fromkeys(("west", "east"), lambda asked: asked.error(503, "down")))
    [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
    nursery.start_soon(trio.serve_listeners, scripted.serve, [listener])
    address = f"127.0.0.1:{listener.socket.getsockname()[1]}"
    printed = converted(SAMPLE, WAIVED).replace("127.0.0.1:9", address)
    # A test's host has no environment.
    for name, value in variables_of(printed, f"http://{address}/own").items():
        (tmp_path / name).write_text(value)
    printed = printed.replace('env = "', f'file = "{tmp_path}/')
    async with open_house(tmp_path, **tomllib.loads(printed)["plugins"]["gateway"]) as house:
        for model in ("gpt-4", "groq/llama-3.3-70b-versatile"):
            body, headers = {"model": model, "messages": HELLO}, {"authorization": "Bearer litellm_master_key"}
            answer = await house.http.post("/chat/completions", json=body, headers=headers)
            assert answer.status_code == 200, answer.text
    assert scripted.names[2:] == ["own", "groq"]
    assert {each.name: each.headers["api-key"] for each in scripted.asked[:2]} == {
        "west": "west_key",
        "east": "litellm_azure_key",
    }
    assert scripted.asked[2].body == {"model": "org/small", "messages": HELLO, "max_tokens": 77, "top_k": 4}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_gives_the_same(tmp_path: Path, encoding: str) -> None:
    (tmp_path / SAMPLE.name).write_text(SAMPLE.read_text(), encoding, newline="\r\n")
    assert converted(tmp_path / SAMPLE.name, WAIVED) == converted(SAMPLE, WAIVED)


def test_an_included_file_adds_its_models(tmp_path: Path) -> None:
    (tmp_path / "main.yaml").write_text(f"include: [more.yaml]\n{ONE}")
    (tmp_path / "more.yaml").write_text(ONE.replace(": a", ": b") + "guardrails: [one]")
    printed = converted(tmp_path / "main.yaml", ["guardrails"])
    assert list(tomllib.loads(printed)["plugins"]["gateway"]["models"]) == ["a", "b"]
    assert re.search(r"# without guardrails: .*\(more.yaml:5\)", printed)


@pytest.mark.parametrize("value", ["hush: 1", '"hush', "*hush", "!hush 1", "[hush]", "“hush”", "\x01hush"])
def test_a_broken_file_gets_its_line_without_its_secret(tmp_path: Path, value: str) -> None:
    (tmp_path / "c.yaml").write_text(f"{ONE}      api_key: {value}")
    with pytest.raises(HostError, match=r"c\.yaml:5: (?!.*hush)"):
        converted(tmp_path / "c.yaml")


@pytest.mark.parametrize("line", ["api_key: os.environ/sk-hush", "extra_body: {pwd: hush}"])
def test_a_secret_in_an_odd_place_is_not_printed(tmp_path: Path, line: str) -> None:
    (tmp_path / "c.yaml").write_text(f"{ONE}      {line}")
    assert "hush" not in converted(tmp_path / "c.yaml", ["extra_body.pwd"])


@pytest.mark.parametrize("form", ["[*a{0}, *a{0}, *a{0}]", "{{<<: [*a{0}, *a{0}, *a{0}]}}", "[*a{1}]"])
def test_nested_aliases_are_refused(tmp_path: Path, form: str) -> None:
    lines = "".join(f"a{number + 1}: &a{number + 1} {form.format(number, number + 1)}\n" for number in range(40))
    (tmp_path / "c.yaml").write_text(f"a0: &a0 {{x: 1}}\n{lines}{ONE}      extra_body: {{all: *a40}}")
    with pytest.raises(HostError, match=r"c\.yaml:\d+: an alias"):
        converted(tmp_path / "c.yaml")


def test_names_and_timeouts_keep_their_meaning(tmp_path: Path) -> None:
    (tmp_path / "c.yaml").write_text(f"{ONE}      timeout: 5\nrouter_settings: {{timeout: 12, stream_timeout: 2}}")
    section = tomllib.loads(converted(tmp_path / "c.yaml"))["plugins"]["gateway"]
    assert (section["direct_models"], section["clocks"]["attempt"], section["cache"]["enabled"]) == ([], "12s", False)
    assert section["models"]["a"]["targets"] == [{"model": "openai/gpt-4o", "timeout": "5s", "stream_timeout": "2s"}]


def test_an_access_group_grants_no_model_of_another(tmp_path: Path) -> None:
    entry = "- {{model_name: {0}, litellm_params: {{model: {0}}}, model_info: {{access_groups: [{1}]}}}}\n"
    (tmp_path / "c.yaml").write_text(f"model_list:\n{entry.format('xai/*', 'all')}{entry.format('xai/big*', 'few')}")
    granted = ModelGrants(Source(tmp_path / "c.yaml").root, []).patterns
    assert (granted("all"), granted("few")) == ({"all"}, {"few", "xai/big*"})
    assert "the keys of all lose xai/*" in converted(tmp_path / "c.yaml")


@pytest.mark.parametrize("costs", [(None, 1, 0, 1), (0, None)])
def test_names_of_one_model_keep_their_own_prices(tmp_path: Path, costs: tuple[int | None, ...]) -> None:
    given = ({"model": "gpt-4o", "input_cost_per_token": cost} for cost in costs)
    entries = [{"model_name": f"m{number}", "litellm_params": each} for number, each in enumerate(given)]
    for wildcards in ([], [{"model_name": "openai/*", "litellm_params": {"model": "openai/*"}}]):
        (tmp_path / "c.yaml").write_text(json.dumps({"model_list": entries + wildcards}))
        section = tomllib.loads(converted(tmp_path / "c.yaml"))["plugins"]["gateway"]
        prices = [section["prices"].get(group["targets"][0], {}).get("input") for group in section["models"].values()]
        assert prices == [None if cost is None else cost * 1e6 for cost in costs]
        assert len(section["providers"]) == len(set(costs))
    assert "openai/gpt-4o" not in section["prices"]


def test_an_alias_has_its_own_fallbacks(tmp_path: Path) -> None:
    other = "  - {model_name: b, litellm_params: {model: xai/b}}\n"
    router = "router_settings: {model_group_alias: {bare: a, backed: a}, fallbacks: [{a: [b]}, {backed: [b]}]}"
    (tmp_path / "c.yaml").write_text(ONE + other + router)
    groups = tomllib.loads(converted(tmp_path / "c.yaml"))["plugins"]["gateway"]["models"]
    assert {name: len(group["targets"]) for name, group in groups.items()} == {"a": 2, "b": 1, "bare": 1, "backed": 2}


@pytest.mark.parametrize("rule", ["default_fallbacks: [a]", "fallbacks: [{'*': [a]}]", "fallbacks: [{xai/b: [a]}]"])
def test_the_lost_default_fallbacks_of_a_wildcard_are_listed(tmp_path: Path, rule: str) -> None:
    for name in ("xai/*", "xai/b"):
        other = f"  - {{model_name: {name}, litellm_params: {{model: {name}}}}}\n"
        (tmp_path / "c.yaml").write_text(f"{ONE}{other}router_settings: {{{rule}}}")
        assert ("no default fallbacks" in converted(tmp_path / "c.yaml")) == ("*" in name and "xai" not in rule)
