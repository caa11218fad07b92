"""The pages of the plugin API, from the signatures and docstrings in the source."""

from tests.manual.generated.plugin_api_parts.sections import Section
from tests.manual.generated.plugin_api_parts.source import Definition, find, hooks_in
from tests.manual.generated.plugin_api_parts.topics import API, TOPICS, Topic
from tests.manual.regenerate import Page


def definitions_of(topic: Topic) -> list[Definition]:
    """The hooks and names of a page, in the page's order."""
    hooks = hooks_in(topic.hooks_from) if topic.hooks_from else []
    return [*hooks, *(find(topic.module, name) for name in topic.names.split())]


def _addresses_from(page: Topic) -> dict[str, str]:
    """The address of each name that a page may mention: the names of `host.api`, and those of its own module."""
    addresses = {}
    for topic in TOPICS:
        if topic.module in (API, page.module):
            file = "" if topic is page else topic.file
            addresses |= {each.name: f"{file}#{each.name.lower()}" for each in definitions_of(topic)}
    return addresses


def _page_of(topic: Topic) -> Page:
    addresses = _addresses_from(topic)
    names = "all names except the hooks" if topic.hooks_from else "the names on this page"
    blocks = [f"{topic.introduction} Import {names} from `{topic.module}`."]
    for definition in definitions_of(topic):
        blocks += Section(definition, addresses).blocks()
    return Page(f"plugins/{topic.file}", topic.title, "the docstrings in the source", "\n\n".join(blocks))


def pages() -> list[Page]:
    return [_page_of(topic) for topic in TOPICS]
