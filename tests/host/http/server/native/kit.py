"""Generated HTTP/1.1 requests, cut at random places."""

import itertools

from hypothesis import strategies as st

from tests.host.http.server.torture_cases import CASES

CORPUS = [case.sent for case in CASES if len(case.sent) < 2000]


@st.composite
def requests(draw: st.DrawFn) -> bytes:
    """A correct request."""
    method = draw(st.sampled_from([b"GET", b"POST", b"PUT", b"OPTIONS", b"PROPFIND"]))
    target = b"/" + draw(st.text("abc/%20?&=", max_size=20)).encode()
    name = st.text("abcdefXYZ-_", min_size=1, max_size=10).map(lambda text: b"X" + text.encode())
    value = st.binary(max_size=20).map(lambda data: bytes(byte for byte in data if byte == 9 or 32 <= byte != 127))
    lines = [key + b": " + text for key, text in draw(st.lists(st.tuples(name, value), max_size=5))]
    body = draw(st.binary(max_size=100))
    framing = draw(st.sampled_from(["none", "length", "chunked"]))
    if framing == "length":
        lines.append(b"Content-Length: %d" % len(body))
    elif framing == "chunked":
        lines.append(b"Transfer-Encoding: chunked")
        cut = draw(st.integers(0, len(body)))
        chunks = [part for part in (body[:cut], body[cut:]) if part]
        body = b"".join(b"%x\r\n%b\r\n" % (len(part), part) for part in chunks) + b"0\r\n\r\n"
    else:
        body = b""
    return b"%b %b HTTP/1.1\r\nHost: localhost\r\n%b\r\n%b" % (
        method,
        target,
        b"".join(line + b"\r\n" for line in lines),
        body,
    )


def cut(data: bytes, places: list[int]) -> list[bytes]:
    edges = sorted({0, len(data), *(place % (len(data) + 1) for place in places)})
    return [data[start:end] for start, end in itertools.pairwise(edges)]
