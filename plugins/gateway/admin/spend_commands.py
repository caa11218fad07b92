"""The options of `quartet gateway spend` and `quartet gateway erase`, and the requests that they make."""

from argparse import ArgumentParser, Namespace
from typing import Final
from urllib.parse import urlencode

PARAMETERS: Final = {
    "first": ("DATE", "the first day (UTC), as 2027-01-01; 29 days before the last by default"),
    "last": ("DATE", "the last day; today by default. A report has up to 366 days"),
    "by": (
        "COLUMNS",
        "the columns to group by, out of day, key, team, model, person, person_name, key_id, customer, tag, tags, "
        "group, tier; day,key,team,model by default",
    ),
    "key": ("NAME", "only the keys that have or had this name"),
    "key_id": ("ID", "only the key with this id"),
    "team": ("NAME", "only this team"),
    "person": ("ID", "only the keys of the person with this id"),
    "model": ("TEXT", "only models whose name contains this text"),
    "customer": ("NAME", "only this customer"),
    "tag": ("NAME", "only requests with this tag"),
    "group": ("NAME", "only requests for this group of models"),
    "tier": ("NAME", "only this service tier, such as priority or flex"),
    "sort": ("ORDER", "name or cost; by default cost for JSON by customer or tag, and else name"),
    "limit": ("N", "the most rows, up to 1000; 100 by default for JSON by customer or tag"),
    "offset": ("N", "how many rows to skip"),
}
"""The placeholder and the help of each field of `SpendQuery`, whose import would take longer than the command."""


def add_spend_options(parser: ArgumentParser) -> None:
    """One option for each parameter of the report."""
    for name, (metavar, text) in PARAMETERS.items():
        parser.add_argument(f"--{name.replace('_', '-')}", metavar=metavar, help=text)
    parser.add_argument("--csv", action="store_true", help="print CSV instead of JSON")
    parser.set_defaults(build=_spend_request)


def add_erase_options(parser: ArgumentParser) -> None:
    """The one name to erase."""
    names = parser.add_mutually_exclusive_group(required=True)
    names.add_argument("--customer", metavar="NAME", default="", help="a customer, as sent or as the reports show it")
    names.add_argument("--tag", metavar="NAME", default="", help="a tag, as sent or as the reports show it")
    parser.set_defaults(build=lambda given: ("POST", "/erase", {"customer": given.customer, "tag": given.tag}))


def _spend_request(given: Namespace) -> tuple[str, str, None]:
    query = {name: value for name in PARAMETERS if (value := getattr(given, name)) is not None}
    return "GET", f"/spend{'.csv' if given.csv else ''}?{urlencode(query)}", None
