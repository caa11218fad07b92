"""The commands of `quartet gateway` that use the API of a running gateway."""

import os
import sys
from argparse import SUPPRESS, ArgumentParser, ArgumentTypeError, Namespace
from codecs import iterdecode
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote, urlencode

from host.api import NoAnswer, PlainCommand, PlainContext, print_result
from plugins.gateway.admin.budget_options import add_budget_options, add_customer_options, add_customers_command
from plugins.gateway.admin.key_commands import add_history_command, add_life_commands
from plugins.gateway.admin.spend_commands import add_erase_options, add_spend_options

API: Final = "/api/gateway"
_LIMITS: Final = (
    "models",
    "tools",
    "provider_objects",
    "requests_per_minute",
    "tokens_per_minute",
    "parallel_requests_max",
    "budget_usd",
    "budget_period",
)
_OF_A_KEY: Final = ("team", "expires", *_LIMITS, "customer_budget_usd", "customer_budget_period", "customer_exceptions")
_OF_A_TEAM: Final = (*_LIMITS, "member_budget_usd", "member_budget_period", "member_groups", "lead_groups")

_Request = tuple[str, str, dict[str, Any] | bytes | None]
"""Method, path and body of a request."""


def _host(parser: ArgumentParser, *, is_repeated: bool = False) -> None:
    """Declare `--url` and `--token`. A subcommand repeats them without defaults, which would replace given values."""
    parser.add_argument(
        "--url", default=SUPPRESS if is_repeated else "", help="the host's address; defaults to the configured one"
    )
    parser.add_argument(
        "--token",
        default=SUPPRESS if is_repeated else os.environ.get("QUARTET_ADMIN_TOKEN", ""),
        help="admin token; by default QUARTET_ADMIN_TOKEN, or without --url the site's own",
    )


def _limits(parser: ArgumentParser) -> None:
    parser.add_argument(
        "--model",
        dest="models",
        action="append",
        metavar="NAME",
        help="an allowed model, such as openai/*; repeat for several",
    )
    parser.add_argument(
        "--tool",
        dest="tools",
        action="append",
        metavar="NAME",
        help="grant an MCP tool, such as github_*; repeat for several",
    )
    parser.add_argument(
        "--provider-object",
        dest="provider_objects",
        action="append",
        metavar="ID",
        help="grant one of your own objects at a provider, such as vs_abc123 or gs://bucket/*; repeat for several",
    )
    parser.add_argument("--requests-per-minute", type=int, metavar="N", help="the limit on requests per minute")
    parser.add_argument("--tokens-per-minute", type=int, metavar="N", help="the limit on tokens per minute")
    parser.add_argument("--parallel-requests-max", type=int, metavar="N", help="the limit on parallel requests")
    parser.add_argument("--budget-usd", type=float, metavar="USD", help="the budget per period, in US dollars")
    parser.add_argument(
        "--budget-period",
        choices=("day", "week", "month", "total"),
        help="the period of the budget; at first it is month",
    )


def _subcommands(parser: ArgumentParser) -> Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]:
    _host(parser)
    orders = parser.add_subparsers(dest="order", required=True, metavar="COMMAND")

    def order(name: str, text: str, build: Callable[[Namespace], _Request]) -> ArgumentParser:
        one = orders.add_parser(name, help=text, description=text)
        _host(one, is_repeated=True)
        one.set_defaults(build=build)
        return one

    return order


def _given(given: Namespace, *names: str) -> dict[str, Any]:
    return {name: getattr(given, name) for name in names if getattr(given, name) is not None}


def _keys(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway keys create alice --team search --budget-usd 5"
    order = _subcommands(parser)
    order("list", "show the keys and what they have spent", lambda given: ("GET", "/keys", None))
    create = order(
        "create",
        "create a key; it is shown only this once",
        lambda given: ("POST", "/keys", _given(given, "name", *_OF_A_KEY)),
    )
    edit = order(
        "edit",
        "change some limits of a key; its secret and its spend stay",
        lambda given: _edit("keys", _OF_A_KEY, given),
    )
    for one in (create, edit):
        one.add_argument("name", help="the key's name")
        one.add_argument("--team", help="the team that it belongs to")
        one.add_argument("--expires", metavar="DATE", help="its last day, 2027-01-31")
        _limits(one)
        add_customer_options(one, is_edit=one is edit)
    _removals(edit, _OF_A_KEY)
    revoke = order("revoke", "refuse a key from now on", lambda given: ("DELETE", _path("keys", given), None))
    revoke.add_argument("name", help="the key's name")
    add_life_commands(order)
    add_customers_command(order)
    _settle("keys", order)


def _settle(kind: str, order: Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]) -> None:
    settle = order(
        "settle",
        "confirm or correct the estimates for the requests that a crash interrupted",
        lambda given: ("POST", f"{_path(kind, given)}/settle", _given(given, "usd")),
    )
    settle.add_argument("name", help=f"the {kind.removesuffix('s')}'s name")
    settle.add_argument("--usd", type=float, help="what the requests really cost; by default the gateway's estimate")


