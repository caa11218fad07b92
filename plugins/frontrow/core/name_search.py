"""Finds names as a clerk types them: in any order, and whatever their case, accents and punctuation.

It runs here and not in SQL, so the result depends on no locale or extension of the database.
web/frontrow/door/name-search.js does the same on a phone without a network.
"""

import re
import unicodedata
from typing import Final

from plugins.frontrow.core.ticket_code import NUMBER_DIGITS

# Letters that Unicode does not take apart into a Latin letter and an accent.
_PLAIN: Final = str.maketrans(
    {"ø": "o", "ı": "i", "ł": "l", "đ": "d", "ð": "d", "ħ": "h", "ŧ": "t", "ə": "e", "þ": "th", "æ": "ae", "œ": "oe"}
)
_SPELLED_OUT: Final = str.maketrans({"ä": "ae", "ö": "oe", "ü": "ue", "ø": "oe", "å": "aa", "đ": "dj"})
_SECOND_LETTER: Final = re.compile(r"(?<=[aou])e|(?<=a)a|(?<=d)j")
# Unicode counts the last five apostrophes as letters.
_APOSTROPHES: Final = re.compile("[\u00b4\u02b9\u02bb\u02bc\u02be\u02bf]")
_WORD: Final = re.compile(r"\d+|[^\W\d_]+")
_NUMBER: Final = re.compile(f"[0-9a-f]{{{NUMBER_DIGITS}}}")
_LOOK_ALIKES: Final = str.maketrans("oil", "011")
_KEY_LETTERS: Final = 3
_DIGITS_MAX: Final = 20


class Search:
    """What somebody has typed. `number` is its digits in lower case if it can be a ticket's short number, or empty."""

    def __init__(self, typed: str) -> None:
        plain, spelled_out = _spellings(typed)
        self._words = [(word, long, _shortened(word)) for word, long in zip(plain, spelled_out, strict=True)]
        digits = "".join(plain).translate(_LOOK_ALIKES)
        self.number = digits if _NUMBER.fullmatch(digits) else ""

    def finds(self, text: str) -> bool:
        """Whether each typed word is in the text. Without a word, nothing is found."""
        spellings = _all_spellings(text)
        plain = spellings[0]
        return bool(self._words) and all(
            short in plain or any(_is_in(word, words) or _is_in(long, words) for words in spellings)
            for word, long, short in self._words
        )

    def keys(self) -> str:
        """A `tsquery` that matches the `keys_of` each text that it finds, and of few others. Empty without a word."""
        words = (" | ".join(map(_wanted_keys, dict.fromkeys(spellings))) for spellings in self._words)
        return " & ".join(f"({word})" for word in words)

    def finds_number(self, number: str) -> bool:
        """Whether this short number of a ticket was typed."""
        return self.number == number.replace("-", "").lower()


def keys_of(text: str) -> set[str]:
    """The keys of a text in an index: its initials, its numbers, and every three letters in a row.

    A change to these keys needs a migration that puts all orders into `search_due`.
    """
    keys: set[str] = set()
    for words in set(map(tuple, _all_spellings(text))):
        keys.update(f"^{word[0]}" for word in words)
        keys.update(f"#{word[:_DIGITS_MAX]}" for word in words if word.isdecimal())
        for letters in "".join(" " if word.isdecimal() else word for word in words).split():
            keys.update(letters[at : at + _KEY_LETTERS] for at in range(len(letters)))
    return keys


def sort_key(name: str) -> str:
    """Sorts "Åsa" among the names with A."""
    return " ".join(_spellings(name)[0])


def _wanted_keys(typed: str) -> str:
    """The keys that a text has if `_is_in` finds this word."""
    if len(typed) == 1 and (typed.isascii() or typed.isdecimal()):
        return f"'^{typed}'"
    if typed.isdecimal():
        return f"'#{typed[:_DIGITS_MAX]}':*"
    if len(typed) < _KEY_LETTERS:
        return f"'{typed}':*"
    return " & ".join(f"'{typed[at : at + _KEY_LETTERS]}'" for at in range(len(typed) - _KEY_LETTERS + 1))


def _all_spellings(text: str) -> tuple[list[str], list[str], list[str]]:
    plain, spelled_out = _spellings(text)
    return plain, spelled_out, _shortened(" ".join(plain)).split()


def _spellings(text: str) -> tuple[list[str], list[str]]:
    """The words of a text twice: "Müller" as "muller" and as "mueller"."""
    if text.isascii():
        words = _WORD.findall(text.lower())
        return words, words
    lower = unicodedata.normalize("NFKC", _APOSTROPHES.sub("'", text)).casefold()
    return _words(lower), _words(lower.translate(_SPELLED_OUT))


def _words(lower: str) -> list[str]:
    apart = unicodedata.normalize("NFKD", lower)
    bare = "".join(each for each in apart if unicodedata.category(each) not in ("Mn", "Mc", "Me", "Cf"))
    return _WORD.findall(bare.translate(_PLAIN))


def _shortened(word: str) -> str:
    return _SECOND_LETTER.sub("", word)


def _is_in(typed: str, words: list[str]) -> bool:
    """Whether it begins at a word ("obrien" in "o", "brien"), or is inside one. Initials and numbers must begin one."""
    if typed not in "".join(words):
        return False
    if typed.isdecimal() or (len(typed) == 1 and typed.isascii()):
        return any(word.startswith(typed) for word in words)
    return any(typed in word or "".join(words[at:]).startswith(typed) for at, word in enumerate(words))
