"""Texts whose tokens `real_tokenizers.py` has counted."""

import base64
import string
from pathlib import Path
from random import Random
from uuid import UUID

RECORDED = Path(__file__).with_name("token_counts.json")
CHARS = 4000


def generated(seed):
    """Texts that have many tokens for their length, by kind."""
    lot = Random(seed)

    def drawn(letters, count=CHARS):
        return "".join(lot.choices(letters, k=count))

    def words(letters, between=" ", longest=9):
        return between.join(drawn(letters, lot.randint(1, longest)) for _ in range(CHARS // 5))

    def between(first, last):
        return [chr(code) for code in range(first, last)]

    syllables = [first + second for first in "bdfghklmnprstvwz" for second in "aeiou"]
    return {
        "base64": base64.b64encode(lot.randbytes(CHARS)).decode(),
        "base32": base64.b32encode(lot.randbytes(CHARS)).decode(),
        "base85": base64.b85encode(lot.randbytes(CHARS)).decode(),
        "hex": lot.randbytes(CHARS).hex(),
        "UUIDs": "\n".join(str(UUID(bytes=lot.randbytes(16))) for _ in range(100)),
        "numbers": words(string.digits, ", "),
        "single digits": words(string.digits, longest=1),
        "single letters": words(string.ascii_letters, longest=1),
        "letters and commas": words(string.ascii_lowercase, ",", longest=1),
        "letters in lines": words(string.ascii_lowercase, "\n", longest=2),
        "small letters": drawn(string.ascii_lowercase),
        "capitals": drawn(string.ascii_uppercase),
        "mixed letters": drawn(string.ascii_letters),
        "random words": words(string.ascii_lowercase),
        "syllables": words(syllables, longest=4),
        "DNA": drawn("ACGT"),
        "dna": drawn("acgt"),
        "punctuation": drawn(string.punctuation),
        "spaced punctuation": words(string.punctuation, longest=1),
        "printable": drawn(string.printable),
        "control codes": drawn(between(0, 32)),
        "emoji": drawn(between(0x1F300, 0x1FAD0)),
        "spaced emoji": words(between(0x1F300, 0x1FAD0), longest=2),
        "rare Chinese": drawn(between(0x3400, 0x9FA0)),
    }


def written():
    """Ordinary text and code, by kind."""
    return {
        "prose": (
            "The ferry left at seven, and most of the passengers went below to get out of the wind. Maria stayed on "
            "deck. She had read the letter twice on the train, but she still could not decide whether her brother was "
            "asking for help or only telling her what had happened. The harbour lights grew smaller behind them.\n"
        )
        * 20,
        "code": (
            "def total_of(orders, discount=None):\n"
            '    """Add the prices of all orders that were paid."""\n'
            "    total = sum(order.price * order.count for order in orders if order.is_paid)\n"
            "    if discount is not None:\n"
            "        total -= discount.amount_for(total)\n"
            "    return max(total, 0)\n\n"
        )
        * 20,
        "Chinese": "渡轮七点出发。大多数乘客都到舱里避风去了。她在火车上把那封信读了两遍。" * 40,
    }
