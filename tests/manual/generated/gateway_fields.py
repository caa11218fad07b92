"""What becomes of each field of a request that the gateway translates."""

from collections import defaultdict
from typing import Final

from tests.manual.generated.tools.markdown import table
from tests.manual.regenerate import Page
from tests.plugins.gateway.core.fields import APIS, FIELDS, fate_of

INTRODUCTION: Final = """\
This page says what happens to each field of a request that the gateway [translates](translation.md#every-field).
There is one table for each API that a client may use. Its columns are the providers' APIs, and "yes" means that the
field arrives. The tables omit fields that the gateway handles itself, such as `stream` and `store`."""


def pages() -> list[Page]:
    sections = [_section(endpoint) for endpoint in APIS if endpoint in FIELDS]
    body = "\n\n".join((INTRODUCTION, *sections))
    return [Page("gateway/fields.md", "Translated fields", "the gateway's translation of sample requests", body)]


def _section(endpoint: str) -> str:
    """The table of one API of clients. Fields with the same fates share a row."""
    titles = {str(api): title for api, (title, _) in APIS.items()}
    others = [api for api in APIS if api != endpoint]
    fields_by_fates = defaultdict(list)
    for field in FIELDS[endpoint]:
        fates = tuple(fate_of(endpoint, field, api) for api in others)
        fields_by_fates[fates].append(f"`{field}`")
    rows = [(", ".join(fields_by_fates[fates]), *fates) for fates in sorted(fields_by_fates, reverse=True)]
    head = ("field", *(titles[api] for api in others))
    return f"## From {titles[endpoint]}\n\n{table(head, rows)}"
