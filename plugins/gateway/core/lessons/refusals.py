"""Reads which hint a provider has refused. The `hint_wordings` of the providers' descriptions say how they name it."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any, Final

from pydantic_core import to_json

from plugins.gateway.core.descriptions import HintWording
from plugins.gateway.core.errors import ApiError
from plugins.gateway.core.lessons.hints import EFFORT, HINT_AT, PLACES, THINKING, TOOLS, Hints
from plugins.gateway.core.providers import descriptions
from plugins.gateway.core.tables import Path

TEXT_CHARS_MAX: Final = 2000
"""Only the beginning of an error is read."""
_SPELLINGS: Final = {
    **{hint: hint.replace("_", "[_ -]?") for hint in PLACES},
    EFFORT: r"(?:reasoning[_. ]?)?effort|thinking[_ ]?level",
    # Other members of `thinking`, and the blocks of that type, are no hints.
    THINKING: r"thinking(?:\.type(?:\.\w+)?|[_ ]?budget)|thinking(?!\.\w| ?block| ?level)",
}
_WORDS: Final = {hint: re.compile(rf"(?<![\w-])(?:{words})(?![\w-])") for hint, words in _SPELLINGS.items()}
_ANY_HINT: Final = f"(?P<hint>{'|'.join(words.pattern for words in _WORDS.values())})"
_QUOTES: Final = str.maketrans("", "", "`'\"\\")
_OF_PROMPT: Final = re.compile(r"\b(messages|input|contents|tools)[.\[]\d|schema")
"""An error that begins with these is about the prompt, in which a hint's name is an ordinary word."""
_NO_CONDITIONS: Final = frozenset(("model", "messages", "input", *(place[0] for place in HINT_AT)))
_WORD: Final = re.compile(r"\w+")
_FIRST_MEMBER: Final = re.compile(r"\w*")


@dataclass(frozen=True, slots=True)
class Refusal:
    """`places` are the refused members. `beside` are the other members on which the refusal may depend.

    `text` has the provider's words in lower case, without quotes.
    """

    places: tuple[Path, ...]
    beside: frozenset[str]
    text: str

    def names(self, value: object) -> bool:
        """Whether the provider's words contain this value."""
        return re.search(rf"(?<![\w-]){re.escape(str(value).lower())}(?![\w-])", self.text) is not None


def refusal_in(error: ApiError, request: Mapping[str, Any], model: str) -> Refusal | None:
    """None unless the error names a hint that the request has."""
    text = _text_of(error, model)
    hints = Hints(request)
    mentioned = {hint for hint, words in _WORDS.items() if words.search(text)}
    if "tool" in text:
        mentioned.add(TOOLS)
    mentioned |= (request.keys() - _NO_CONDITIONS).intersection(_WORD.findall(text))
    for named, beside in _named_in(error.param or "", text, request):
        places = [place for hint in named for place in _meant(hints.places_of(hint), error.param, text)]
        if not places and named == (EFFORT,) and TOOLS in mentioned and hints.fact(TOOLS):
            # The provider refuses the model's default effort.
            places = [(EFFORT,)]
        if places:
            return Refusal(tuple(places), frozenset({*mentioned, *beside} - {*named}), text)
    return None


def _text_of(error: ApiError, model: str) -> str:
    """A proxy may have the provider's words in the error's details. A model's name may contain a hint's."""
    details = to_json(dict(error.details)).decode() if error.details else ""
    text = f"{error.message} {details}"[:TEXT_CHARS_MAX].lower().translate(_QUOTES)
    return re.sub(rf"(?<!\w){re.escape(model.lower())}(?!\w)", "model", text)


def _named_in(param: str, text: str, request: Mapping[str, Any]) -> Iterator[tuple[tuple[str, ...], tuple[str, ...]]]:
    """Each group of hints that the error names, with the wording's `beside`. The first one named comes first."""
    if named := _hints_called(EFFORT if param == "reasoning" else param.lower()):
        yield named, ()
        return
    if _FIRST_MEMBER.findall(param)[0] in request:
        return
    of_prompt = _OF_PROMPT.search(text)
    found = [(match, wording) for pattern, wording in _wordings() for match in pattern.finditer(text)]
    found.sort(key=_precedence)
    for match, wording in found:
        if of_prompt is None or match.start() < of_prompt.start():
            yield wording.hints or _hints_called(match["hint"]), wording.beside


def _precedence(found: tuple[re.Match[str], HintWording]) -> tuple[int, bool, int]:
    """Of two wordings at one place, the more cautious counts: the one with `beside`, or else with fewer hints."""
    match, wording = found
    start = match.start() if wording.hints else match.start("hint")
    return start, not wording.beside, len(wording.hints)


def _hints_called(name: str) -> tuple[str, ...]:
    """The hint with this name or path, if there is one."""
    is_own_path = name.startswith(("text.", "reasoning.", "output_config."))
    last = name.partition(".")[2] if is_own_path else name
    return tuple(hint for hint, words in _WORDS.items() if words.fullmatch(last))


def _meant(places: list[Path], param: str | None, text: str) -> list[Path]:
    """A request may have a hint under two names, of which the provider knows one."""
    spelled = [place for place in places if ".".join(place).lower() in (param or text)]
    return spelled or places


@cache
def _wordings() -> tuple[tuple[re.Pattern[str], HintWording], ...]:
    wordings = [wording for each in descriptions().values() for wording in each.hint_wordings]
    return tuple((re.compile(wording.words.replace("{hint}", _ANY_HINT)), wording) for wording in wordings)
