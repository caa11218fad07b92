// Finds the shape that a line's end binds to, and highlights it.

import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { grown, rotationOf, middleOf, turned } from "../geometry/boxes.js";
import { outlineOf, uprightOf } from "../geometry/bindings.js";
import { isPage } from "../geometry/groups.js";
import { encloses, nearestOnSegment } from "../geometry/hit_test.js";
import { isOpenLine } from "../geometry/shapes.js";
import { NOTE_UNITS } from "./new_text.js";

/** @typedef {import("../core/types.d.ts").Anchor} Anchor */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Point} Point */
/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** What an end would be tied to. `isInside`: it stays at that place, and does not stop at the outline. @typedef {{anchor: Anchor, isInside: boolean}} Target */

/** So near to an edge, in thousandths, a line is tied to it; farther into a small shape, to the middle. */
const MIDDLE = 250;
/** An end binds so far outside of an outline. */
const REACH_PX = 12;
const TOUCH_REACH_PX = 20;
/** From the inside, an outline attracts an end this much farther than from the outside. */
const INNER_REACH_PX = 8;
/** A large shape has more area than a note, and no shorter side than this. Smaller shapes are the nodes of diagrams. */
const LARGE_SIDE_PX = 150;
const NOTE_AREA_PX = (NOTE_UNITS / UNITS_PER_PIXEL) ** 2;
const HIGHLIGHT_PX = 8;

/**
 * The place on the smallest visible shape at a point, or else on the nearest outline within reach.
 * @param {import("../render/stage.js").Stage} stage @param {number} x @param {number} y in units @param {number} [reach]
 * @param {Point} [other] the line's other end; a shape around both ends is only the line's background
 * @returns {Anchor | null}
 */
export function anchorAt(stage, x, y, reach = 0, other = undefined) {
  /** @type {{anchor: Anchor, far: number, area: number} | null} */
  let best = null;
  for (const shown of stage.scene.in(grown({ x0: x, y0: y, x1: x, y1: y }, reach)).reverse()) {
    const { operation } = shown;
    if (operation.kind === "stroke" || isOpenLine(shown) || isPage(shown) || shown.features?.values.frame) continue;
    const box = uprightOf(shown, stage.measure);
    const outline = outlineOf(shown, box, 0);
    const upright = (/** @type {Point} */ point) => turned(point, middleOf(box), -rotationOf(shown));
    const { point, far } = nearestIn(outline, upright([x, y]));
    if (!(far <= reach)) continue;
    const area = (box.x1 - box.x0) * (box.y1 - box.y0);
    const isBetter = !best || (far && best.far ? far < best.far : area < best.area);
    if (isBetter && !(other && nearestIn(outline, upright(other)).far === 0)) {
      // The middle of a side attracts, so that arrows between aligned shapes are straight.
      const [middleX, middleY] = middleOf(box);
      const sides = /** @type {Point[]} */ ([[middleX, box.y0], [box.x1, middleY], [middleX, box.y1], [box.x0, middleY]]);
      const [px, py] = sides.find((side) => Math.hypot(side[0] - point[0], side[1] - point[1]) < Math.min(reach, Math.sqrt(area) / 4)) ?? point;
      const [across, down] = [share(px, box.x0, box.x1), share(py, box.y0, box.y1)];
      const isInner = !far && Math.abs(across - 500) < MIDDLE && Math.abs(down - 500) < MIDDLE;
      best = { far, area, anchor: { site: operation.site, seq: operation.seq, ...(isInner ? { x: 500, y: 500 } : { x: across, y: down }) } };
    }
    // What lies beneath cannot be seen here.
    if (!far && (shown.fill || operation.kind === "image")) break;
  }
  return best?.anchor ?? null;
}

/**
 * The target for an end that a gesture holds.
 * @param {EditorState} editor @param {import("./editor_state.js").Spot} spot @param {Point} end @param {Point} [other]
 * @returns {Target | null}
 */
export function targetFor({ stage, pixel }, { isFree, isTouch }, end, other) {
  const reachPx = isTouch ? TOUCH_REACH_PX : REACH_PX;
  const anchor = isFree ? null : anchorAt(stage, ...end, reachPx * pixel, other);
  const shown = anchor && stage.scene.get(keyOf(anchor));
  if (!anchor || !shown) return null;
  const box = uprightOf(shown, stage.measure);
  const point = turned(end, middleOf(box), -rotationOf(shown));
  const isNearEdge = nearestOn(outlineOf(shown, box, 0), point).far <= (reachPx + INNER_REACH_PX) * pixel;
  if (isNearEdge || !hasDetails(shown, box, pixel)) return { anchor, isInside: false };
  const place = { x: share(point[0], box.x0, box.x1), y: share(point[1], box.y0, box.y1) };
  return { anchor: { ...anchor, ...place }, isInside: true };
}

/**
 * Whether people point at places within a mark. A shape must be large both on the board and on the screen.
 * @param {Shown} shown @param {import("../geometry/boxes.js").Box} box @param {number} pixel units in a pixel of the screen
 */
function hasDetails({ operation }, box, pixel) {
  if (operation.kind !== "shape") return operation.kind === "image";
  const width = (box.x1 - box.x0) / Math.max(pixel, UNITS_PER_PIXEL);
  const height = (box.y1 - box.y0) / Math.max(pixel, UNITS_PER_PIXEL);
  return width * height > NOTE_AREA_PX && Math.min(width, height) >= LARGE_SIDE_PX;
}

/** Shows the outline at which an end will stop. @param {CanvasRenderingContext2D} context @param {EditorState} editor @param {Target | null} target */
export function highlight(context, { stage, view }, target) {
  const shown = target && !target.isInside && stage.scene.get(keyOf(target.anchor));
  if (!shown) return;
  const box = uprightOf(shown, stage.measure);
  context.save();
  context.beginPath();
  for (const point of outlineOf(shown, box, 0)) context.lineTo(...view.toCanvas(...turned(point, middleOf(box), rotationOf(shown))));
  context.closePath();
  Object.assign(context, { strokeStyle: stage.voice, globalAlpha: 0.4, lineJoin: "round" });
  context.lineWidth = HIGHLIGHT_PX + (shown.operation.kind === "shape" ? shown.size * view.scale : 0);
  context.stroke();
  context.restore();
}

/** The point of an area that is nearest to a point. @param {Point[]} outline @param {Point} point */
function nearestIn(outline, point) {
  if (encloses([...outline, ...outline.slice(0, 1)], ...point)) return { point, far: 0 };
  return nearestOn(outline, point);
}

/** The point of an outline that is nearest to a point. @param {Point[]} outline @param {Point} point */
function nearestOn(outline, point) {
  const all = outline.map((corner, at) => nearestOnSegment(point, corner, outline.at(at - 1) ?? corner));
  return all.map((each) => ({ point: each, far: Math.hypot(each[0] - point[0], each[1] - point[1]) })).reduce((one, other) => (other.far < one.far ? other : one));
}

/** @param {number} value @param {number} low @param {number} high */
const share = (value, low, high) => (high > low ? Math.min(Math.max(Math.round((1000 * (value - low)) / (high - low)), 0), 1000) : 500);
