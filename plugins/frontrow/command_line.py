"""The commands of `quartet frontrow` and their arguments. Most of FrontRow is imported only when one runs."""

import re
from argparse import ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from host.api import Command, PluginContext, Service
from plugins.frontrow.core.samples import SAMPLES

PLACES_MAX: Final = 1000
"""The highest limit that an event may have for one buyer."""
_EVENT_HELP: Final = "the event's id, as `quartet frontrow events` lists it"


def _stampede_arguments(parser: ArgumentParser) -> None:
    from plugins.frontrow.stampede.models import BUYERS_MAX, RUN_SEATS_MAX

    parser.add_argument("--buyers", type=int, default=1000, help=f"1 to {BUYERS_MAX:,}, default 1,000")
    parser.add_argument("--seats", type=int, default=1, help=f"1 to {RUN_SEATS_MAX:,}, default 1")
    parser.add_argument("--seed", type=int, default=None, help="who wants which seat; random by default")
    parser.epilog = (
        "The command exits with 1 unless all checks pass.\n\nexample: quartet frontrow stampede --buyers 500 --seats 5"
    )


def _compare_arguments(parser: ArgumentParser) -> None:
    from plugins.frontrow.stampede.models import ComparisonRequest

    for name, field in ComparisonRequest.model_fields.items():
        kind = float if name.endswith("_ms") else int
        default = "random by default" if field.default is None else f"default {field.default}"
        text = f"{field.description}; {default}"
        parser.add_argument(f"--{name.replace('_', '-')}", type=kind, default=field.default, help=text)
    parser.epilog = "example: quartet frontrow compare --buyers 1000 --seats 1 --party 1"


def _controls_arguments(parser: ArgumentParser) -> None:
    parser.epilog = (
        "You can run the command during a real sale. A connection pooler must allow it two connections to Postgres.\n"
        "It exits with 1 if a check does not notice that its safeguard is gone.\n\n"
        "example: quartet frontrow controls"
    )


def _nothing(parser: ArgumentParser) -> None:
    pass


def _places(text: str) -> int:
    """How many places a buyer may own. Raises `ArgumentTypeError`."""
    if not (text.isascii() and text.isdecimal() and 1 <= int(text) <= PLACES_MAX):
        raise ArgumentTypeError(
            f"{text!r} is not a number from 1 to {PLACES_MAX}; without the option there is no limit"
        )
    return int(text)


def _tax_rate(text: str) -> float:
    """Raises `ArgumentTypeError`."""
    if not re.fullmatch(r"[0-9]{1,2}(\.[0-9]{1,3})?", text):
        raise ArgumentTypeError(f"{text!r} is not a percentage such as 19 or 5.5")
    return float(text)


def _event_name(text: str) -> str:
    """Raises `ArgumentTypeError`."""
    if not text.strip():
        raise ArgumentTypeError("an event needs a name")
    return text.strip()


def _import_arguments(parser: ArgumentParser) -> None:
    parser.add_argument(
        "plan",
        type=Path,
        help="a venue's plan in JSON (schema at /api/frontrow/venue-schema), or a CSV table with one row per seat",
    )


def _put_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("venue", help=f"the id of a venue, or a sample: {', '.join(SAMPLES)}")
    parser.add_argument("name", type=_event_name, help="what the event is called")
    parser.add_argument(
        "--tax-rate",
        type=_tax_rate,
        metavar="PERCENT",
        help="the tax that all prices include, such as 7 or 0; a sale of places with a price opens only with it",
    )
    parser.add_argument("--draft", action="store_true", help="do not open the sale yet")
    parser.add_argument(
        "--places-per-buyer", type=_places, default=None, help=f"how many places one buyer may own, 1 to {PLACES_MAX}"
    )


def _sale_arguments(parser: ArgumentParser) -> None:
    from plugins.frontrow.office.operators import SALE_STATES

    parser.add_argument("event", type=int, help=_EVENT_HELP)
    parser.add_argument("state", choices=SALE_STATES, help="the new state of the sale")


def _block_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("event", type=int, help=_EVENT_HELP)
    parser.add_argument(
        "seats", type=int, nargs="+", help="ids of seats, as GET /api/frontrow/events/ID/seats lists them"
    )
    parser.add_argument("--release", action="store_true", help="offer the seats online again")


def _refund_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("order", help="the order's id, as `quartet frontrow orders` lists it")
    parser.add_argument("--reason", default="by the house", help="why the order is refunded")


def _orders_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("--event", type=int, default=None, help="only of the event with this id")


def _cancel_arguments(parser: ArgumentParser) -> None:
    parser.add_argument("order", help="the id of an order that is not paid, or of a booking that cost nothing")


