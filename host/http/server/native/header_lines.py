"""A cache of response header lines, each encoded and checked once."""

from collections import Counter

# Of one name: one with more values is taken for one that always differs, as a request's id does.
_VALUES_MAX = 32
_NAMES_MAX = 256
# Longer ones are rare, and what is kept has a bound.
_LINE_BYTES_MAX = 512
# As numbers: bytes search for one much faster than for bytes.
_CR, _LF, _NUL = b"\r\n\0"


def header_line(name: bytes, value: bytes) -> bytes:
    """One line of a head. Raises ValueError if it would be more than one."""
    text = name.lower() + b": " + value
    if _CR in text or _LF in text or _NUL in text:
        raise ValueError("a header holds a line break or NUL, which would forge another header")
    return text + b"\r\n"


class HeaderLines:
    """The lines that are known."""

    __slots__ = ("_lines", "_values", "get")

    def __init__(self) -> None:
        self._lines: dict[tuple[bytes, ...], bytes] = {}
        self.get = self._lines.get
        """The line of a name and value, None when it is not known."""
        self._values: Counter[bytes] = Counter()

    def __len__(self) -> int:
        return len(self._lines)

    def make(self, name: bytes, value: bytes) -> bytes:
        """The line, which is known from now on if it may well come again. Raises ValueError."""
        line = header_line(name, value)
        values = self._values
        if values[name] < _VALUES_MAX and len(line) <= _LINE_BYTES_MAX and (name in values or len(values) < _NAMES_MAX):
            values[name] += 1
            self._lines[name, value] = line
        return line
