"""WebSocket frames as a client sends them."""

from hypothesis import strategies as st
from websockets.extensions.permessage_deflate import PerMessageDeflate
from websockets.frames import Frame, Opcode

from host.asgi.frames import BINARY, TEXT


def client_frame(opcode: int, payload: bytes, *, fin: bool = True, first: int = 0) -> bytes:
    """A masked frame as `websockets` sends it; `first` adds bits."""
    frame = bytearray(Frame(Opcode(opcode), payload, fin).serialize(mask=True))
    frame[0] |= first
    return bytes(frame)


sizes = st.sampled_from([0, 1, 125, 126, 127, 4096, 4097, 65535, 65536, 70000])
payloads = st.one_of(
    st.tuples(st.just(BINARY), st.one_of(st.binary(max_size=300), sizes.map(bytes))),
    st.tuples(st.just(TEXT), st.text(max_size=300)),
)


def deflate() -> PerMessageDeflate:
    return PerMessageDeflate(False, False, 12, 12, {"memLevel": 5})
