"""Renders the pages of a PDF as images. This runs in a child process, so the host never loads PDFium."""

import io
import math
import time
from collections import Counter
from dataclasses import dataclass, field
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
_USER_UNIT_MAX: Final = 75_000
"""Acrobat's limit."""
_EMPTY_TEXT_BYTES: Final = 2
"""PDFium counts the NUL at the end of a text in UTF-16."""

_Page = tuple[bytes, int, int]


@dataclass(frozen=True, slots=True)
class PageImage:
    """A WebP file with its size in pixels, and the page's size in points as a reader shows it: cropped and rotated."""

    file: bytes
    width: int
    height: int
    width_pt: float
    height_pt: float
    not_kept: dict[str, int] = field(default_factory=dict)
    """What the picture lacks, with counts. The first page also counts the files that are attached to the PDF."""


@dataclass(frozen=True, slots=True)
class Batch:
    """The next pages of a PDF that has `total` pages."""

    total: int
    pages: list[PageImage]


def _user_units(data: bytes, total: int) -> list[float]:
    """The points per unit of each page. Posters and plans use this entry, which PDFium does not read."""
    import pypdf

    try:
        units = [float(page.user_unit) for page in pypdf.PdfReader(io.BytesIO(data)).pages]
    except Exception:
        # pypdf fails in many ways on files that PDFium repairs. Their pages get the size at which PDFium shows them.
        units = []
    if len(units) != total:
        return [1.0] * total
    return [unit if 0 < unit <= _USER_UNIT_MAX else 1.0 for unit in units]


def render_batch(data: bytes, first: int, bytes_max: int) -> Batch:
    """The next pages from number `first` on, with their sizes on paper."""
    import pypdfium2  # type: ignore[import-untyped]

    deadline = time.monotonic() + _BATCH_S
    pages: list[PageImage] = []
    try:
        with pypdfium2.PdfDocument(data) as document:
            document.init_forms()
            total = len(document)
            if total > _PAGES_MAX:
                raise HttpProblem(413, f"this PDF has {total} pages, and the limit is {_PAGES_MAX}; split it")
            if first > total:
                raise HttpProblem(422, f"first is {first}, but the last page of this PDF is number {total}")
            units = _user_units(data, total)
            for index in range(first - 1, total):
                pages.append(_page_image(document, index, units[index], bytes_max))
                if time.monotonic() >= deadline:
                    break
            return Batch(total, pages)
    except pypdfium2.PdfiumError as error:
        if error.err_code in (pypdfium2.raw.FPDF_ERR_PASSWORD, pypdfium2.raw.FPDF_ERR_SECURITY):
            raise HttpProblem(422, "this PDF needs a password; save a copy without one") from None
        raise HttpProblem(422, "this PDF is damaged") from None


def _page_image(document: Any, index: int, points_per_unit: float, bytes_max: int) -> PageImage:
    page = document[index]
    not_kept = _unshown_annotations(page)
    if index == 0 and document.count_attachments():
        not_kept["attached files"] += document.count_attachments()
    width_pt, height_pt = (round(side * points_per_unit, 3) for side in document.get_page_size(index))
    file, width, height = _render(page, bytes_max)
    return PageImage(file, width, height, width_pt, height_pt, dict(not_kept))


def _unshown_annotations(page: Any) -> Counter[str]:
    """Count the annotations that hold more than the page's picture shows, by kind."""
    from pypdfium2 import raw

    shown_whole = (raw.FPDF_ANNOT_FREETEXT, raw.FPDF_ANNOT_WIDGET, raw.FPDF_ANNOT_POPUP)
    names = {raw.FPDF_ANNOT_LINK: "links", raw.FPDF_ANNOT_FILEATTACHMENT: "attached files"}
    media = (raw.FPDF_ANNOT_SOUND, raw.FPDF_ANNOT_MOVIE, raw.FPDF_ANNOT_SCREEN, raw.FPDF_ANNOT_RICHMEDIA)
    names |= dict.fromkeys((*media, raw.FPDF_ANNOT_THREED), "sounds, videos and 3D models")
    counts: Counter[str] = Counter()
    for index in range(raw.FPDFPage_GetAnnotCount(page)):
        annotation = raw.FPDFPage_GetAnnot(page, index)
        kind = raw.FPDFAnnot_GetSubtype(annotation)
        text_bytes = max(raw.FPDFAnnot_GetStringValue(annotation, key, None, 0) for key in (b"Contents", b"RC"))
        raw.FPDFPage_CloseAnnot(annotation)
        if kind in names:
            counts[names[kind]] += 1
        elif kind not in shown_whole and text_bytes > _EMPTY_TEXT_BYTES:
            counts["texts of comments"] += 1
    return counts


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
