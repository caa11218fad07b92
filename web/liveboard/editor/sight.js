// Brings a board's content into sight, and finds room for new marks.

import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { grown, holds, meets, middleOf, united, upright } from "../geometry/boxes.js";
import { touches } from "../geometry/hit_test.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/scene.js").Scene} Scene */

/** At a smaller zoom, a note is a speck. */
const OVERVIEW_ZOOM_MIN = 0.1;
/** The view is searched for content in so many rows and columns. */
const CELLS = 16;
/** The toolbars take this much of each edge. */
const EDGE_PX = 72;
const GAP_UNITS = 320;
export const SHIFT_UNITS = 160;

/** @param {Scene} scene @param {Iterable<import("../core/types.d.ts").Shown>} marks */
const boxesOf = (scene, marks) => [...marks].flatMap(({ operation }) => scene.boxOf(keyOf(operation)) ?? []);

/** The inside of an empty frame is no content. @param {EditorState} editor */
export function seesContent({ view: { sight }, stage: { scene } }) {
  const [width, height] = [(sight.x1 - sight.x0) / CELLS, (sight.y1 - sight.y0) / CELLS];
  for (const shown of scene.marks()) {
    if (!meets(sight, /** @type {Box} */ (scene.boxOf(keyOf(shown.operation))))) continue;
    const box = upright(shown, scene.measure);
    if (holds(sight, box)) return true;
    for (let cell = 0; cell < CELLS ** 2; cell += 1) {
      const [x, y] = [sight.x0 + ((cell % CELLS) + 0.5) * width, sight.y0 + (Math.floor(cell / CELLS) + 0.5) * height];
      if (touches(shown, box, x, y, Math.min(width, height))) return true;
    }
  }
  return false;
}

/** Fits all marks into the view. If they lie too far apart, it fits those around the median one. @param {EditorState} editor */
export function fitContent(editor, zoomMin = OVERVIEW_ZOOM_MIN) {
  const { view } = editor;
  const { scene } = editor.stage;
  const boxes = boxesOf(scene, scene.marks());
  const median = (/** @type {0 | 1} */ axis) =>
    Float64Array.from(boxes, (box) => middleOf(box)[axis]).sort()[boxes.length >> 1] ?? 0;
  const [x, y] = [median(0), median(1)];
  const farOf = (/** @type {Box} */ { x0, y0, x1, y1 }) => Math.max(x - x0, x1 - x, y - y0, y1 - y);
  let [part] = boxes.sort((one, other) => farOf(one) - farOf(other));
  if (!part) return view.reset();
  for (const box of boxes) {
    const more = /** @type {Box} */ (united([part, box]));
    if (view.zoomFor(more) >= zoomMin) part = more;
  }
  view.fit(part);
  editor.dispatchEvent(new Event("fitted"));
}

/** Scrolls until the whole selection shows, and zooms out if it must. @param {EditorState} editor */
export function revealSelection(editor) {
  const { view, stage } = editor;
  const box = stage.around(editor.selected);
  if (!box || holds(view.sight, box)) return;
  const { x0, y0, x1, y1 } = grown(view.sight, -EDGE_PX * editor.pixel);
  const dx = Math.max(x0 - box.x0, 0) + Math.min(x1 - box.x1, 0);
  const dy = Math.max(y0 - box.y0, 0) + Math.min(y1 - box.y1, 0);
  view.pan(dx * view.scale, dy * view.scale);
  if (!holds(view.sight, box)) view.fit(box, view.zoom);
  if (!seesContent(editor)) fitContent(editor);
  editor.dispatchEvent(new Event("view"));
}

/** How far right a box must go to cover nothing. A mark that lies all around it is a background. @param {Scene} scene @param {Box} box */
export function shiftToFreeSpace(scene, box) {
  const row = boxesOf(scene, scene.marks()).sort((one, other) => one.x0 - other.x0);
  for (let dx = 0; ;) {
    const there = { ...box, x0: box.x0 + dx, x1: box.x1 + dx };
    const covered = row.findLast((other) => meets(other, there) && !holds(other, grown(there, GAP_UNITS)));
    if (!covered) return dx;
    dx = Math.ceil(covered.x1 + GAP_UNITS - box.x0);
  }
}

/** How far right and down a new mark must go, so that it does not hide one that was added at the same point. @param {Scene} scene @param {number} x @param {number} y */
export function shiftOffStack(scene, x, y) {
  for (let by = 0; ; by += SHIFT_UNITS) {
    const spot = grown({ x0: x + by, y0: y + by, x1: x + by, y1: y + by }, UNITS_PER_PIXEL);
    const marks = scene.in(spot).filter(({ features }) => !features?.values.frame);
    const middles = boxesOf(scene, marks).map(middleOf);
    if (!middles.some(([x0, y0]) => holds(spot, { x0, y0, x1: x0, y1: y0 }))) return by;
  }
}
