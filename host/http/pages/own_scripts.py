"""Serves the site's own scripts and style sheets without comments, and the scripts without most of their indentation.

These comments make up more than a quarter of the compressed bytes. Line numbers stay, for stack traces. The
pattern would also match inside a string, so it applies only to scripts that our tests compare with a real parser.
"""

import os
import re
from pathlib import Path
from typing import Final

_WEB: Final = os.path.realpath(Path(__file__).parents[3] / "web") + os.sep
_JSDOC: Final = re.compile(rb"/\*\*\s.*?\*/", re.DOTALL)
# After other line ends, the spaces may belong to a string of several lines.
_INDENTATION: Final = rb"(?<=[;,{}(\[/]\n) +"
_COMMENTS: Final = re.compile(rb"^ *// [^\n]*|" + _JSDOC.pattern + rb"|" + _INDENTATION, re.DOTALL | re.MULTILINE)
_STYLE_COMMENTS: Final = re.compile(rb"/\*\s.*?\*/", re.DOTALL)


def as_served(real_path: str, content: bytes) -> bytes:
    """The content of a file as browsers get it. Files of other plugins stay as they are."""
    if not (real_path.startswith(_WEB) and real_path.endswith((".js", ".css"))):
        return content
    if real_path.endswith(".css"):
        comments = _STYLE_COMMENTS
    elif real_path.endswith("service-worker.js"):
        # Browsers replace a service worker if one byte differs. In Chromium, a page that opens meanwhile can hang.
        comments = _JSDOC
    else:
        comments = _COMMENTS
    return comments.sub(lambda comment: b"\n" * comment[0].count(b"\n"), content)
