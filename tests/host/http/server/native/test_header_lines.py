"""Lines of heads that come again are made once, within bounds, and never hold a line break."""

import pytest

from host.http.server.native.header_lines import _NAMES_MAX, _VALUES_MAX, HeaderLines


def test_a_line_is_known_once_it_was_made() -> None:
    lines = HeaderLines()
    headers = [(b"X-One", b"1"), (b"x-two", b"2")]
    assert list(map(lines.get, headers)) == [None, None]
    assert [lines.make(*pair) for pair in headers] == [b"x-one: 1\r\n", b"x-two: 2\r\n"]
    assert list(map(lines.get, [*headers, (b"x-two", b"3")])) == [b"x-one: 1\r\n", b"x-two: 2\r\n", None]


def test_what_differs_every_time_is_not_kept() -> None:
    lines = HeaderLines()
    for number in range(10 * _VALUES_MAX):
        assert lines.make(b"x-request-id", b"%d" % number) == b"x-request-id: %d\r\n" % number
    assert len(lines) == _VALUES_MAX
    for number in range(10 * _NAMES_MAX):
        lines.make(b"x-%d" % number, b"1")
    assert len(lines) == _VALUES_MAX + _NAMES_MAX - 1
    lines.make(b"x-1", b"long" * 1000)
    assert lines.get((b"x-1", b"long" * 1000)) is None


@pytest.mark.parametrize("mark", [b"\r\n", b"\r", b"\n", b"\0"])
def test_a_line_break_is_refused_and_never_becomes_known(mark: bytes) -> None:
    lines = HeaderLines()
    for forged in ((b"x-name", b"value%bset-cookie: a=b" % mark), (b"x: y%bset-cookie" % mark, b"a=b")):
        with pytest.raises(ValueError, match="forge"):
            lines.make(*forged)
        assert lines.get(forged) is None
