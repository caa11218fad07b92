"""Keeps a second person's save from undoing the first one's, in every form of the office that edits stored values.

The page puts the stored values into the hidden field `shown`. The view locks the record, and calls `merge` before it
reads the form. A script that sends no `shown` overwrites.
"""

from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Final

from pydantic import TypeAdapter

from host.api import EditConflict, HttpProblem, merge_edit
from plugins.frontrow.office.app.forms import Form
from plugins.frontrow.office.app.texts import say, when

SHOWN_FIELD: Final = "shown"

_TEXTS: Final = TypeAdapter(dict[str, str])
_REPLACEMENT: Final = object()
"""Differs from every shown value."""


@dataclass(frozen=True, slots=True)
class Stored:
    """A stored value, with its `text` as the form's field shows it."""

    label: str
    text: str
    words: str = ""
    """The value for a reader, if its text will not do."""
    read: Callable[[str], object] = str
    """Gives equal values for texts that mean the same, such as "30" and "30.00". May raise `ValueError`."""
    follows: tuple[str, ...] = ()
    """The fields that give this one its meaning, as the start does for the time at which the doors open."""
    is_box: bool = False
    """A browser leaves out a box that is not ticked. A ticked one has the text "yes"."""
    shown_at: str | None = None
    """For a value without a field of its own: the field that shows its conflict."""
    conflict: str = ""
    """Replaces the usual sentence about a conflict."""

    def value_of(self, text: str) -> object:
        plain = text.replace("\r\n", "\n").strip()
        try:
            return self.read(plain)
        except ValueError, ArithmeticError:
            return plain


Fields = Mapping[str, Stored]


def box(label: str, *, is_ticked: bool, follows: tuple[str, ...] = ()) -> Stored:
    words = say("Yes") if is_ticked else say("No")
    return Stored(label, "yes" if is_ticked else "", words, follows=follows, is_box=True)


def clock(label: str, time: datetime | None, follows: tuple[str, ...] = ()) -> Stored:
    """A date and time as clocks show it, to the minute."""
    text = time.strftime("%Y-%m-%dT%H:%M") if time else ""
    return Stored(label, text, when(time), datetime.fromisoformat, follows)


def picture(name: str, version: str) -> Stored:
    """The picture that the file field `name` replaces. A page cannot keep the file that was chosen."""
    conflict = say("Somebody else has changed this picture. To replace it, choose your file again and save.")
    return Stored("", version, shown_at=name, conflict=conflict)


def is_from_page(form: Form) -> bool:
    """Whether a page has sent the form, and not a script that leaves `shown` out."""
    return SHOWN_FIELD in form.values


def shown_in(form: Form) -> dict[str, str]:
    """The texts that the form's page showed, by field."""
    try:
        return _TEXTS.validate_json(urlsafe_b64decode(form.values[SHOWN_FIELD])) if is_from_page(form) else {}
    except ValueError:
        text = say("Nothing was changed, because the value of “{name}” cannot be read.", name=SHOWN_FIELD)
        raise HttpProblem(422, text) from None


def shown_text(form: Form, stored: Fields) -> str:
    """The value of `shown` for a page. A field that repeats what was typed keeps the text that it started from."""
    earlier = shown_in(form)
    texts = {name: field.text for name, field in stored.items()}
    for name, field in stored.items():
        if name in earlier and (name in form.values or field.is_box):
            texts[name] = earlier[name]
    # Browsers change the line breaks of a hidden field, and scripts copy it without undoing HTML's escapes.
    return urlsafe_b64encode(_TEXTS.dump_json(texts)).decode()


def merge(form: Form, stored: Fields, replaces: Mapping[str, str] | None = None) -> None:
    """Put the stored text into each field that the sender has left alone, and refuse those that both have changed.

    `replaces` has the texts that a button or an upload sets, whatever the page showed. Afterwards the form starts from
    the stored values, so its sender can overwrite them with a second save.
    """
    if not is_from_page(form):
        return
    earlier = shown_in(form)
    now = {name: field.value_of(field.text) for name, field in stored.items()}
    shown = {name: stored[name].value_of(text) for name, text in earlier.items() if name in stored}
    typed = _typed(form, stored)
    mine = {name: stored[name].value_of(text) for name, text in typed.items()}
    changed = [name for name, value in mine.items() if name not in shown or value != shown[name]]
    for name, text in (replaces or {}).items():
        if stored[name].value_of(text) != now[name]:
            mine[name] = _REPLACEMENT
    try:
        merge_edit(shown=shown, mine=mine, stored=now)
    except EditConflict as error:
        for conflict in error.conflicts:
            _refuse_overwrite(form, conflict.field, stored[conflict.field])
    unseen = [name for name in shown if now[name] not in (shown[name], mine.get(name))]
    for name in changed:
        for leader in stored[name].follows:
            if leader in unseen:
                form.refuse_conflict(name, f"{_news_of(stored[leader])} {say('Check this field, then save again.')}")
    # The fields of something that is gone, such as a category, only matter if the sender has changed them.
    needless = [name for name, text in earlier.items() if name not in stored and form.values.get(name) == text]
    values = {name: text for name, text in form.values.items() if name not in needless}
    for name, field in stored.items():
        if name in changed or field.shown_at is not None:
            continue
        if field.is_box and not field.text:
            values.pop(name, None)
        else:
            values[name] = field.text
    form.values = values | {SHOWN_FIELD: shown_text(Form({}), stored)}


def _typed(form: Form, stored: Fields) -> dict[str, str]:
    typed = {}
    for name, field in stored.items():
        if field.is_box:
            typed[name] = "yes" if form.is_checked(name) else ""
        elif name in form.values and field.shown_at is None:
            typed[name] = form.values[name]
    return typed


def _refuse_overwrite(form: Form, name: str, field: Stored) -> None:
    usual = f"{_news_of(field)} {say('Send the form again to replace that with your entry.')}"
    form.refuse_conflict(name if field.shown_at is None else field.shown_at, field.conflict or usual)


def _news_of(field: Stored) -> str:
    value = field.words or field.text
    if not value:
        return say("Somebody else has emptied “{name}”.", name=field.label)
    return say("Somebody else has changed “{name}” to “{value}”.", name=field.label, value=value)
