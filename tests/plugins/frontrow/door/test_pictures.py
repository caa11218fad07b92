"""The code that the host finds in a phone's picture."""

import io

import pytest
import segno
from PIL import Image, ImageOps

from plugins.frontrow.door import pictures
from plugins.frontrow.door.pictures import InvalidPicture, code_in


def photo(code: str | None, turned: float = 0, kind: str = "jpeg") -> bytes:
    """A ticket on a table, or the table alone."""
    picture = Image.new("RGB", (640, 480), "grey")
    if code is not None:
        drawn = io.BytesIO()
        segno.make(code).save(drawn, kind="png", scale=6)
        with Image.open(drawn) as ticket:
            picture.paste(ticket.convert("RGB").rotate(turned, expand=True, fillcolor="white"), (100, 50))
    file = io.BytesIO()
    picture.save(file, kind)
    return file.getvalue()


@pytest.mark.parametrize("turned", [0, 90, 20])
def test_code_is_read_however_the_phone_is_held(turned: float) -> None:
    assert code_in(photo("FR1ABCDEF", turned)) == "FR1ABCDEF"


def test_light_code_on_a_dark_ground_is_read() -> None:
    file = io.BytesIO()
    ImageOps.invert(Image.open(io.BytesIO(photo("FR1ABCDEF", 20)))).save(file, "jpeg")
    assert code_in(file.getvalue()) == "FR1ABCDEF"


def test_picture_without_a_code_has_none() -> None:
    assert code_in(photo(None)) == ""


@pytest.mark.parametrize("body", [b"", b"no picture", photo("x")[:900], photo("x", kind="png")], ids=range(4))
def test_what_is_no_jpeg_is_refused(body: bytes) -> None:
    with pytest.raises(InvalidPicture, match="no JPEG"):
        code_in(body)


def test_picture_that_would_fill_the_memory_is_refused_unread(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(pictures, "PIXELS_MAX", 1000)
    with pytest.raises(InvalidPicture, match="1,000 pixels"):
        code_in(photo("x"))
