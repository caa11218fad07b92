// Lines of an Excalidraw element as points of the board: placed, turned, and with their corners or curves. Pure.

import { UNITS_PER_PIXEL } from "../../core/operations.js";
import { turned as turnedAbout } from "../../geometry/boxes.js";

/** In pixels. @typedef {[x: number, y: number]} Point */

const STEPS = 8;
/** In pixels. */
const CURVE_ERROR_MAX = 1;

/** Turns points about the middle of an element. @param {any} element @param {Point[]} points @returns {Point[]} */
export function turned({ x, y, width, height, angle }, points) {
  if (!angle) return points;
  return points.map((point) => turnedAbout(point, [x + width / 2, y + height / 2], angle));
}

/**
 * Where the points of a line or of freehand lie. They are told from the element's place, and may reach to its left, so
 * the middle that it is turned about is theirs.
 * @param {any} element @returns {Point[]}
 */
export function placed({ x, y, points, angle }) {
  let [left, top, right, bottom] = [Infinity, Infinity, -Infinity, -Infinity];
  for (const [dx, dy] of points) [left, top, right, bottom] = [Math.min(left, dx), Math.min(top, dy), Math.max(right, dx), Math.max(bottom, dy)];
  const box = { x: x + left, y: y + top, width: right - left, height: bottom - top, angle };
  return turned(box, points.map((/** @type {Point} */ [dx, dy]) => [x + dx, y + dy]));
}

/** The corners of a diamond. @param {any} element @returns {Point[]} */
export function diamond({ x, y, width, height }) {
  const [right, bottom, middleX, middleY] = [x + width, y + height, x + width / 2, y + height / 2];
  return [[middleX, y], [right, middleY], [middleX, bottom], [x, middleY], [middleX, y]];
}

/** A curve through the points (Catmull and Rom, 1974), as points close to each other. @param {Point[]} points @returns {Point[]} */
export function curve(points) {
  const at = (/** @type {number} */ index) => /** @type {Point} */ (points[Math.min(Math.max(index, 0), points.length - 1)]);
  /** @type {Point[]} */
  const close = [at(0)];
  for (let index = 0; index + 1 < points.length; index += 1) {
    const [a, b, c, d] = [at(index - 1), at(index), at(index + 1), at(index + 2)];
    for (let step = 1; step <= STEPS; step += 1) {
      const t = step / STEPS;
      const along = (/** @type {0 | 1} */ axis) =>
        0.5 * (2 * b[axis] + (c[axis] - a[axis]) * t + (2 * a[axis] - 5 * b[axis] + 4 * c[axis] - d[axis]) * t * t + (3 * b[axis] - a[axis] - 3 * c[axis] + d[axis]) * t * t * t);
      close.push([along(0), along(1)]);
    }
  }
  return close;
}

/** The points that `curve` made these from; null when they are no such curve. @param {Point[]} points @returns {Point[] | null} */
export function knotsOf(points) {
  if (points.length <= 2 * STEPS || points.length % STEPS !== 1) return null;
  const knots = points.filter((_, at) => at % STEPS === 0);
  const isCurve = curve(knots).every(([x, y], at) => Math.hypot(x - Number(points[at]?.[0]), y - Number(points[at]?.[1])) <= CURVE_ERROR_MAX);
  return isCurve ? knots : null;
}

/** x, y, x, y, … in board units. @param {Point[]} points */
export const units = (points) => points.flat().map((value) => Math.round(value * UNITS_PER_PIXEL));
