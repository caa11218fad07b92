// Cuts the empty space out of a sheet, so that a PDF's cost follows its objects and not the board's area.

import { UNITS_PER_PIXEL } from "../core/operations.js";
import { grown, meets, united } from "../geometry/boxes.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("./sheets.js").Layer} Layer */
/** @typedef {{shown: Shown, box: Box, order: number}} Placed */

/** For soft edges, and for letters that reach beyond their line. A sheet has the same around its objects. */
const CLEARANCE_UNITS = 8 * UNITS_PER_PIXEL;
/** A further picture costs as much as painting an empty strip of this area. */
const STRIP_AREA_MIN = (256 * UNITS_PER_PIXEL) ** 2;

/**
 * Layers that do not overlap, and together show all that this one shows. Objects that overlap share a layer.
 * @param {Layer} layer @param {(shown: Shown) => Box} boxOf @returns {Layer[]}
 */
export function islandsOf(layer, boxOf) {
  const placed = layer.marks.map((shown, order) => ({ shown, order, box: grown(boxOf(shown), CLEARANCE_UNITS) }));
  const visible = placed.filter(({ box }) => meets(box, layer.box));
  const open = visible.length ? [visible] : [];
  const islands = [];
  for (let group = open.pop(); group; group = open.pop()) {
    const box = /** @type {Box} */ (united(group.map((each) => each.box)));
    const rows = cut(group, "y0", "y1", box.x1 - box.x0);
    const pieces = rows.length > 1 ? rows : cut(group, "x0", "x1", box.y1 - box.y0);
    if (pieces.length > 1) {
      for (const piece of pieces) open.push(piece);
      continue;
    }
    group.sort((one, other) => one.order - other.order);
    islands.push({ box: shared(box, layer.box), marks: group.map(({ shown }) => shown) });
  }
  return islands;
}

/**
 * Divides a group at each empty strip of this length that crosses one axis.
 * @param {Placed[]} group @param {"x0" | "y0"} start @param {"x1" | "y1"} end @param {number} length
 */
function cut(group, start, end, length) {
  /** @type {Placed[][]} */
  const pieces = [];
  let reach = -Infinity;
  for (const each of group.toSorted((one, other) => one.box[start] - other.box[start])) {
    const emptyArea = (each.box[start] - reach) * length;
    if (emptyArea >= STRIP_AREA_MIN) pieces.push([]);
    pieces.at(-1)?.push(each);
    reach = Math.max(reach, each.box[end]);
  }
  return pieces;
}

/** @param {Box} one @param {Box} other @returns {Box} */
const shared = (one, other) => ({
  x0: Math.max(one.x0, other.x0),
  y0: Math.max(one.y0, other.y0),
  x1: Math.min(one.x1, other.x1),
  y1: Math.min(one.y1, other.y1),
});
