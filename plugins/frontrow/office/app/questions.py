"""Shows the amount and asks, before a form of the office moves money.

A page's form has the hidden field `agreed`. The question repeats the form with the amount in that field, and the view
acts only if this is the amount that would move now. A script that sends no `agreed` acts at once.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from quart import render_template, request
from quart.typing import ResponseReturnValue

from host.api import HostError
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.guard import TOKEN_FIELD
from plugins.frontrow.office.app.once import ID_FIELD

AGREED_FIELD: Final = "agreed"

# The question shows the order as it is now, so it replaces what the first page has `seen`.
_NOT_REPEATED: Final = (TOKEN_FIELD, ID_FIELD, AGREED_FIELD, "seen")


class NotAgreed(HostError):
    """The sender of a form has yet to agree to this amount."""

    def __init__(self, amount: int) -> None:
        super().__init__(f"nobody has agreed to the amount {amount}")
        self.amount = amount


@dataclass(frozen=True, slots=True)
class Link:
    """A page that offers another way than the question's button."""

    text: str
    address: str


@dataclass(frozen=True, slots=True)
class Question:
    """`subject` says whose money it is, and `back` is the address of the page that has the form."""

    title: str
    subject: str
    amount: int
    lines: Sequence[str]
    button: str
    back: str
    other_way: Link | None = None


def wants_question(form: Form) -> bool:
    return AGREED_FIELD in form.values


def has_answer(form: Form) -> bool:
    """Whether the form comes from a question, and so names an amount."""
    return form.values.get(AGREED_FIELD, "").isdecimal()


def is_agreed(form: Form, amount: int) -> bool:
    """Whether the form may move this amount."""
    return not wants_question(form) or form.values[AGREED_FIELD] == str(amount)


def require_agreement(form: Form, amount: int) -> None:
    """For an amount that only the action's transaction knows. Raises `NotAgreed`, which undoes the transaction."""
    if not is_agreed(form, amount):
        raise NotAgreed(amount)


async def ask(question: Question) -> ResponseReturnValue:
    """The page with the question. Its status tells a script, and `once`, that the form has not acted."""
    sent = await request.form
    repeated = [(name, value) for name, value in sent.items(multi=True) if name not in _NOT_REPEATED]
    has_changed = has_answer(Form(sent))
    return await render_template("question.html", question=question, repeated=repeated, has_changed=has_changed), 422
