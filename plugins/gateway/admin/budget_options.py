"""The options of `quartet gateway keys` and `teams` for the budgets of customers and members."""

from argparse import Action, ArgumentParser, ArgumentTypeError, Namespace
from collections.abc import Callable
from typing import Any
from urllib.parse import quote, urlencode

type _Request = tuple[str, str, None]


class _AddException(Action):
    def __call__(self, parser: ArgumentParser, given: Namespace, values: Any, option_string: str | None = None) -> None:
        customer, budget = values
        exceptions = getattr(given, self.dest) or {}
        if customer in exceptions:
            parser.error(f"the customer {customer!r} is named twice")
        setattr(given, self.dest, exceptions | {customer: budget})


def add_budget_options(parser: ArgumentParser, holder: str) -> None:
    """Declare the amount and the period of the budget of each "customer" or "member"."""
    text = f"the budget of each {holder} per period, in US dollars"
    parser.add_argument(f"--{holder}-budget-usd", type=float, metavar="USD", help=text)
    text = f"the period of each {holder}'s budget; at first it is month"
    parser.add_argument(f"--{holder}-budget-period", choices=("day", "week", "month", "total"), help=text)


def add_customer_options(parser: ArgumentParser, *, is_edit: bool) -> None:
    """Declare the options for a key's customers."""
    add_budget_options(parser, "customer")
    parser.add_argument(
        "--customer-exception",
        dest="customer_exceptions",
        action=_AddException,
        type=_exception_in,
        metavar="CUSTOMER=USD",
        help="another budget for one customer, such as acme=50, trial=1/day or staff=unlimited; repeat for several",
    )
    if is_edit:
        parser.add_argument(
            "--remove-customer-exception",
            dest="customer_exceptions",
            action=_AddException,
            type=lambda customer: (customer, None),
            metavar="CUSTOMER",
            help="remove the exception of one customer; repeat for several",
        )


def add_customers_command(order: Callable[[str, str, Callable[[Namespace], _Request]], ArgumentParser]) -> None:
    """`order` declares a subcommand by its name, its help, and the function that builds its request."""
    customers = order("customers", "show the budgets and the spend of the customers with an exception", _customers)
    customers.add_argument("name", help="the key's name")
    customers.add_argument("--customer", metavar="NAME", help="only this customer, who need not have an exception")
    customers.add_argument("--after", metavar="NAME", help="show further customers: the last answer's `next`")
    customers.add_argument("--limit", type=int, metavar="N", help="the most customers to show; 100 by default")


def _customers(given: Namespace) -> _Request:
    query = {name: value for name in ("customer", "after", "limit") if (value := getattr(given, name)) is not None}
    return "GET", f"/keys/{quote(given.name, safe='')}/customers?{urlencode(query)}", None


def _exception_in(text: str) -> tuple[str, str]:
    customer, equals, budget = text.rpartition("=")
    if not equals:
        raise ArgumentTypeError(f"expected a customer and a budget, such as acme=50, but found {text!r}")
    return customer, budget.strip()
