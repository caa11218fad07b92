// Shrinks images without losing thin lines. WebKit reads only the pixels next to each target pixel, however much an
// image shrinks, so "=" loses a bar. Halving reads every pixel. Browsers that shrink well by themselves keep doing so.

/** Up to this factor, every pixel still counts in a single step. */
const STEP_MAX = Math.SQRT2;
/** A zoom needs a new copy of an image only so often per doubling. */
const LEVELS_PER_DOUBLING = 4;
/** The view and the minimap each need one. */
const COPIES_MAX = 2;

/** @type {WeakMap<ImageBitmap, ImageBitmap[]>} */
const copies = new WeakMap();
/** @type {boolean | undefined} */
let isRough;

/** @param {CanvasImageSource} source @param {number} width @param {number} height @param {ImageSmoothingQuality} quality */
function drawn(source, width, height, quality) {
  const canvas = new OffscreenCanvas(width, height);
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  context.imageSmoothingQuality = quality;
  context.drawImage(source, 0, 0, width, height);
  return context;
}

/** Whether a line at the edge vanishes when 16 pixels become one. */
export function shrinksRoughly() {
  if (isRough !== undefined) return isRough;
  const line = new OffscreenCanvas(16, 16);
  line.getContext("2d")?.fillRect(0, 0, 16, 2);
  isRough = drawn(line.transferToImageBitmap(), 1, 1, "high").getImageData(0, 0, 1, 1).data[3] === 0;
  return isRough;
}

/** A new bitmap: a small step to a size that halves evenly, then the halvings. @param {ImageBitmap} bitmap @param {number} width @param {number} height in whole pixels */
export function shrunk(bitmap, width, height) {
  const across = Math.max(0, Math.round(Math.log2(bitmap.width / width)));
  const down = Math.max(0, Math.round(Math.log2(bitmap.height / height)));
  let result = bitmap;
  for (let left = Math.max(across, down); left >= 0; left -= 1) {
    // "low" takes the plain mean. "high" would sharpen in each step.
    const { canvas } = drawn(result, width << Math.min(left, across), height << Math.min(left, down), "low");
    if (result !== bitmap) result.close();
    result = canvas.transferToImageBitmap();
  }
  return result;
}

/** The bitmap, or a smaller copy that this browser draws well at a size. @param {ImageBitmap} bitmap @param {number} width @param {number} height in pixels */
export function suitedTo(bitmap, width, height) {
  if ((bitmap.width <= STEP_MAX * width && bitmap.height <= STEP_MAX * height) || !shrinksRoughly()) return bitmap;
  const wide = Math.min(levelOf(width), bitmap.width);
  const high = Math.min(levelOf(height), bitmap.height);
  const known = copies.get(bitmap) ?? [];
  copies.set(bitmap, known);
  const found = known.find((copy) => copy.width === wide && copy.height === high);
  if (found) return found;
  if (known.length === COPIES_MAX) known.shift()?.close();
  const copy = shrunk(bitmap, wide, high);
  known.push(copy);
  return copy;
}

/** The largest level from which one step leads to a side. @param {number} side */
const levelOf = (side) =>
  Math.ceil(2 ** (Math.floor(LEVELS_PER_DOUBLING * Math.log2(STEP_MAX * side)) / LEVELS_PER_DOUBLING));
