"""The page of FrontRow's error codes."""

from typing import Final

from tests.manual.generated.tools.calls import files_in
from tests.manual.generated.tools.error_tables import PLACEHOLDERS, SOURCE, Group, sections
from tests.manual.generated.tools.errors import PASSED_ON, PROBLEM, Computed, Source
from tests.manual.regenerate import Page

_INTRODUCTION: Final = f"""\
This page lists the codes with which FrontRow's API refuses a request. An error is a JSON document. Its member `type`
has the code, and its member `detail` has the message.
[Errors without a code](../operating/errors.md#errors-without-a-code) have the type `about:blank`.

If an answer has the header `Retry-After`, the same request may succeed after that many seconds.
{PLACEHOLDERS}"""
_GROUPS: Final = (
    Group(
        "Seats, holds and waiting rooms",
        "With `limit`, the member `most` has the limit per buyer.\n"
        "With `not-on-sale`, the member `state` has the sale's state.",
        lambda row: row.comes_from("/problems.py", "/sale/"),
    ),
    Group(
        "Orders, vouchers and payments",
        "With `order-exists`, the member `order` has the existing order.\n"
        "With `too-late`, the member `state` has the order's state.",
        lambda row: row.comes_from("/orders/", "/office/"),
    ),
    Group("The door, lost tickets and demos"),
)
_ONLY_FOR_THE_OFFICE: Final = ("office/date_changes.py", "office/desk.py", "office/reservations.py")
"""The office's pages turn the refusals of these modules into sentences."""
_DECLINED: Final = Computed("The payment provider's reason. Let the buyer pay with another card.")
_COMPUTED: Final = {
    "plugins/frontrow/orders/checkout.py:pay": _DECLINED,
    "plugins/frontrow/orders/document.py:unless_declined": _DECLINED,
    "plugins/frontrow/orders/pricing.py:_online_reductions": PASSED_ON,
    "plugins/frontrow/orders/routes.py:_paid": _DECLINED,
    "plugins/frontrow/orders/stripe/provider.py:authorise": Computed("Or Stripe's own message."),
}


def pages() -> list[Page]:
    source = Source(files_in("plugins/frontrow", but=_ONLY_FOR_THE_OFFICE), _COMPUTED)
    errors = list(source.made_by(PROBLEM))
    source.check()
    body = f"{_INTRODUCTION}\n\n{sections(errors, _GROUPS)}"
    return [Page("frontrow/errors.md", "FrontRow's error codes", SOURCE, body)]
