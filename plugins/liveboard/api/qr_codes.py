"""Makes the QR code of a board's link.

The link holds a key. It comes in the body of a POST, because logs and caches keep the address of a request.
"""

from collections.abc import Awaitable, Callable
from typing import Final

import segno
from pydantic import BaseModel, Field

from host.api import Operation, Request, Response, json_response
from plugins.liveboard.api.models import RequestBody

LINK_CHARS_MAX: Final = 500
"""The longest host name, board name and key together take about 420 characters."""
# The search for the best mask would block the event loop eight times as long, and a link has no large patterns.
_MASK: Final = 2


class QrCodeRequest(RequestBody):
    """The link to encode."""

    link: str = Field(
        max_length=LINK_CHARS_MAX, pattern=r"^https?://[!-~]+$", description="A whole address, percent-encoded."
    )


class QrCodeAnswer(BaseModel):
    """A QR code without its quiet zone."""

    rows: list[str] = Field(description="The rows from the top. 1 is a dark module, and 0 is a light one.")


QR_CODE: Final = Operation(
    "POST",
    "/api/liveboard/rooms/{room}/qr-code",
    "Make the QR code of a link to this room. The server keeps neither of them.",
    request=QrCodeRequest,
    responses={200: QrCodeAnswer, 403: "Key or password do not allow it.", 404: "No such room."},
)


def qr_code_maker(admit: Callable[[Request], Awaitable[object]]) -> Callable[[Request], Awaitable[Response]]:
    """The handler. `admit` raises `HttpProblem` unless the request may view its room."""

    @QR_CODE
    async def make_qr_code(request: Request) -> Response:
        await admit(request)
        wish: QrCodeRequest = await request.json(QrCodeRequest)
        code = segno.make_qr(wish.link, error="m", mask=_MASK)
        rows = ["".join(map(str, modules)) for modules in code.matrix]
        return json_response({"rows": rows}, headers={"cache-control": "no-store"})

    return make_qr_code
