"""The subcommands of `quartet gateway keys` that rotate and pause a key, and `history` for keys and teams."""

from argparse import ArgumentParser, Namespace
from collections.abc import Callable
from typing import Any
from urllib.parse import quote, urlencode

type _Request = tuple[str, str, dict[str, Any] | bytes | None]
type _Order = Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]


def add_life_commands(order: _Order) -> None:
    """`order` declares a subcommand by its name, its help, and the function that builds its request."""
    rotate = order(
        "rotate",
        "give a key a new secret, which is shown only this once; its files and its spend stay",
        lambda given: ("POST", _path("keys", given, "rotate"), {"overlap": given.overlap}),
    )
    rotate.add_argument(
        "--overlap",
        default="0s",
        metavar="DURATION",
        help="how long the old secret goes on working, such as 1h or 7d; by default it stops at once",
    )
    end_overlap = order(
        "end-overlap",
        "stop a rotated key's old secrets now",
        lambda given: ("DELETE", _path("keys", given, "overlap"), None),
    )
    pause = order(
        "pause", "refuse a key until you resume it", lambda given: ("POST", _path("keys", given, "pause"), None)
    )
    resume = order(
        "resume", "let a paused key work again", lambda given: ("POST", _path("keys", given, "resume"), None)
    )
    for one in (rotate, end_overlap, pause, resume):
        one.add_argument("name", help="the key's name")
    add_history_command("keys", order)


def add_history_command(kind: str, order: _Order) -> None:
    """`kind` is "keys" or "teams"."""

    def request(given: Namespace) -> _Request:
        paging = {name: value for name in ("before", "limit") if (value := getattr(given, name)) is not None}
        return "GET", f"{_path(kind, given, 'history')}?{urlencode(paging)}", None

    noun = kind.removesuffix("s")
    history = order("history", f"show who has changed a {noun}, when and how; the newest change comes first", request)
    history.add_argument("name", help=f"the {noun}'s name")
    history.add_argument("--limit", type=int, metavar="N", help="the most changes to show; 50 by default")
    history.add_argument("--before", type=int, metavar="NUMBER", help="show older changes: the last answer's `next`")


def _path(kind: str, given: Namespace, ending: str) -> str:
    return f"/{kind}/{quote(given.name, safe='')}/{ending}"
