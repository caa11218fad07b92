"""A bound on the tokens of a text, without a tokenizer.

Tokenizers merge the pairs of letters that are common in English and in code, and few others. So each pair of bytes has
a weight. `tests/plugins/gateway/budgets/real_tokenizers.py` fits the weights to real tokenizers, and checks them.
A text that is made to defeat the weights can have more tokens.
"""

from typing import Final
from zlib import adler32

CLASSES: Final = (
    *(b"e", b"a", b"iu", b"o", b"t", b"hw", b"nr", b"sdc", b"lmpf", b"bgvy", b"jkqxz"),
    *(b"ABCDEFGHIJKLMNOPQRSTUVWXYZ", b" ", b"\n\t!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~", b"0123456789"),
)
"""All other bytes are the sixteenth class."""
WEIGHTS: Final = (
    "E5V545005525GGGG",
    "5V1505000055MGGG",
    "0552056050V5VVGG",
    "555500090555GVGG",
    "005000555955GGGG",
    "00505565VV55GGGG",
    "000005505055GGGG",
    "0A5405500V55GGGG",
    "00505V0005VVGVGG",
    "4C5555MV3BR5GGGG",
    "0VH7B55C5VVVGGGG",
    "50A0500KO5VCGOIG",
    "5000000005K01HGG",
    "5555555RJ7V50ENG",
    "55555555555VJFPG",
    "GGGGGGGGGGGGGGGL",
)
"""Sixteenths of a token for a byte, as digits of base 32. The row is the class of the byte before it, and the column
is its own class."""
SUMMED_BYTES_MAX: Final = 2048
"""So many weights add up to less than 65,521, so the low half of their Adler-32 is their sum."""
_CLASS_OF: Final = bytes(next((at for at, each in enumerate(CLASSES) if byte in each), 15) for byte in range(256))
_WEIGHT_OF: Final = bytes(int(weight, 32) for weight in "".join(WEIGHTS))


def pairs_of(text: bytes) -> bytes:
    """One byte for each byte of a text: its class in the low half, and the class before it in the high half."""
    # Python's integers do this for the whole text at once.
    classes = int.from_bytes(text.translate(_CLASS_OF))
    return (classes | classes >> 4).to_bytes(len(text))


def text_tokens_max(text: bytes) -> int:
    """The most tokens of a text in UTF-8."""
    weights, total = pairs_of(text).translate(_WEIGHT_OF), 0
    for at in range(0, len(weights), SUMMED_BYTES_MAX):
        total += adler32(weights[at : at + SUMMED_BYTES_MAX], 0) & 0xFFFF
    return min(total // 16 + 1, len(text))


def json_tokens_max(raw: bytes) -> int:
    """The most tokens of the texts in JSON of normal form. Its syntax stands for what a provider adds."""
    if b"\\" in raw:
        # The normal form has only escapes that Python has too. All other bytes come back as they were.
        raw = raw.decode("unicode_escape").encode("latin-1")
    return text_tokens_max(raw)
