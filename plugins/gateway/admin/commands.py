"""`quartet gateway keys …` and `quartet gateway teams …`: the administration of a running gateway, over its API."""

import json
import os
import sys
from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from typing import Any, Final
from urllib.parse import quote

import httpx

from host.api import Command, PluginContext, open_client

API: Final = "/api/gateway"
_LIMITS: Final = ("models", "tools", "requests_per_minute", "tokens_per_minute", "budget_usd", "budget_period")

_Request = tuple[str, str, dict[str, Any] | None]
"""Method, path and body of a request."""


def _host(parser: ArgumentParser) -> None:
    parser.add_argument("--url", default="", help="the host's address; defaults to the configured one")
    parser.add_argument(
        "--token",
        default=os.environ.get("QUARTET_ADMIN_TOKEN", ""),
        help="admin token; by default QUARTET_ADMIN_TOKEN, or without --url that of the configuration",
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
        help="an allowed MCP tool, such as github_*; repeat for several",
    )
    parser.add_argument("--requests-per-minute", type=int, metavar="N")
    parser.add_argument("--tokens-per-minute", type=int, metavar="N")
    parser.add_argument("--budget-usd", type=float, metavar="USD")
    parser.add_argument("--budget-period", choices=("day", "month", "total"))


def _subcommands(parser: ArgumentParser) -> Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]:
    _host(parser)
    orders = parser.add_subparsers(dest="order", required=True, metavar="COMMAND")

    def order(name: str, text: str, build: Callable[[Namespace], _Request]) -> ArgumentParser:
        one = orders.add_parser(name, help=text, description=text)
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
        lambda given: ("POST", "/keys", _given(given, "name", "team", "expires", *_LIMITS)),
    )
    create.add_argument("name")
    create.add_argument("--team", help="the team that it belongs to")
    create.add_argument("--expires", metavar="DATE", help="its last day, 2027-01-31")
    _limits(create)
    revoke = order("revoke", "refuse a key from now on", lambda given: ("DELETE", _path("keys", given), None))
    revoke.add_argument("name")


def _teams(parser: ArgumentParser) -> None:
    parser.epilog = "example: quartet gateway teams set search --budget-usd 100"
    order = _subcommands(parser)
    order("list", "show the teams and what they have spent", lambda given: ("GET", "/teams", None))
    change = order(
        "set",
        "create a team, or replace its limits",
        lambda given: ("PUT", _path("teams", given), _given(given, *_LIMITS)),
    )
    change.add_argument("name")
    _limits(change)
    delete = order("delete", "delete a team that has no keys", lambda given: ("DELETE", _path("teams", given), None))
    delete.add_argument("name")


def _path(kind: str, given: Namespace) -> str:
    return f"/{kind}/{quote(given.name, safe='')}"


async def _run(ctx: PluginContext, given: Namespace) -> int:
    """Ask, and print the answer. Exit code 1 when the gateway refuses, or nothing answers."""
    options: dict[str, Any] = {"headers": {"authorization": f"Bearer {given.token}"}} if given.token else {}
    client = open_client(base_url=given.url, **options) if given.url else ctx.open_host_client(**options)
    method, path, body = given.build(given)
    try:
        async with client:
            answer = await client.request(method, f"{API}{path}", json=body)
    except (httpx.TransportError, httpx.InvalidURL) as error:
        sys.stderr.write(f"nothing answers at {client.base_url}: {error} — start `quartet run`, or set --url\n")
        return 1
    if not answer.is_success:
        document = answer.json() if "json" in answer.headers.get("content-type", "") else {}
        sys.stderr.write(f"{document.get('detail') or answer.reason_phrase}\n")
        return 1
    if answer.content:
        json.dump(answer.json(), sys.stdout, indent=2)
        sys.stdout.write("\n")
    return 0


KEYS: Final = Command("keys", "Create, list and revoke the keys of a running gateway.", _run, _keys, frozenset())
TEAMS: Final = Command("teams", "Create, change and list the teams of a running gateway.", _run, _teams, frozenset())
