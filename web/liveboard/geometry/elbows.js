// Finds right-angled routes for lines, around the shapes that they connect.

import { fieldsOf } from "../client/attachments.js";
import { boxBetween, grown, meets, united } from "./boxes.js";

/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./boxes.js").Point} Point */
/** Where a line may end, and the direction in which it leaves there; [0, 0] is any. @typedef {{point: Point, side: Point}} Port */
/** The ports of one end, and the box of its shape. @typedef {{ports: Port[], box: Box | null}} End */

/** Between a route and a shape that it goes around, in units. */
const CLEARANCE = 200;
/** A bend counts as this much length. */
const BEND_COST = 400;
/** So does a route through a shape, or one that leaves a shape in the wrong direction. */
const FAULT_COST = 2 ** 34;

/** The fields of a line's attachment `route`. @param {import("../core/types.d.ts").Shown} shown */
export const routeFieldsOf = ({ features }) => fieldsOf(features?.said.findLast(({ key }) => key === "route")?.value);

/** @param {import("../core/types.d.ts").Shown} shown */
export const isElbow = (shown) => routeFieldsOf(shown).route === "elbow";

/** @param {Point[]} points */
export const isRightAngled = (points) => segmentsOf(points).every(([[x0, y0], [x1, y1]]) => x0 === x1 || y0 === y1);

/** The shortest route with few bends. @param {End} from @param {End} to @returns {Point[]} */
export function elbowOf(from, to) {
  let best = { cost: Infinity, points: /** @type {Point[]} */ ([]) };
  for (const start of from.ports) {
    for (const end of to.ports) {
      const [p, q] = [outside(start, from.box), outside(end, to.box)];
      const boxes = [from.box, to.box].flatMap((box) => (box ? grown(box, CLEARANCE) : []));
      const all = /** @type {Box} */ (united([boxBetween(...p, ...q), ...boxes]));
      const xs = [(start.point[0] + end.point[0]) / 2, p[0], q[0], all.x0, all.x1].map(Math.round);
      const ys = [(start.point[1] + end.point[1]) / 2, p[1], q[1], all.y0, all.y1].map(Math.round);
      const middles = [
        ...xs.map((x) => [
          [x, p[1]],
          [x, q[1]],
        ]),
        ...ys.map((y) => [
          [p[0], y],
          [q[0], y],
        ]),
      ];
      for (const middle of /** @type {Point[][]} */ (middles)) {
        const points = corners([start.point, p, ...middle, q, end.point]);
        const faults = faultsOf(points, start, from.box) + faultsOf(points.toReversed(), end, to.box);
        const length = segmentsOf(points).reduce((sum, [a, b]) => sum + Math.abs(a[0] - b[0] + a[1] - b[1]), 0);
        const cost = faults * FAULT_COST + points.length * BEND_COST + length;
        if (cost < best.cost) best = { cost, points };
      }
    }
  }
  return best.points;
}

/** @param {Point[]} points @returns {[Point, Point][]} */
const segmentsOf = (points) => points.slice(1).map((point, at) => [/** @type {Point} */ (points[at]), point]);

/** Where a line that leaves a port is clear of the shape. @param {Port} port @param {Box | null} box @returns {Point} */
function outside({ point: [x, y], side: [across, down] }, box) {
  if (!box) return [x, y];
  const { x0, y0, x1, y1 } = grown(box, CLEARANCE);
  return across ? [Math.round(across > 0 ? x1 : x0), y] : [x, Math.round(down > 0 ? y1 : y0)];
}

/** The ends, and the points at which the route turns. @param {Point[]} points */
function corners(points) {
  /** @type {Point[]} */
  const kept = [];
  for (const point of points) {
    const isInLine = (/** @type {0 | 1} */ axis) => kept.slice(-2).every((each) => each[axis] === point[axis]);
    while (kept.length > 1 && (isInLine(0) || isInLine(1))) kept.pop();
    kept.push(point);
  }
  return kept;
}

/** @param {Point[]} points from the port on @param {Port} port @param {Box | null} box */
function faultsOf(points, { point, side }, box) {
  if (!box) return 0;
  const [x, y] = points[1] ?? point;
  const leaves = (x - point[0]) * side[0] + (y - point[1]) * side[1] > 0;
  return Number(!leaves) + segmentsOf(points.slice(1)).filter(([a, b]) => meets(box, boxBetween(...a, ...b))).length;
}
