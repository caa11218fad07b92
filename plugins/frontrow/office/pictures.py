"""Shrinks uploaded pictures for the public pages."""

from io import BytesIO
from typing import Final

from PIL import Image, ImageOps, UnidentifiedImageError

from host.api import HostError

FORMATS: Final = ("JPEG", "PNG", "WEBP")
PIXELS_MAX: Final = 64_000_000
"""A larger picture would take more than 200 MB of memory to read."""
SIDE_PX: Final = 1200
QUALITY: Final = 80


class InvalidPicture(HostError):
    """This is no picture that can be shown."""


def to_webp(content: bytes) -> bytes:
    """Convert a picture to WebP: upright, at most `SIDE_PX` per side, without camera metadata.

    Takes up to a second: call it in a thread.

    Raises:
        InvalidPicture: it is no JPEG, PNG or WebP, damaged, or larger than `PIXELS_MAX`.
    """
    try:
        with Image.open(BytesIO(content), formats=FORMATS) as picture:
            if picture.width * picture.height > PIXELS_MAX:
                raise InvalidPicture("the picture has too many pixels")
            picture.thumbnail((SIDE_PX, SIDE_PX))
            upright = ImageOps.exif_transpose(picture)
            file = BytesIO()
            has_alpha = upright.mode in ("RGBA", "LA", "PA") or "transparency" in upright.info
            upright.convert("RGBA" if has_alpha else "RGB").save(file, "WEBP", quality=QUALITY, exif=b"", xmp=b"")
            return file.getvalue()
    except (UnidentifiedImageError, OSError, ValueError, SyntaxError, Image.DecompressionBombError) as error:
        raise InvalidPicture("a picture is a JPEG, PNG or WebP file") from error
