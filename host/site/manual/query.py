"""Reads what a person typed into the manual's search: a question, a few words, or the name of a key or command."""

import re
from dataclasses import dataclass
from typing import Final

_FILLERS: Final = frozenset(
    """
    a about again am an and another any anybody anyone are as at be been but by can can't cannot could did do does
    doesn't don't every everything for from get getting go goes got happen happens has have how i if in into is isn't
    it its just let like make many me mean means much must my need never not of on one or our out set should so
    some somebody someone still that the their them there this to up us use using want was way we what when whenever
    where which who why will with won't would you your
    """.split()  # noqa: SIM905
)
"""The words of a question that say nothing about its topic."""

_SYNONYMS: Final = (
    ("sign in", "log in", "login", "signin", "sso"),
    ("sign out", "log out", "logout"),
    ("tls", "ssl"),
    ("memory", "ram"),
    ("processor", "cpu"),
    ("container", "docker", "podman"),
    ("remove", "delete", "erase"),
    ("upgrade", "update"),
    ("board", "whiteboard"),
    ("e-mail", "email", "mail"),
    ("picture", "image", "photo"),
    ("person", "people", "user"),
    ("pupil", "student"),
    ("administrator", "admin"),
    ("configuration", "config"),
    ("postgres", "postgresql", "database"),
    ("backup", "back up"),
    ("reduction", "discount", "concession"),
    ("turn off", "switch off", "disable"),
    ("turn on", "switch on", "enable"),
    ("fallback", "failover"),
    ("everybody", "everyone"),
    ("buyer", "customer"),
    ("share", "invite"),
    ("export", "download"),
    ("performance", "showing"),
    ("systemd", "boot", "autostart"),
    ("partition", "split"),
    ("lease", "ttl"),
    ("budget", "quota"),
    ("colour", "color"),
    ("theatre", "theater"),
    ("organiser", "organizer"),
    ("licence", "license"),
    ("cancelled", "canceled"),
)
"""People use these words for the same thing. A search for one of them finds them all."""
_SYNONYMS_OF: Final = {word: group for group in _SYNONYMS for word in group}

_MISLEADING: Final = {"https": "tls", "setting": "configuration", "settings": "configuration"}
"""The index takes these words for forms of "http" and "set", so the search looks for another word."""

_WORD: Final = re.compile(r'"([^"]+)"|([^\s"]+)')
_PUNCTUATION: Final = "?!,;:.()[]`'“”"
_VARIABLE_PREFIX: Final = "quartet__"


@dataclass(frozen=True, slots=True)
class Term:
    """A word or a quoted phrase of the question, and other words for the same thing."""

    text: str
    synonyms: tuple[str, ...]


def read_terms(question: str) -> list[Term]:
    """The terms that say what the question is about. A question that has only filler words keeps them."""
    words = _joined_pairs(_words(question))
    telling = [word for word in words if word not in _FILLERS] or words
    searched = dict.fromkeys(_MISLEADING.get(word, word) for word in telling)
    return [Term(word, _synonyms(word)) for word in searched]


def as_name(text: str) -> str:
    """The form in which names are compared.

    `QUARTET__LOG__LEVEL`, `[log] level` and `log.level` are one name, and so are `quartet doctor` and `doctor`.
    """
    name = text.strip().strip("`").lower().removeprefix("quartet ")
    if name.startswith(_VARIABLE_PREFIX):
        return name.removeprefix(_VARIABLE_PREFIX).replace("__", ".")
    return re.sub(r"^\[+([^\]]+)\]+\s*", r"\1.", name).removesuffix(".")


def _words(question: str) -> list[str]:
    words: list[str] = []
    for phrase, word in _WORD.findall(question.replace("\N{RIGHT SINGLE QUOTATION MARK}", "'")):
        bare = word.strip(_PUNCTUATION).removesuffix("'s")
        text = phrase or as_name(bare)
        if any(character.isalnum() for character in text):
            words.append(text.lower())
    return words


def _joined_pairs(words: list[str]) -> list[str]:
    """Keep pairs such as "log in" together, whose second word would otherwise count as a filler."""
    joined: list[str] = []
    for word in words:
        if joined and f"{joined[-1]} {word}" in _SYNONYMS_OF:
            joined[-1] = f"{joined[-1]} {word}"
        else:
            joined.append(word)
    return joined


def _synonyms(word: str) -> tuple[str, ...]:
    if word in _SYNONYMS_OF:
        return _SYNONYMS_OF[word]
    return _SYNONYMS_OF.get(word.removesuffix("s"), ())
