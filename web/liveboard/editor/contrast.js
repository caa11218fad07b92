// Lightens black ink over a dark picture or fill. The new mark keeps that colour, so every screen and file shows the same.

import { boxOf } from "../geometry/boxes.js";
import { draftOf } from "./editor_state.js";

/** The first grey also has 3:1 on paper, for a line that leaves the picture. The second is for grounds of medium darkness. */
const GREYS = [0x919191, 0xc8c8c8];
const CONTRAST_MIN = 3;
const BLACK_LUMINANCE_MAX = 0.02;
/** The ground is the median of nine cells, so that the print on a worksheet does not count as dark. */
const [CELL_PX_MIN, CELLS_MAX] = [12, 64];
const NEAR = new Float64Array([-CELLS_MAX, 0, CELLS_MAX].flatMap((row) => [row - 1, row, row + 1]));
/** This share of a mark may have less contrast. */
const FAINT_SHARE = 0.15;

/** As WCAG 2 defines it, with a plain gamma curve. @param {number} color */
const luminanceOf = (color) =>
  [0.0722, 0.7152, 0.2126].reduce((sum, share, at) => sum + share * (((color >> (8 * at)) & 255) / 255) ** 2.2, 0);

/** The colour for a new mark. @param {import("./editor_state.js").EditorState} editor @param {any} body @returns {number} */
export function readableColor({ stage, pixel }, body) {
  if (body.fill || luminanceOf(body.color) > BLACK_LUMINANCE_MAX) return body.color;
  const box = boxOf(draftOf(body), stage.measure);
  const grounds = stage.scene.in(box).filter(({ operation, fill }) => fill || operation.kind === "image");
  if (!grounds.length || !globalThis.OffscreenCanvas) return body.color;
  const cell = Math.max(CELL_PX_MIN * pixel, (box.x1 - box.x0) / CELLS_MAX, (box.y1 - box.y0) / CELLS_MAX);
  const [left = 0, top = 0] = [box.x0 + box.x1, box.y0 + box.y1].map((sum) => (CELLS_MAX + 1 - sum / cell) / 2);
  const paint = (/** @type {typeof grounds} */ marks, /** @type {string} */ fillStyle) => {
    const context = /** @type {any} */ (new OffscreenCanvas(CELLS_MAX, CELLS_MAX).getContext("2d"));
    Object.assign(context, { fillStyle }).fillRect(0, 0, CELLS_MAX, CELLS_MAX);
    for (const shown of marks) stage.painter.draw(context, shown, { scale: 1 / cell, left, top });
    const cells = new DataView(context.getImageData(0, 0, CELLS_MAX, CELLS_MAX).data.buffer);
    return Array.from({ length: CELLS_MAX ** 2 }, (_, at) => cells.getUint32(4 * at));
  };
  const covered = paint([draftOf({ ...body, ...(body.kind === "text" ? { fill: 1 } : { size: cell / 2 }) })], "#0000");
  const ground = paint(grounds, stage.paper);
  const levelAt = (/** @type {number} */ at) => luminanceOf((ground[at] ?? 0xffffffff) >>> 8);
  const levels = covered.flatMap((isOn, at) => (isOn ? Number(NEAR.map((by) => levelAt(at + by)).sort()[4]) : []));
  const contrastOf = (/** @type {number} */ color) => {
    const ratios = levels.map((level) => (level + 0.05) / (luminanceOf(color) + 0.05));
    const sorted = Float64Array.from(ratios, (ratio) => Math.max(ratio, 1 / ratio)).sort();
    return Math.min(sorted[Math.floor(FAINT_SHARE * sorted.length)] ?? Infinity, CONTRAST_MIN);
  };
  return GREYS.reduce((best, grey) => (contrastOf(grey) > contrastOf(best) ? grey : best), body.color);
}
