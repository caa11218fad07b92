"""Stores the pages of an uploaded PDF as images of a board."""

from typing import Final

from pydantic import BaseModel, Field

from host.api import ChildProcess, HttpProblem, Operation, OverLimit, RateLimit, Request, Response, Turns, json_response
from plugins.liveboard.api.room_routes import RoomRoutes
from plugins.liveboard.pdf_pages import PDF_LIMITS, render_batch

_SHARE_MS: Final = RateLimit(per_s=200, burst=600_000)
"""The teachers of a school share one address, and start their lessons at the same time."""


class _Query(BaseModel):
    first: int = Field(1, ge=1, description="The number of the first page to render.")


class PdfRoutes:
    """The handler. `renderer` must run as long as it serves."""

    def __init__(self, routes: RoomRoutes) -> None:
        self.renderer = ChildProcess(PDF_LIMITS)
        self._routes = routes
        self._turns = Turns("PDFs", routes.rooms.visitors.is_admin, share_ms=_SHARE_MS)

    @Operation(
        "POST",
        "/api/liveboard/pdf/{room}",
        "Store the pages of a PDF as images. Send the file as the body. A long one needs several calls.",
        raw_body=True,
        parameters=({"name": "first", "in": "query", "schema": _Query.model_json_schema()["properties"]["first"]},),
        responses={
            201: "The total number of pages, and the next ones as images with their sizes in points.",
            403: "This needs the room's edit key or its password, or the host opens no PDFs.",
            404: "There is no such room.",
            413: "The file is too large, or the storage is full.",
            422: "The file is damaged, needs a password, is too complex, or has no page with the number `first`.",
            423: "The owner has frozen the room.",
        },
    )
    async def _put_pdf(self, request: Request) -> Response:
        routes, settings = self._routes, self._routes.rooms.settings
        row, first = await routes.admit_editor(request), request.query_as(_Query).first
        if not settings.pdf_bytes_max:
            raise HttpProblem(403, "this host opens no PDFs (pdf_bytes_max); add the pages as pictures")
        async with routes.rooms.visitors.line(request.scope, "pdf"):
            data = await request.body(settings.pdf_bytes_max)
            try:
                async with self._turns.take(request.scope):
                    batch = await self.renderer.call(render_batch, data, first, settings.image_bytes_max)
            except OverLimit as limit:
                raise HttpProblem(422, f"this PDF is too complex: it needs more than {limit}") from None
            images = []
            try:
                for page in batch.pages:
                    image = await routes.keep_image(request, row, "image/webp", page.file)
                    paper = {"width_pt": page.width_pt, "height_pt": page.height_pt}
                    images.append(
                        image | {"width": page.width, "height": page.height, "not_kept": page.not_kept} | paper
                    )
            except HttpProblem:
                # Stored pages take up space, so the client gets them. Its next call gets the refusal.
                if not images:
                    raise
        return json_response({"total": batch.total, "pages": images}, status=201)
