// The operations that stretch and rotate marks.

import { TARGETS_MAX } from "../core/operations.js";
import { cornersOf, middleOf, turned } from "../geometry/boxes.js";
import { extentOf } from "../geometry/extents.js";
import { resized, scaled } from "../geometry/scaling.js";
import { isOpenLine } from "../geometry/shapes.js";
import { reshaping, verticesOf } from "./routes.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Point} Point */

/** In hundredths of a degree, as `arrange` counts. */
export const WHOLE_TURN = 36_000;
export const QUARTER_TURN = WHOLE_TURN / 4;

/**
 * Stretches marks away from a corner of their extent. Only a single mark may have two different factors.
 * @param {EditorState} editor @param {Shown[]} marks sorted as targets are
 * @param {{origin: Point, corner: number, byX: number, byY: number}} stretch `corner` is the number of the origin in `cornersOf`
 * @param {boolean} isSingle whether the extent is that of one mark
 * @returns {Body[]}
 */
export function stretching({ stage: { measure } }, marks, { origin, corner, byX, byY }, isSingle) {
  const made = marks.map((shown) => {
    // A text's height follows from its letters. So each mark is stretched first, and then put in its place.
    const pinOf = (/** @type {Shown} */ mark) => {
      const { box, turn } = extentOf(mark, measure);
      return /** @type {Point} */ (cornersOf(box, turn)[corner]);
    };
    const [x, y] = pinOf(shown);
    const [toX, toY] = isSingle ? origin : [origin[0] + (x - origin[0]) * byX, origin[1] + (y - origin[1]) * byY];
    const larger = scaled(shown, { x, y, byX, byY });
    const [atX, atY] = pinOf(larger);
    return scaled(larger, { x: 0, y: 0, byX: 1, byY: 1, right: toX - atX, down: toY - atY });
  });
  return made.length ? resized(made) : [];
}

/**
 * Rotates marks about a point. A line gets new points instead of an angle, so that its ends can still be bound.
 * @param {EditorState} editor @param {Shown[]} marks sorted as targets are @param {Point} centre @param {number} by clockwise
 * @returns {Body[]}
 */
export function rotating(editor, marks, centre, by) {
  const angle = (by * 2 * Math.PI) / WHOLE_TURN;
  const solids = marks.filter((shown) => !isOpenLine(shown));
  /** @type {(Body & {kind: "arrange"})[]} */
  const turns = [];
  /** By angle, the targets of its last operation. @type {Map<number, import("../core/types.d.ts").OpId[]>} */
  const latest = new Map();
  for (const { operation, features } of solids) {
    const turn = ((((features?.values.turn ?? 0) + by) % WHOLE_TURN) + WHOLE_TURN) % WHOLE_TURN;
    let targets = latest.get(turn);
    if (!targets || targets.length === TARGETS_MAX) {
      targets = [];
      latest.set(turn, targets);
      turns.push({ kind: "arrange", targets, turn });
    }
    targets.push({ site: operation.site, seq: operation.seq });
  }
  const places = solids.flatMap((shown) => {
    const [x, y] = middleOf(extentOf(shown, editor.stage.measure).box);
    const [toX, toY] = turned([x, y], centre, angle);
    return Math.hypot(toX - x, toY - y) < 0.5 ? [] : { shown, dx: toX - x, dy: toY - y };
  });
  return [
    ...turns,
    ...editor.placing(places),
    ...marks.filter(isOpenLine).flatMap((line) =>
      reshaping(
        line,
        verticesOf(line).map((point) => turned(point, centre, angle)),
      ),
    ),
  ];
}
