// Compares the marks of an imported SVG with the browser's own picture of the file.

import { UNITS_PER_PIXEL } from "../../core/operations.js";
import { boxOf, grown } from "../../geometry/boxes.js";
import { hexOf } from "../../render/colours.js";
import { Painter } from "../../render/painter.js";
import { WHITE } from "../excalidraw/colours.js";
import { shownAll } from "../placement.js";
import { differenceOf } from "./likeness.js";
import { paintOriginal } from "./original.js";

/** A larger file is compared at a lower resolution. */
const PIXELS_MAX = 1_000_000;
const SIDE_MAX_PX = 4096;
/** Only a file as small as an icon is enlarged. */
const SIDE_MIN_PX = 96;

/**
 * The share of the drawing that differs, from 0 to 1.
 * @param {import("./original.js").Original} original @param {import("../../core/types.d.ts").Mark[]} bodies
 * @param {{font: string, measure: import("../../geometry/text_layout.js").Measure}} stage
 * @param {(sha256: string) => Promise<Uint8Array<ArrayBuffer> | null>} fileOf
 * @throws {DOMException} the browser does not paint the file, or does not let the page read the pixels
 */
export async function differenceFrom(original, bodies, stage, fileOf) {
  const { width, height, paper = WHITE } = original;
  const side = Math.max(width, height);
  const scale = Math.min(Math.max(1, SIDE_MIN_PX / side), Math.sqrt(PIXELS_MAX / (width * height)), SIDE_MAX_PX / side);
  const context = await paintOriginal(original, scale, paper);
  const pixels = () => context.getImageData(0, 0, context.canvas.width, context.canvas.height);
  const wanted = pixels();
  context.resetTransform();
  context.fillStyle = hexOf(WHITE);
  context.fillRect(0, 0, wanted.width, wanted.height);
  /** Only one image is decoded at a time. @type {ImageBitmap | undefined} */
  let bitmap;
  const painter = new Painter(stage.font, stage.measure, () => bitmap);
  /** A diagram often repeats an icon. @type {Map<string, Uint8Array<ArrayBuffer> | null>} */
  const files = new Map();
  const marks = shownAll(bodies);
  for (const shown of marks) {
    const hash = shown.operation.kind === "image" ? shown.operation.sha256 : "";
    if (hash && !files.has(hash)) files.set(hash, await fileOf(hash));
    const file = files.get(hash);
    bitmap = file ? await createImageBitmap(new Blob([file])) : undefined;
    painter.draw(context, shown, { scale: scale / UNITS_PER_PIXEL, left: 0, top: 0 });
    bitmap?.close();
  }
  const texts = marks.filter(({ operation }) => operation.kind === "text");
  const zones = texts.map((text) => inPixels(grown(boxOf(text, stage.measure), text.size / 4), scale));
  return differenceOf(wanted, pixels(), zones);
}

/** @param {import("../../geometry/boxes.js").Box} box in units @param {number} scale */
function inPixels({ x0, y0, x1, y1 }, scale) {
  const factor = scale / UNITS_PER_PIXEL;
  return { x0: x0 * factor, y0: y0 * factor, x1: x1 * factor, y1: y1 * factor };
}
