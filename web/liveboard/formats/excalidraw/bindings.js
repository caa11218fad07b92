// Describes the bound end of an arrow as Excalidraw does, so that the arrow keeps its route when a shape moves there.

import { turned } from "../../geometry/boxes.js";

/** @typedef {import("./points.js").Point} Point */

/** Excalidraw binds arrows to these elements only. */
const BINDABLE = ["rectangle", "ellipse", "diamond", "text", "image", "frame"];
/** With a gap of 0 an arrow would end inside the shape. */
const GAP_MIN = 1;

/**
 * Version 0.18 reads `focus` and `gap`, and `fixedPoint` for elbow arrows. Later versions read `fixedPoint` and `mode`.
 * @param {Record<string, any> | undefined} element that the arrow is tied to
 * @param {Point[]} route in pixels, from the tied end on
 * @param {{x: number, y: number} | null} anchor in thousandths; null for the end itself
 * @param {boolean} [isInside] the end lies at the anchor, and not at the outline
 */
export function bindingOf(element, route, anchor, isInside = false) {
  if (!element || !BINDABLE.includes(element.type) || !element.width || !element.height) return null;
  const { id, type, width, height, angle } = element;
  const middle = [element.x + width / 2, element.y + height / 2];
  const [[x, y] = [0, 0], [nextX, nextY] = [0, 0]] = route
    .slice(0, 2)
    .map((point) => turned([point[0] - middle[0], point[1] - middle[1]], [0, 0], -angle));
  const [dx, dy] = [x - nextX, y - nextY];
  // The arrow's line touches a copy of the shape that is scaled by `focus`. An ellipse counts as its box.
  const reaches = /** @type {Point} */ ([Math.abs(dy * width) / 2, Math.abs(dx * height) / 2]);
  const reach = type === "diamond" ? Math.max(...reaches) : reaches[0] + reaches[1];
  return {
    elementId: id,
    focus: (dy * x - dx * y) / reach || 0,
    gap: Math.max(distanceTo(type, width / 2, height / 2, Math.abs(x), Math.abs(y)), GAP_MIN),
    fixedPoint: anchor ? [anchor.x / 1000, anchor.y / 1000] : [x / width + 0.5, y / height + 0.5],
    mode: isInside ? "inside" : "orbit",
  };
}

/**
 * How far a point lies outside of a shape around the origin; approximate for an ellipse.
 * @param {string} type @param {number} a half the width @param {number} b half the height
 * @param {number} x not negative @param {number} y not negative
 */
function distanceTo(type, a, b, x, y) {
  // Excalidraw moves each corner of a diamond outwards by the gap: x / (a + gap) + y / (b + gap) = 1.
  if (type === "diamond") return (x + y - a - b + Math.sqrt((a - b - x + y) ** 2 + 4 * x * y)) / 2;
  if (type !== "ellipse") return Math.max(x - a, y - b);
  const scale = Math.hypot(x / a, y / b);
  return (scale * (scale - 1)) / Math.hypot(x / a ** 2, y / b ** 2) || 0;
}
