// Tells lines from shapes with an area. A line that ends where it starts is a polygon.

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */

/** @param {Shown} shown */
export const isPolygon = ({ operation: mark, features }) => mark.kind === "shape" && Number(features?.points?.length) > 6 && mark.x0 === mark.x1 && mark.y0 === mark.y1;

/** @param {Shown} shown */
export const isOpenLine = (shown) => shown.operation.kind === "shape" && ["line", "arrow"].includes(shown.operation.form) && !isPolygon(shown);

/** The points that span a shape, before any move. @param {Shown} shown @returns {ArrayLike<number>} */
export const pointsOf = ({ operation: mark, features }) => features?.points ?? (mark.kind === "shape" ? [mark.x0, mark.y0, mark.x1, mark.y1] : []);

/** @param {ArrayLike<number>} points @returns {[number, number][]} */
export const pairsOf = (points) => Array.from({ length: points.length / 2 }, (_, at) => [Number(points[2 * at]), Number(points[2 * at + 1])]);

/** @param {ArrayLike<number>} points @returns {Box} */
export function boxOfPoints(points) {
  let [x0, y0, x1, y1] = [Infinity, Infinity, -Infinity, -Infinity];
  for (let at = 0; at < points.length; at += 2) {
    const [x, y] = [Number(points[at]), Number(points[at + 1])];
    if (x < x0) x0 = x;
    if (x > x1) x1 = x;
    if (y < y0) y0 = y;
    if (y > y1) y1 = y;
  }
  return { x0, y0, x1, y1 };
}
