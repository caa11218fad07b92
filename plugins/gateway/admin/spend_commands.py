"""The options of `quartet gateway spend` and `quartet gateway erase`, and the requests that they make."""

from argparse import ArgumentParser, Namespace
from typing import Final
from urllib.parse import urlencode

from plugins.gateway.admin.spend import SpendQuery

_METAVARS: Final = {
    "first": "DATE",
    "last": "DATE",
    "by": "COLUMNS",
    "key_id": "ID",
    "person": "ID",
    "model": "TEXT",
    "sort": "ORDER",
    "limit": "N",
    "offset": "N",
}


def add_spend_options(parser: ArgumentParser) -> None:
    """One option for each parameter of the report."""
    for name, field in SpendQuery.model_fields.items():
        text = field.description or ""
        option = f"--{name.replace('_', '-')}"
        parser.add_argument(option, metavar=_METAVARS.get(name, "NAME"), help=text[:1].lower() + text[1:])
    parser.add_argument("--csv", action="store_true", help="print CSV instead of JSON")
    parser.set_defaults(build=_spend_request)


def add_erase_options(parser: ArgumentParser) -> None:
    """The one name to erase."""
    names = parser.add_mutually_exclusive_group(required=True)
    names.add_argument("--customer", metavar="NAME", default="", help="a customer, as sent or as the reports show it")
    names.add_argument("--tag", metavar="NAME", default="", help="a tag, as sent or as the reports show it")
    parser.set_defaults(build=lambda given: ("POST", "/erase", {"customer": given.customer, "tag": given.tag}))


def _spend_request(given: Namespace) -> tuple[str, str, None]:
    query = {name: value for name in SpendQuery.model_fields if (value := getattr(given, name)) is not None}
    return "GET", f"/spend{'.csv' if given.csv else ''}?{urlencode(query)}", None
