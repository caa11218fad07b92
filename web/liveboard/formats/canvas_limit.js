// How many pixels a canvas may have in this browser.

/** Safari on an iPad or iPhone paints nothing on a canvas with a larger area than this side's square. */
const SAFE_SIDE = 4096;
/** The sides of a picture are rounded up to whole pixels, so it needs some room. */
const SAFE_PIXELS = 0.99 * SAFE_SIDE ** 2;
/** What the other browsers can draw and show. */
const PIXELS_MAX = 2 ** 26;

/** The limit for a picture that would have `wanted` pixels. Only a large picture costs a trial. @param {number} wanted */
export function pixelsMax(wanted) {
  const isLimited = wanted > SAFE_PIXELS && !canPaint(SAFE_SIDE + 1);
  return isLimited ? SAFE_PIXELS : PIXELS_MAX;
}

/** @param {number} side */
function canPaint(side) {
  const canvas = new OffscreenCanvas(side, side);
  try {
    const context = canvas.getContext("2d");
    context?.fillRect(0, 0, 1, 1);
    return context?.getImageData(0, 0, 1, 1).data[3] === 255;
  } catch {
    return false;
  } finally {
    canvas.width = 0;
  }
}