def _removals(parser: ArgumentParser, fields: tuple[str, ...]) -> None:
    removable = [field.replace("_", "-") for field in fields if not field.endswith("budget_period")]
    parser.add_argument(
        "--remove",
        action="append",
        default=[],
        choices=removable,
        metavar="LIMIT",
        help=f"remove one of {', '.join(removable)}; repeat for several",
    )


def _edit(kind: str, fields: tuple[str, ...], given: Namespace) -> _Request:
    change = _given(given, *fields)
    for name in given.remove:
        field = name.replace("-", "_")
        if change.get(field) is None:
            change[field] = None
        else:
            sys.stderr.write(f"--remove {name} is ignored, because the command also gives a new value.\n")
    return "PATCH", _path(kind, given), change


def _teams(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway teams set search --budget-usd 100"
    order = _subcommands(parser)
    order("list", "show the teams and what they have spent", lambda given: ("GET", "/teams", None))
    change = order(
        "set",
        "create a team, or replace all its limits if you name one",
        lambda given: ("PUT", _path("teams", given), _given(given, *_OF_A_TEAM)),
    )
    edit = order(
        "edit",
        "change some limits or groups of a team; the others stay",
        lambda given: _edit("teams", _OF_A_TEAM, given),
    )
    for one in (change, edit):
        one.add_argument("name", help="the team's name")
        _limits(one)
        add_budget_options(one, "member")
        for role in ("member", "lead"):
            text = f"all sign-in groups of its {role}s, between spaces"
            one.add_argument(f"--{role}-groups", action="extend", nargs="*", metavar="GROUP", help=text)
    _removals(edit, _OF_A_TEAM)
    delete = order(
        "delete",
        "delete a team that has no keys, and that no filter names",
        lambda given: ("DELETE", _path("teams", given), None),
    )
    delete.add_argument("name", help="the team's name")
    add_history_command("teams", order)
    _settle("teams", order)


def _spend(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway spend --first 2027-01-01 --last 2027-01-31 --by key --csv"
    _host(parser)
    add_spend_options(parser)


def _erase(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway erase --customer acme"
    _host(parser)
    add_erase_options(parser)


def _prices(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway prices update"
    order = _subcommands(parser)
    order("show", "show the price lists, and the models without a price", lambda given: ("GET", "/prices", None))
    update = order("update", "load the newest prices", lambda given: given.file or ("POST", "/prices/update", None))
    update.add_argument("--file", type=_upload_of, help="your own list, in the format of genai-prices; it comes first")
    order("reset", "delete the uploaded and the downloaded list", lambda given: ("DELETE", "/prices", None))


def _alerts(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway alerts test"
    order = _subcommands(parser)
    order("test", "send a test message to alert_webhook", lambda given: ("POST", "/alerts/test", None))


def _upload_of(path: str) -> _Request:
    query = urlencode({"path": Path(path).absolute()}, errors="replace")
    try:
        return "PUT", f"/prices?{query}", Path(path).read_bytes()
    except OSError as error:
        raise ArgumentTypeError(f"cannot read {path}: {error.strerror}") from None


def _path(kind: str, given: Namespace) -> str:
    return f"/{kind}/{quote(given.name, safe='')}"


def _run(ctx: PlainContext, given: Namespace) -> int:
    """Ask, and print the answer. Exit code 1 when the gateway refuses, or nothing answers."""
    client = ctx.host_client(given.url, given.token)
    method, path, body = given.build(given)
    try:
        with client.open(method, f"{API}{path}", body) as answer:
            if answer.is_success and answer.headers.get("content-type", "").startswith("text/csv"):
                return _print_pieces(answer.pieces())
            document = answer.document()
    except NoAnswer as error:
        sys.stderr.write(f"nothing answers at {client.base_url}: {error} — start `quartet run`, or set --url\n")
        return 1
    if not answer.is_success:
        sys.stderr.write(f"{document.get('detail') or answer.reason}\n")
        return 1
    if document is not None:
        print_result(document)
        if "warning" in document:
            sys.stderr.write(f"{document['warning']}\n")
    return 0


def _print_pieces(pieces: Iterable[bytes]) -> int:
    try:
        sys.stdout.writelines(iterdecode(pieces, "utf-8", "replace"))
    except NoAnswer as error:
        sys.stderr.write(f"the answer broke off, so the output is incomplete: {error}\n")
        return 1
    return 0


KEYS: Final = PlainCommand("keys", "Create, change, rotate and revoke a running gateway's keys.", _run, _keys)
TEAMS: Final = PlainCommand("teams", "Create, change and list the teams of a running gateway.", _run, _teams)
SPEND: Final = PlainCommand("spend", "Show the spend by day, key, team, model, customer or tag.", _run, _spend)
ERASE: Final = PlainCommand("erase", "Erase a customer's name or a tag. Its money stays.", _run, _erase)
PRICES: Final = PlainCommand("prices", "Show and update the prices of a running gateway.", _run, _prices)
ALERTS: Final = PlainCommand("alerts", "Try the webhook of a running gateway.", _run, _alerts)
COMMANDS: Final = (KEYS, TEAMS, SPEND, ERASE, PRICES, ALERTS)
