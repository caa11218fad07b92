"""An image of an imported SVG looks as it does in Chromium's rendering of the file."""

import json

import pytest

from tests.browser.conftest import Open
from tests.browser.liveboard import enter
from tests.browser.liveboard_files import drop, exported

pytestmark = pytest.mark.browser

BOX = 'x="10" y="10" width="80" height="80"'
CASES = [
    BOX,
    f'{BOX} preserveAspectRatio="none"',
    f'{BOX} preserveAspectRatio="xMinYMax meet"',
    f'{BOX} preserveAspectRatio="xMaxYMid slice"',
    'x="10" y="10" width="80" height="20" preserveAspectRatio="xMaxYMin"',
    'x="10" y="10" width="80" height="20" preserveAspectRatio="xMinYMin slice"',
    'x="10" y="10" width="40"',
    'x="10" y="10"',
    'x="10" y="-50" width="80" height="40" transform="scale(1 -1)"',
]
FOUR_COLOURS = """() => {
  const canvas = Object.assign(document.createElement("canvas"), { width: 80, height: 40 });
  const context = canvas.getContext("2d");
  for (const [at, colour] of ["red", "lime", "blue", "black"].entries()) {
    context.fillStyle = colour;
    context.fillRect(40 * (at % 2), 20 * Math.floor(at / 2), 40, 20);
  }
  return canvas.toDataURL();
}"""
DIFFERING_PIXELS = """async ({ svg, board, count }) => {
  const load = async (src) => {
    const image = Object.assign(new Image(), { src });
    await image.decode();
    return image;
  };
  const [wanted, found] = [0, 1].map(() => new OffscreenCanvas(100 * count, 100).getContext("2d"));
  wanted.drawImage(await load(`data:image/svg+xml,${encodeURIComponent(svg)}`), 0, 0);
  const [frame, ...images] = board.marks;
  const scale = (100 * count) / (frame.x1 - frame.x0);
  found.scale(scale, scale);
  for (const { sha256, x, y, width, height } of images) {
    const { type, base64 } = board.images[sha256];
    found.drawImage(await load(`data:${type};base64,${base64}`), x - frame.x0, y - frame.y0, width, height);
  }
  return Array.from({ length: count }, (_, at) => {
    const [first, second] = [wanted, found].map((each) => each.getImageData(100 * at + 5, 5, 90, 90).data);
    return first.filter((value, index) => Math.abs(value - second[index]) > 128).length;
  });
}"""


def test_images_keep_their_proportions_and_their_mirroring(open_page: Open) -> None:
    page = enter(open_page, "svg-images")
    judge = page.context.new_page()
    url = judge.evaluate(FOUR_COLOURS)
    width = 100 * len(CASES)
    frame = f'<rect width="{width}" height="100" fill="none" stroke="black"/>'
    images = [f'<g transform="translate({100 * at})"><image {case} href="{url}"/></g>' for at, case in enumerate(CASES)]
    svg = f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="100">{frame}{"".join(images)}</svg>'

    assert "Not kept" not in drop(page, "images.svg", svg)

    board = json.loads(exported(page, "save-json"))
    differing = judge.evaluate(DIFFERING_PIXELS, {"svg": svg, "board": board, "count": len(CASES)})
    assert dict(zip(CASES, differing, strict=True)) == dict.fromkeys(CASES, 0)
