"""Reads a performance's series from its form: `series_id` chooses a series, and `series` is that series' name.

A script may send the name alone, and then chooses the series by it.
"""

from typing import Final

from host.api import Postgres
from plugins.frontrow.office import series
from plugins.frontrow.office.app.forms import Form, id_of
from plugins.frontrow.office.app.guard import account
from plugins.frontrow.office.app.texts import say
from plugins.frontrow.office.programme import PerformanceEdit

CHOICE_FIELD: Final = "series_id"
NAME_FIELD: Final = "series"
_NONE: Final = ""
_NEW: Final = "new"


async def series_choices(postgres: Postgres) -> dict[str, str]:
    """The labels of the field `series_id`, by their values."""
    existing = {str(each.id): each.name for each in await series.list_series(postgres)}
    return {_NONE: say("No series"), **existing, _NEW: say("A new series")}


async def take_series(edit: PerformanceEdit, form: Form, *, has_choice: bool) -> str:
    """The name of the performance's series from now on, or "" for none. Mistakes are noted in the form.

    It renames the series if the form says so. So call it only when the rest of the form has no mistake.
    """
    stored = edit.stored
    name = form.text(NAME_FIELD)
    choice = form.values.get(CHOICE_FIELD, _NONE)
    is_same_choice = choice == str(stored.series_id or _NONE)
    if not has_choice or (is_same_choice and choice == _NONE):
        return await _named(edit, form, name)
    if choice == _NEW:
        return await _new(edit, form, name)
    if not is_same_choice:
        return await _chosen(edit, form, choice, name)
    if name and name != stored.series:
        await _rename(edit, form, name)
    return name or stored.series


async def _named(edit: PerformanceEdit, form: Form, name: str) -> str:
    if other := await edit.other_spelling(name):
        text = say(
            "The series “{name}” exists, and has other performances or vouchers. Write it exactly so, or choose another name.",  # noqa: E501
            name=other,
        )
        form.refuse(NAME_FIELD, text)
    return name


async def _new(edit: PerformanceEdit, form: Form, name: str) -> str:
    taken = {each.name.lower() for each in await series.list_series(edit.postgres)}
    if not name:
        form.refuse(NAME_FIELD, say("Fill this in."))
    elif name.lower() in taken:
        form.refuse(NAME_FIELD, _name_taken())
    return name


async def _chosen(edit: PerformanceEdit, form: Form, choice: str, name: str) -> str:
    chosen = "" if choice == _NONE else await series.name_of(edit.postgres, id_of(choice))
    if chosen is None:
        form.refuse(CHOICE_FIELD, say("Choose one of these."))
        return ""
    # The field of the name still shows the former series, unless the organiser has typed in it.
    if name not in ("", edit.stored.series, chosen):
        form.refuse(
            NAME_FIELD, say("This name does not belong to the series that you chose. Empty it, and save again.")
        )
    return chosen


async def _rename(edit: PerformanceEdit, form: Form, name: str) -> None:
    assert edit.stored.series_id is not None
    try:
        await series.rename(
            edit.postgres, series.Series(edit.stored.series_id, edit.stored.series), name, account().name
        )
    except series.NameTaken:
        form.refuse(NAME_FIELD, _name_taken())
    except series.RenamedMeanwhile:
        form.refuse_conflict(NAME_FIELD, say("Somebody else has just renamed this series. Check its name."))


def _name_taken() -> str:
    return say("A series with this name exists. Choose it in the list, or enter another name.")
