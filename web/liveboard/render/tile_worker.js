// A worker that draws tiles of the board, so that the page never waits for ten thousand strokes.

import { boxBetween } from "../geometry/boxes.js";
import { measureIn } from "../geometry/text_layout.js";
import { loadFonts } from "./fonts.js";
import { Painter } from "./painter.js";
import { unpack } from "./parcel.js";
import { Scene } from "../geometry/scene.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {Omit<Shown, "operation">} Look */
/**
 * What the page asks. `marks` brings operations that the worker does not have, and how marks look now; null: not.
 * `tile` is answered with `{id, result}`, a bitmap: the pixels right and below (x, y), counted from the board's origin at that
 * scale; with `only`, of those marks alone. `letters` is answered once they are here.
 * @typedef {{type: "marks", marks: {key: string, operation?: Shown["operation"], look: Look | null}[], strokes: import("./parcel.js").Parcel}
 *   | {type: "font", font: string}
 *   | {type: "letters", id: number, text: string}
 *   | {type: "image", sha256: string, bitmap?: ImageBitmap | undefined}
 *   | {type: "tile", id: number} & import("./renderer.js").Part} Ask
 */

/** @type {Map<string, ImageBitmap>} */
const images = new Map();
let measure = measureIn("sans-serif");
const scene = new Scene((text, size) => measure(text, size));
const painter = new Painter("sans-serif", scene.measure, (sha256) => images.get(sha256));

/** @param {Ask & {type: "marks"}} ask */
function take({ marks, strokes }) {
  for (const [key, shown] of unpack(strokes)) scene.put(key, shown);
  for (const { key, operation, look } of marks) {
    const known = operation ?? scene.get(key)?.operation;
    scene.put(key, look && known ? { ...look, operation: known } : undefined);
  }
}

/** @param {Ask & {type: "font"}} ask */
function setFont({ font }) {
  painter.font = font;
  measure = measureIn(font);
  scene.remeasure();
}

/** @param {Ask & {type: "tile"}} ask */
function draw({ id, scale, x, y, width, height, only, beneath }) {
  const canvas = new OffscreenCanvas(width, height);
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  if (beneath) context.drawImage(beneath, 0, 0);
  beneath?.close();
  const box = boxBetween(x / scale, y / scale, (x + width) / scale, (y + height) / scale);
  for (const shown of scene.in(box, only)) painter.draw(context, shown, { scale, left: -x, top: -y });
  const bitmap = canvas.transferToImageBitmap();
  postMessage({ id, result: bitmap }, { transfer: [bitmap] });
}

addEventListener("message", ({ data }) => {
  const ask = /** @type {Ask} */ (data);
  if (ask.type === "marks") take(ask);
  else if (ask.type === "font") setFont(ask);
  else if (ask.type === "letters") void loadFonts(ask.text).then((result) => postMessage({ id: ask.id, result }));
  else if (ask.type === "image") {
    images.get(ask.sha256)?.close();
    if (ask.bitmap) images.set(ask.sha256, ask.bitmap);
    else images.delete(ask.sha256);
  } else draw(ask);
});
