// Scales marks, as a preview and as operations.

import { bounded, COORDINATE_MAX, idOf, partsOf, SIZE_MAX } from "../core/operations.js";
import { boxOfPoints } from "./shapes.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** From where, and how much of it: coordinates in units. `right` and `down` shift the result. @typedef {{x: number, y: number, byX: number, byY: number, right?: number, down?: number}} Scaling */

/** A box takes up to 30 bytes, and an operation has 32,768. */
const RESIZED_MAX = 1000;

/** Letters and images keep their proportions. @param {Shown[]} marks */
export const isProportional = (marks) => marks.length > 1 || marks.some(({ operation: { kind } }) => kind === "image" || kind === "text");

/**
 * A mark as it is when the board around it is stretched from a point. Lines stay as thick as they are.
 * @param {Shown} shown @param {Scaling} scaling `byX` and `byY` are the same for letters and images
 * @returns {Shown}
 */
export function scaled(shown, { x, y, byX, byY, right = 0, down = 0 }) {
  const { operation: mark, features, dx, dy } = shown;
  // A mark's own coordinates are those before it was moved.
  const acrossAt = (/** @type {number} */ value) => bounded(x - dx + (value - x + dx) * byX + right);
  const downAt = (/** @type {number} */ value) => bounded(y - dy + (value - y + dy) * byY + down);
  const pointsAt = (/** @type {ArrayLike<number>} */ points) => Array.from(points, (value, at) => (at % 2 ? downAt(value) : acrossAt(value)));
  if (mark.kind === "stroke") return { ...shown, operation: { ...mark, points: pointsAt(mark.points) } };
  if (mark.kind === "shape") {
    const ends = { x0: acrossAt(mark.x0), y0: downAt(mark.y0), x1: acrossAt(mark.x1), y1: downAt(mark.y1) };
    return { ...shown, operation: { ...mark, ...ends }, features: features && { ...features, points: features.points && pointsAt(features.points) } };
  }
  const place = { x: acrossAt(mark.x), y: downAt(mark.y) };
  const longer = (/** @type {number} */ length) => Math.min(Math.max(1, Math.round(length * byX)), COORDINATE_MAX);
  if (mark.kind === "image") return { ...shown, operation: { ...mark, ...place, width: longer(mark.width), height: longer(mark.height) } };
  const size = Math.min(Math.max(1, Math.round(shown.size * byX)), SIZE_MAX);
  return { ...shown, operation: { ...mark, ...place, width: mark.width && longer(mark.width) }, size };
}

/** The operations that give marks these boxes, and letters these heights. @param {Shown[]} marks sorted as targets are @returns {Body[]} */
export function resized(marks) {
  if (marks.length > RESIZED_MAX) return partsOf(marks, RESIZED_MAX).flatMap(resized);
  const targets = marks.map((shown) => ({ ...idOf(shown), box: boxOf(shown) }));
  /** @type {Map<number, Shown[]>} */
  const sizes = new Map();
  for (const shown of marks) if (shown.operation.kind === "text" && !sizes.get(shown.size)?.push(shown)) sizes.set(shown.size, [shown]);
  return [{ kind: "resize", targets }, ...[...sizes].map(([size, texts]) => /** @type {Body} */ ({ kind: "restyle", targets: texts.map(idOf), size }))];
}

/** @param {Shown} shown @returns {[x0: number, y0: number, x1: number, y1: number]} */
function boxOf({ operation: mark, features }) {
  if (mark.kind === "stroke" || (mark.kind === "shape" && features?.points)) {
    const { x0, y0, x1, y1 } = boxOfPoints(mark.kind === "stroke" ? mark.points : (features?.points ?? []));
    return [x0, y0, x1, y1];
  }
  if (mark.kind === "shape") return [mark.x0, mark.y0, mark.x1, mark.y1];
  return [mark.x, mark.y, mark.x + mark.width, mark.y + ("height" in mark ? mark.height : 0)];
}
