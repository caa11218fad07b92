// Compares the marks of an imported SVG with the browser's own picture of the file.

import { UNITS_PER_PIXEL } from "../../core/operations.js";
import { hexOf } from "../../render/colours.js";
import { Painter } from "../../render/painter.js";
import { WHITE } from "../excalidraw/colours.js";
import { shownAll } from "../placement.js";
import { differenceOf } from "./likeness.js";
import { paintOriginal } from "./original.js";

/** Both pictures have about so many pixels, whatever the file's size. */
const PIXELS = 500_000;
const SIDE_MAX_PX = 4096;
/** Enlarged further, a hairline would count as much as a shape. */
const SCALE_MAX = 8;

/**
 * The share of the drawing that differs, from 0 to 1.
 * @param {import("./original.js").Original} original @param {import("../../core/types.d.ts").Mark[]} bodies
 * @param {{font: string, measure: import("../../geometry/text_layout.js").Measure}} stage
 * @param {(sha256: string) => Promise<Uint8Array<ArrayBuffer> | null>} fileOf
 * @throws {DOMException} the browser does not paint the file, or does not let the page read the pixels
 */
export async function differenceFrom(original, bodies, stage, fileOf) {
  const { width, height, paper = WHITE } = original;
  const scale = Math.min(Math.sqrt(PIXELS / (width * height)), SIDE_MAX_PX / Math.max(width, height), SCALE_MAX);
  const context = await paintOriginal(original, scale, paper);
  const pixels = () => context.getImageData(0, 0, context.canvas.width, context.canvas.height);
  const wanted = pixels();
  context.resetTransform();
  context.fillStyle = hexOf(WHITE);
  context.fillRect(0, 0, wanted.width, wanted.height);
  /** Only one image is decoded at a time. @type {ImageBitmap | undefined} */
  let bitmap;
  const painter = new Painter(stage.font, stage.measure, () => bitmap);
  for (const shown of shownAll(bodies)) {
    const file = shown.operation.kind === "image" && (await fileOf(shown.operation.sha256));
    bitmap = file ? await createImageBitmap(new Blob([file])) : undefined;
    painter.draw(context, shown, { scale: scale / UNITS_PER_PIXEL, left: 0, top: 0 });
    bitmap?.close();
  }
  return differenceOf(wanted, pixels());
}
