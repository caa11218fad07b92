"""Chooses what the gateway sends in place of a refused value: the nearest other value, or nothing."""

import re
from collections.abc import Collection, Sequence
from typing import Final

from plugins.gateway.core.families.claude import STOP_MODES
from plugins.gateway.core.lessons.hints import EFFORT, HINT_AT, SAMPLING, THINKING, TOOLS, Hints, Value
from plugins.gateway.core.lessons.lesson import CHAT, Lesson
from plugins.gateway.core.lessons.refusals import Refusal
from plugins.gateway.core.tables import Path
from plugins.gateway.core.translation.efforts import EFFORTS, THREE, nearest_effort

MODES: Final = (*STOP_MODES, "adaptive", "enabled")
"""The types of Claude's `thinking`."""
GUESSES_MAX: Final = 2
"""So many other efforts are tried at a provider that lists none."""
_OF_OPENAI: Final = (CHAT, "/responses")
_NUMBER: Final = r"(-?\d{1,12}(?:\.\d{1,12})?)"
_RANGE: Final = re.compile(rf"(?:between|range\D{{0,30}}?) ?{_NUMBER}(?: and |\.\.|, ?){_NUMBER}")
_MOST: Final = re.compile(rf"(?:<=|less than or equal to|at most) {_NUMBER}")
_LEAST: Final = re.compile(rf"(?:>=|greater than or equal to|at least) {_NUMBER}")


def lessons_from(refusal: Refusal, hints: Hints, api: str, tried: Collection[tuple[Path, Value]]) -> list[Lesson]:
    """The lessons that may get the request past this refusal. `tried` has the values that lessons have replaced."""
    lessons = []
    for place in refusal.places:
        hint = HINT_AT[place]
        value = hints.values.get(place)
        refused = [value, *(each for at, each in tried if at == place)]
        replacement = _replacement(refusal, hint, api, refused)
        if value is None and (replacement is None or api != CHAT):
            continue
        # Many models refuse sampling only while they think, and do not say so.
        names = refusal.beside | {EFFORT, THINKING} if hint in SAMPLING else refusal.beside
        beside = tuple((name, hints.fact(name)) for name in sorted(names))
        is_in_both = hint in ("temperature", "top_p") and api in _OF_OPENAI
        lessons.append(Lesson("" if is_in_both else api, place, hints.texts.get(place), replacement, beside))
    return lessons


def _replacement(refusal: Refusal, hint: str, api: str, refused: Sequence[Value | None]) -> Value | None:
    value = refused[0]
    if hint == EFFORT and api == CHAT and TOOLS in refusal.beside:
        return None if "none" in refused else "none"
    if hint == EFFORT and isinstance(value, str):
        return _other_effort(refusal, value.lower(), refused)
    if hint == THINKING and isinstance(value, str):
        if api in _OF_OPENAI or not refusal.names(value):
            return None
        untried = [mode for mode in MODES if mode not in refused]
        listed = [mode for mode in untried if refusal.names(mode)]
        return nearest_mode(value, listed or untried)
    if isinstance(value, int | float) and not isinstance(value, bool):
        nearest = _within_bounds(value, refusal.text)
        return None if nearest in refused else nearest
    return None


def _other_effort(refusal: Refusal, effort: str, refused: Sequence[Value | None]) -> str | None:
    """Leaving the effort out comes last, because the provider then uses its default, which may be its dearest."""
    untried = [each for each in EFFORTS if each not in refused and each != effort]
    listed = [each for each in (*untried, "default") if each not in refused and refusal.names(each)]
    if listed:
        return nearest_effort(effort, listed)
    if len(refused) > GUESSES_MAX:
        return None
    if refusal.names(effort):
        return nearest_effort(effort, untried)
    # The provider may have refused the parameter or only the value. Most models that take efforts take these three.
    common = THREE.get(effort)
    return common if common in untried else None


def nearest_mode(mode: str, modes: Collection[str]) -> str | None:
    """A model that cannot stop thinking gets adaptive thinking, which a lesson then keeps short."""
    alike = (*STOP_MODES, "adaptive") if mode in STOP_MODES else ("adaptive", "enabled")
    return next((each for each in alike if each in modes), None)


def _within_bounds(value: float, text: str) -> float:
    """The value itself if the text names no bound that it is beyond."""
    lows = _LEAST.findall(text)
    highs = _MOST.findall(text)
    for low, high in _RANGE.findall(text):
        lows.append(low)
        highs.append(high)
    nearest = max([value, *map(_number, lows)])
    return min([nearest, *map(_number, highs)])


def _number(text: str) -> float:
    return float(text) if "." in text else int(text)
