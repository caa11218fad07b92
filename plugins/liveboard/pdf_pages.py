"""Renders the pages of a PDF as images. This runs in a child process, so the host never loads PDFium."""

import io
import math
import time
from typing import Any, Final

from host.api import HttpProblem, JobLimits

PDF_LIMITS: Final = JobLimits(processor_s=25, memory_bytes=2 << 30)
_PAGES_MAX: Final = 500
_PAGE_PIXELS: Final = 4_000_000
"""200 pixels per inch on A4. Scanners often state a wrong page size, so every page gets the same number."""
_SIDE_MAX: Final = 16_000
_BATCH_S: Final = 10.0
"""No further page starts after this time, so that proxies and other people do not wait too long."""
_QUALITIES: Final = (80, 40, 5)

_Page = tuple[bytes, int, int]


def render_pages(data: bytes, first: int, bytes_max: int) -> tuple[int, list[_Page]]:
    """The number of pages, and the WebP file, width and height of the next pages from number `first` on."""
    import pypdfium2  # type: ignore[import-untyped]

    deadline = time.monotonic() + _BATCH_S
    pages: list[_Page] = []
    try:
        with pypdfium2.PdfDocument(data) as document:
            document.init_forms()
            if len(document) > _PAGES_MAX:
                raise HttpProblem(413, f"this PDF has {len(document)} pages, and the limit is {_PAGES_MAX}; split it")
            for index in range(first - 1, len(document)):
                pages.append(_render(document[index], bytes_max))
                if time.monotonic() >= deadline:
                    break
            return len(document), pages
    except pypdfium2.PdfiumError as error:
        if error.err_code in (pypdfium2.raw.FPDF_ERR_PASSWORD, pypdfium2.raw.FPDF_ERR_SECURITY):
            raise HttpProblem(422, "this PDF needs a password; save a copy without one") from None
        raise HttpProblem(422, "this PDF is damaged") from None


def _render(page: Any, bytes_max: int) -> _Page:
    width, height = page.get_size()
    if not width * height:
        raise HttpProblem(422, "this PDF has a page without a size")
    image = page.render(scale=min(math.sqrt(_PAGE_PIXELS / width / height), _SIDE_MAX / max(width, height))).to_pil()
    page.close()
    for quality in _QUALITIES:
        image.save(file := io.BytesIO(), "WEBP", quality=quality, method=0)
        if file.tell() <= bytes_max:
            return file.getvalue(), image.width, image.height
    raise HttpProblem(413, "a page of this PDF is too large for this host (image_bytes_max)")