def _account_arguments(parser: ArgumentParser) -> None:
    from plugins.frontrow.accounts.accounts import ROLES

    parser.add_argument("name", type=_name, help="the name to sign in with at /frontrow/office, in upper or lower case")
    parser.add_argument(
        "--role",
        choices=ROLES,
        help="what the account may do; without it, an existing account keeps its role and a new one is an organiser",
    )
    parser.epilog = "example: quartet frontrow account ada"


def _name(text: str) -> str:
    """A name as the sign-in form reads it. Raises `ArgumentTypeError` for one that nobody could enter there."""
    from plugins.frontrow.accounts.accounts import NAME_CHARS_MAX

    name = text.strip()
    if not 1 <= len(name) <= NAME_CHARS_MAX or len(name.splitlines()) > 1:
        raise ArgumentTypeError(f"a name is one line of 1 to {NAME_CHARS_MAX} characters")
    return name


async def _run(name: str, ctx: PluginContext, given: Namespace) -> int:
    from plugins.frontrow.command_runs import run

    return await run(name, ctx, given)


def _command(
    name: str, text: str, arguments: Callable[[ArgumentParser], None], services: frozenset[Service] | None = None
) -> Command:
    return Command(name, text, partial(_run, name), arguments, services)


def _of_office(
    name: str, text: str, arguments: Callable[[ArgumentParser], None], example: str, note: str = ""
) -> Command:
    """`note` is what the command's help says before its example."""

    def with_example(parser: ArgumentParser) -> None:
        arguments(parser)
        parser.epilog = f"{note}\n\nexample: quartet frontrow {example}".lstrip()

    return _command(name, text, with_example)


COMMANDS: Final = (
    _command("stampede", "Run one stampede and print its result.", _stampede_arguments),
    _command("compare", "Compare ways to sell a seat, with the same simulated buyers.", _compare_arguments),
    _command(
        "controls", "Remove each safeguard on temporary tables, to show that its check then fails.", _controls_arguments
    ),
    _of_office("events", "List the events (performances) with their ids.", _nothing, "events"),
    _of_office(
        "import",
        "Import a venue's plan.",
        _import_arguments,
        "import arena.json",
        note="Likely mistakes are listed under `warnings`, and the plan is imported in spite of them.\n"
        "A CSV table has no prices, so its categories cost 0. Its plan gets the name of the file.",
    ),
    _of_office(
        "put-on-sale",
        "Create an event in a venue.",
        _put_arguments,
        'put-on-sale arena "Closing night" --tax-rate 7',
    ),
    _of_office(
        "sale",
        "Open, pause or close a sale.",
        _sale_arguments,
        "sale 3 paused",
        note="Buyers can still pay for the holds that they have.\n"
        "Opening a sale does not move the Start of sale that is set in the office.",
    ),
    _of_office(
        "block",
        "Keep seats back from the online sale, or release them.",
        _block_arguments,
        "block 3 1201 1202",
        note="The command changes every seat that it can. It names the other seats, and then exits with 1.",
    ),
    _of_office(
        "refund",
        "Refund a paid order and free its seats.",
        _refund_arguments,
        "refund 6f1c… --reason 'the show is off'",
    ),
    _of_office("cancel", "Cancel an unpaid order or a free booking.", _cancel_arguments, "cancel 6f1c…"),
    _of_office(
        "orders",
        "Export orders as CSV.",
        _orders_arguments,
        "orders --event 3 > orders.csv",
        note="The table includes rehearsals only while payments are not real. It then has the column is_rehearsal.",
    ),
    _of_office(
        "reconcile",
        "Compare orders with the payment provider's books.",
        _orders_arguments,
        "reconcile",
        note="The command exits with 1 if an order differs, or if the provider gives no answer about an order.\n"
        "It includes rehearsals only while payments are not real.\n"
        "It changes nothing. To record a missing refund, press Compare with the payment provider in the office.",
    ),
    _of_office(
        "audit",
        "Check that seats, orders and money agree.",
        _nothing,
        "audit",
        note="The command exits with 1 if a check fails.\n"
        "Under `doubtful_invoices`, it also lists the invoices whose tax rate was never entered,\n"
        "or differs from the current rate of their price category.\n"
        "`uneven_orders` has the sums of each order whose places, invoices and journal differ.\n"
        "`lost_numbers` has the numbers of the invoices and credit notes that a restore has dropped.",
    ),
    _of_office(
        "operations",
        "List the latest actions of the staff, and who did them.",
        _orders_arguments,
        "operations --event 3",
    ),
    _command(
        "account",
        "Create an account for the office, or set its password, which you type or send through a pipe.",
        _account_arguments,
        frozenset({"postgres"}),
    ),
)
