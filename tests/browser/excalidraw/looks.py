"""One small drawing for each look that an import must keep."""

import base64
from io import BytesIO
from typing import Any

from PIL import Image

CELL_PX = 160
BOX = {"type": "rectangle", "x": 0, "y": 0, "width": 240, "height": 120, "roughness": 0, "fillStyle": "solid"}
BLUE = BOX | {"backgroundColor": "#1040e0", "width": 120}
LINE = BOX | {"type": "line", "points": [[0, 60], [240, 60]], "strokeWidth": 12}
TEXT = BOX | {"type": "text", "text": "HHHH", "fontSize": 80, "fontFamily": 2, "height": 92, "width": 231}
IMAGE = BOX | {"type": "image", "fileId": "png", "status": "saved"}
CROP = {"x": 40, "y": 0, "width": 40, "height": 20, "naturalWidth": 80, "naturalHeight": 40}
LABEL = {"text": "H", "x": 91, "y": 14, "width": 58, "containerId": "arrow", "strokeColor": "#e08000"}
ARROW = {"type": "arrow", "id": "arrow", "y": 60, "height": 0, "points": [[0, 0], [240, 0]], "strokeWidth": 1}
LOOKS: dict[str, list[dict[str, Any]]] = {
    "translucent fill": [BLUE, BOX | {"backgroundColor": "#ff000040"}],
    "rgba fill": [BLUE, BOX | {"backgroundColor": "rgba(0, 200, 0, 0.3)"}],
    "hatching": [BLUE, BOX | {"backgroundColor": "#ffc000", "fillStyle": "hachure", "strokeWidth": 1}],
    "cross-hatching": [BOX | {"backgroundColor": "#008000", "fillStyle": "cross-hatch", "strokeWidth": 1}],
    "translucent line": [LINE | {"strokeColor": "#ff000030"}],
    "transparent text": [TEXT | {"strokeColor": "transparent"}],
    "transparent freehand": [LINE | {"type": "freedraw", "strokeColor": "transparent", "simulatePressure": True}],
    "label of an arrow": [
        BLUE | {"width": 240},
        BOX | ARROW | {"boundElements": [{"type": "text", "id": "label"}]},
        TEXT | LABEL | {"id": "label"},
    ],
    "cropped image": [IMAGE | {"crop": CROP}],
    "mirrored image": [IMAGE | {"scale": [-1, -1]}],
    "faint image": [IMAGE | {"opacity": 30}],
    "SVG image": [IMAGE | {"fileId": "svg"}],
}


def drawing_of_looks(background: str) -> dict[str, Any]:
    """The looks below each other, `CELL_PX` apart."""
    picture, png = Image.new("RGB", (80, 40), "red"), BytesIO()
    picture.paste("blue", (40, 0, 80, 20))
    picture.save(png, "PNG")
    svg = b'<svg xmlns="http://www.w3.org/2000/svg" width="40" height="20"><path d="M0 0h30v20z" fill="red"/></svg>'
    files = {
        name: {"id": name, "mimeType": kind, "dataURL": f"data:{kind};base64,{base64.b64encode(content).decode()}"}
        for name, kind, content in (("png", "image/png", png.getvalue()), ("svg", "image/svg+xml", svg))
    }
    elements = [each | {"y": each["y"] + CELL_PX * at} for at, look in enumerate(LOOKS.values()) for each in look]
    return {"type": "excalidraw", "elements": elements, "files": files, "appState": {"viewBackgroundColor": background}}
