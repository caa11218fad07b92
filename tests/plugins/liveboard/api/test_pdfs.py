"""A PDF becomes images of a board, through the same guards as an uploaded image."""

import io

import pytest
from fpdf import FPDF
from PIL import Image
from pypdf import PdfWriter
from pypdf.annotations import FreeText, Link, Text
from pypdf.generic import FloatObject, NameObject, RectangleObject

from host.api import HttpProblem, JobLimits
from plugins.liveboard.pdf_pages import render_batch
from tests.plugins.liveboard.api.kit import make
from tests.plugins.liveboard.open_rooms import host, open_host

__all__ = ["host"]


def worksheet(pages=2, size="A4"):
    """Each page has its number, and a black square in its upper left corner."""
    pdf = FPDF(format=size)
    pdf.set_font("Helvetica", size=24)
    for number in range(1, pages + 1):
        pdf.add_page()
        pdf.rect(0, 0, 20, 20, style="F")
        pdf.text(30, 30, f"Exercise {number}")
    return bytes(pdf.output())


def _changed(change):
    writer = PdfWriter(clone_from=io.BytesIO(worksheet()))
    change(writer)
    writer.write(file := io.BytesIO())
    return file.getvalue()


async def _post(host, board, data, link="edit", **query):
    headers = {"x-liveboard-key": board[f"{link}_key"], "content-type": "application/pdf"}
    url = f"/api/liveboard/pdf/{board['room']}"
    return await host.http.post(url, content=data, headers=headers, params=query, timeout=60)


async def test_pages_become_images_that_viewers_see(host):
    board = await make(host)
    # The attachment makes the file larger than an image may be.
    data = _changed(lambda pdf: (pdf.pages[1].rotate(90), pdf.add_attachment("padding", bytes(3 << 20))))
    assert (await _post(host, board, data, "view")).status_code == 403
    answer = (await _post(host, board, data)).json()
    seen = []
    for page in answer["pages"]:
        file = await host.http.get(page["url"], headers={"x-liveboard-key": board["view_key"]})
        image = Image.open(io.BytesIO(file.content)).convert("L")
        assert image.size == (page["width"], page["height"])
        seen.append((image.width > image.height, *(image.getpixel((x, 50)) < 50 for x in (50, image.width - 50))))
    assert (answer["total"], seen) == (2, [(False, True, False), (True, False, True)])
    assert [(page["width_pt"], page["height_pt"]) for page in answer["pages"]] == [(595.28, 841.89), (841.89, 595.28)]
    assert (await _post(host, board, data, first=2)).json()["pages"] == answer["pages"][1:]
    assert (await _post(host, board, data, first=0)).status_code == 422
    assert (await _post(host, board, data, first=3)).status_code == 422
    assert [page["not_kept"] for page in answer["pages"]] == [{"attached files": 1}, {}]


def annotated_worksheet():
    """The first page has a comment and a link. The second page has only a text that its picture shows."""

    def annotate(pdf):
        pdf.add_annotation(0, Text(rect=(50, 50, 70, 70), text="Please redo question 3"))
        pdf.add_annotation(0, Link(rect=(90, 50, 120, 70), url="https://example.org"))
        pdf.add_annotation(1, FreeText(rect=(50, 50, 200, 70), text="Well done"))

    return _changed(annotate)


@pytest.mark.parametrize(
    ("settings", "status", "cause"),
    [
        ({"pdf_bytes_max": 0}, 403, "pdf_bytes_max"),
        ({"pdf_bytes_max": 500}, 413, "500"),
        ({"image_bytes_max": 500}, 413, "image_bytes_max"),
        ({"images_bytes_max": 500}, 413, "images_bytes_max"),
    ],
)
async def test_limits_of_the_host_apply(postgres_url, redis_url, tmp_path, settings, status, cause):
    async with open_host(postgres_url, redis_url, tmp_path, **settings) as host:
        answer = await _post(host, await make(host), worksheet())
    assert answer.status_code == status
    assert cause in answer.json()["detail"]


async def test_pages_that_took_the_last_space_are_handed_over(postgres_url, redis_url, tmp_path):
    file = render_batch(worksheet(1), 1, 2**20).pages[0].file
    async with open_host(postgres_url, redis_url, tmp_path, images_bytes_max=len(file) * 3 // 2) as host:
        board = await make(host)
        assert len((await _post(host, board, worksheet())).json()["pages"]) == 1
        assert (await _post(host, board, worksheet(), first=2)).status_code == 413


async def test_file_that_needs_too_much_time_is_refused(postgres_url, redis_url, tmp_path, monkeypatch):
    monkeypatch.setattr("plugins.liveboard.api.pdf_routes.PDF_LIMITS", JobLimits(processor_s=0.01))
    async with open_host(postgres_url, redis_url, tmp_path) as host:
        answer = await _post(host, await make(host), worksheet(100))
    assert answer.status_code == 422
    assert "too complex" in answer.json()["detail"]


@pytest.mark.parametrize(
    ("file", "cause"),
    [
        (bytes, "damaged"),
        (lambda: worksheet()[:300], "damaged"),
        (lambda: _changed(lambda pdf: pdf.encrypt("secret")), "needs a password"),
        (lambda: worksheet(501), "has 501 pages"),
    ],
)
def test_refusal_names_its_cause(file, cause):
    with pytest.raises(HttpProblem, match=cause):
        render_batch(file(), 1, 2**20)


def test_file_with_only_an_owner_password_opens():
    assert len(render_batch(_changed(lambda pdf: pdf.encrypt("", "secret")), 2, 2**20).pages) == 1


@pytest.mark.parametrize("size", [(2, 2), (5000, 5000), (10, 5000)])
def test_page_of_any_size_fits_an_image(size):
    [page] = render_batch(worksheet(1, size), 1, 2**20).pages
    assert 2000 <= page.height <= 16_383
    assert page.width * page.height < 4_100_000


def test_batch_ends_with_its_time(monkeypatch):
    monkeypatch.setattr("plugins.liveboard.pdf_pages._BATCH_S", 0)
    batch = render_batch(worksheet(3), 1, 2**20)
    assert (batch.total, len(batch.pages)) == (3, 1)


@pytest.mark.parametrize(
    ("entries", "size"),
    [
        ({"/CropBox": RectangleObject([100, 100, 400, 300])}, (300, 200)),
        ({"/CropBox": RectangleObject([0, 0, 300, 200]), "/UserUnit": FloatObject(2.5)}, (750, 500)),
        ({"/UserUnit": FloatObject(-1)}, (595.28, 841.89)),
        ({"/UserUnit": NameObject("/Large")}, (595.28, 841.89)),
    ],
)
def test_page_has_the_size_that_a_reader_shows(entries, size):
    data = _changed(lambda pdf: pdf.pages[1].update({NameObject(name): value for name, value in entries.items()}))
    [page] = render_batch(data, 2, 2**20).pages
    assert (page.width_pt, page.height_pt) == size
