"""Reads the QR code in a photo when the phone could not."""

from io import BytesIO
from typing import Final

import zxingcpp
from PIL import Image, UnidentifiedImageError

PICTURE_BYTES_MAX: Final = 256 * 1024
"""Phones send at most 640 pixels a side, in grey some 30 kB."""
PIXELS_MAX: Final = 2_000_000


class InvalidPicture(Exception):
    """This is no JPEG picture, or a larger one than phones send."""


def code_in(picture: bytes) -> str:
    """The text of the QR code in a JPEG picture, "" when there is none. Takes milliseconds: call it in a thread.

    Raises:
        InvalidPicture: see there.
    """
    try:
        with Image.open(BytesIO(picture), formats=("JPEG",)) as image:
            if image.width * image.height > PIXELS_MAX:
                raise InvalidPicture(f"the picture has more than {PIXELS_MAX:,} pixels")
            grey = image.convert("L")
    except (UnidentifiedImageError, OSError, ValueError, SyntaxError, Image.DecompressionBombError) as error:
        raise InvalidPicture("the body is no JPEG picture") from error
    found = zxingcpp.read_barcode(grey, formats=zxingcpp.BarcodeFormats(zxingcpp.BarcodeFormat.QRCode))
    return found.text if found else ""
