"""The generated pages of the plugin API show every name that a plugin may use, and each with a text."""

import inspect
from importlib import import_module

import pytest

from host import api, hookspecs
from tests.manual.generated.plugin_api import definitions_of
from tests.manual.generated.plugin_api_parts.docstrings import blocks_of
from tests.manual.generated.plugin_api_parts.sections import Section, shown_members
from tests.manual.generated.plugin_api_parts.source import find, members_of
from tests.manual.generated.plugin_api_parts.topics import FOR_BUILT_IN_PLUGINS, HIDDEN_MEMBERS, MADE_BY_QUARTET, TOPICS
from tests.manual.pages import blocks, read

NOT_OURS = {"TYPE_CHECKING"}
SHOWN = {definition.name: definition for topic in TOPICS for definition in definitions_of(topic)}


def names_shown_of(module: str) -> list[str]:
    return sorted(name for topic in TOPICS if topic.module == module for name in topic.names.split())


def test_every_name_of_the_api_is_on_exactly_one_page() -> None:
    names = {name for name in dir(api) if name.isidentifier() and not name.startswith("_")}
    assert names_shown_of("host.api") == sorted(names - NOT_OURS - FOR_BUILT_IN_PLUGINS)


def test_every_hook_is_on_a_page() -> None:
    assert {name for name in vars(hookspecs) if name.startswith("quartet_")} <= SHOWN.keys()


@pytest.mark.parametrize("plugin", ["frontrow", "gateway", "liveboard"])
def test_every_name_of_an_extension_module_is_on_a_page(plugin: str) -> None:
    module = import_module(f"plugins.{plugin}.extension")
    # The pages show the hooks without their class, and spell out the roles.
    assert names_shown_of(module.__name__) == sorted({*module.__all__} - {"Hooks", "Role"})


def test_every_name_and_member_on_a_page_has_a_text() -> None:
    without_text = [name for name, definition in SHOWN.items() if not definition.docstring]
    for name, definition in SHOWN.items():
        without_text += [f"{name}.{member.name}" for member in shown_members(definition) if not member.docstring]
    assert without_text == []


def test_the_source_gives_the_public_members_that_a_class_has_at_run_time() -> None:
    for topic in TOPICS:
        for name in topic.names.split():
            value = getattr(import_module(topic.module), name)
            if inspect.isclass(value) and value.__name__ == name:
                public = {member for member in vars(value) if not member.startswith("_")}
                assert public - {"model_config"} <= members_of(SHOWN[name]).keys(), name


def test_the_lists_of_hidden_members_and_constructors_name_only_what_exists() -> None:
    assert SHOWN.keys() >= MADE_BY_QUARTET
    for name, hidden in HIDDEN_MEMBERS.items():
        assert set(hidden.split()) <= members_of(SHOWN[name]).keys(), name


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("Task", 'restart: Literal["permanent", "transient", "temporary"] = "permanent",'),
        ("Operation", "form: Mapping[str, Mapping[str, Any]] = {},"),
        ("Request", "async def body(bytes_max: int = 1024 * 1024) -> bytes"),
        ("Payment", "Payment(\n    *,\n    id: str,\n    amount: int,"),
        ("quartet_setup", "@hookimpl\ndef quartet_setup(ctx: PluginContext) -> Any"),
    ],
)
def test_a_signature_spells_out_what_a_reader_cannot_look_up(name: str, expected: str) -> None:
    assert expected in "\n".join(Section(SHOWN[name], addresses={}).blocks())


def test_a_hidden_member_is_not_shown() -> None:
    text = "\n".join(Section(find("host.api", "PluginContext"), addresses={}).blocks())
    assert "draining" in text
    assert "service_of" not in text


def test_a_docstring_becomes_markdown() -> None:
    docstring = (
        "A `Task`, a\n`Task`, and [a\npage](docs/operating/workers.md).\n\n"
        "- one\n  item\n- two\n\n"
        "```python\n`Task`\n\nrun()\n```\n\n"
        "Raises:\n    One, Two: it\n        failed."
    )
    assert blocks_of(docstring, {"Task": "#task"}) == [
        "A [`Task`](#task), a `Task`, and [a page](../operating/workers.md).",
        "- one item\n- two",
        "```python\n`Task`\n\nrun()\n```",
        "Raises:\n\n- `One`, `Two`: it failed.",
    ]


def test_the_first_example_of_the_tutorial_is_a_plugin() -> None:
    made: dict[str, object] = {}
    exec(blocks("python", read("plugins/tutorial.md"))[0], made)
    assert isinstance(made["quartet_info"](), api.PluginInfo)  # type: ignore[operator]
    (mount,) = made["quartet_routes"]()  # type: ignore[operator]
    assert [operation.path for operation in mount.operations] == ["/hello/{name}"]
