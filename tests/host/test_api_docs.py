"""The reference for plugin authors covers every name of `host.api`, and each member where it covers its class."""

import dataclasses
import inspect
import re
from collections.abc import Iterator
from pathlib import Path

from host import api, hookspecs, testing
from tests.manual.pages import read

REFERENCE = (Path(__file__).parents[2] / "docs" / "plugins" / "reference.md").read_text()

_NOT_OURS = {"TYPE_CHECKING", "Any", "import_module"}
NAMES = sorted({name for name in [*vars(api), *api._LATE] if name.isidentifier() and name[0] != "_"} - _NOT_OURS)
CLASSES = {name: getattr(api, name) for name in NAMES if inspect.isclass(getattr(api, name))}


def code_in(text: str) -> str:
    """What stands in backticks, one span per line."""
    return "\n".join(re.findall(r"`([^`\n]+)`", text))


def text_about(name: str) -> str:
    """The sections whose headings name a class. Without any, the paragraphs, list items and table rows that name it."""
    sections = re.split(r"^(?=#+ )", REFERENCE, flags=re.MULTILINE)
    own = [section for section in sections if f"`{name}`" in section.partition("\n")[0]]
    blocks = re.split(r"\n\n|\n(?=- |\| )", REFERENCE)
    return "\n".join(own or [block for block in blocks if re.search(rf"\b{name}\b", code_in(block))])


def documented_members(name: str) -> set[str]:
    """The words that its text uses as members: `word`, `await word(…)`, `thing.word` and `Class(word=…)`."""
    code = code_in(text_about(name))
    return {*re.findall(r"(?:^(?:await )?|\.)(\w+)", code, re.MULTILINE), *re.findall(r"(\w+)=", code)}


def members_of(cls: type) -> Iterator[str]:
    """The public fields, methods and properties that a class itself defines."""
    yield from (member for member in vars(cls) if not member.startswith("_"))
    if dataclasses.is_dataclass(cls):
        yield from (field.name for field in dataclasses.fields(cls))


def test_every_name_of_the_api_is_documented() -> None:
    assert set(NAMES) - set(re.findall(r"\w+", code_in(REFERENCE))) == set()


def test_every_member_of_the_api_is_documented_with_its_class() -> None:
    missing = {name: set(members_of(cls)) - documented_members(name) for name, cls in CLASSES.items()}
    assert {name: members for name, members in missing.items() if members} == {}


def test_a_common_word_documents_only_the_classes_that_have_such_a_member() -> None:
    for word in ("close", "name"):
        accepted = {name for name in CLASSES if word in documented_members(name)}
        assert accepted == {name for name, cls in CLASSES.items() if word in members_of(cls)}, word


def test_every_hook_is_documented_with_its_arguments() -> None:
    hooks = {name: hook for name, hook in vars(hookspecs).items() if name.startswith("quartet_")}
    rows = [f"| `{name}({', '.join(inspect.signature(hook).parameters)})` |" for name, hook in hooks.items()]
    assert [row for row in rows if row not in REFERENCE] == []


def test_every_part_of_the_test_kit_is_documented() -> None:
    for name in ("running_host", "host_process", "started_host", "host_url", "postgres_url", "redis_url"):
        assert hasattr(testing, name)
        assert f"`{name}" in REFERENCE


def test_every_link_within_the_page_has_its_heading() -> None:
    headings = {
        re.sub(r"[^a-z -]", "", line.lower()).strip().replace(" ", "-")
        for line in re.findall("^#+ (.+)$", REFERENCE, re.M)
    }
    assert set(re.findall(r"\]\(#([^)]+)\)", REFERENCE)) <= headings


def test_the_example_that_it_links_is_a_plugin() -> None:
    assert "(tutorial.md#1-start-with-one-file)" in REFERENCE
    example = re.search(r"```python\n(from host\.api.*?)```", read("plugins/tutorial.md"), re.S)
    assert example is not None
    made: dict[str, object] = {}
    exec(example[1], made)
    assert isinstance(made["quartet_info"](), api.PluginInfo)  # type: ignore[operator]
    (mount,) = made["quartet_routes"]()  # type: ignore[operator]
    assert [operation.path for operation in mount.operations] == ["/hello/{name}"]
