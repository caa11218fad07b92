// The handles around a selection, and their gestures: resizing and rotating.

import { keyOf } from "../../core/operations.js";
import { cornersOf, grown, middleOf, turned } from "../../geometry/boxes.js";
import { isProportional } from "../../geometry/scaling.js";
import { propose } from "../proposals.js";
import { recipe } from "../recipes.js";
import { Snapping } from "../snapping.js";
import { rotating, stretching, WHOLE_TURN } from "../transforms.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../geometry/boxes.js").Point} Point */
/** @typedef {import("../../geometry/extents.js").Extent} Extent */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("./select.js").Gesture} Gesture */
/** @typedef {import("./select.js").Handle} Handle */

const LEAST_PX = 6;
const TURN_PX = 24;
/** With Shift it turns in steps of 15°. */
const STEP = 1500;

/** @param {EditorState} editor @param {Shown[]} marks @param {Extent} extent @param {number} margin between it and the handles @returns {Handle[]} */
export function boxHandles(editor, marks, extent, margin) {
  const box = grown(extent.box, margin);
  const [x, y] = middleOf(box);
  /** @type {Handle[]} */
  const handles = cornersOf(box, extent.turn).map((point, corner) => {
    const cursor = (point[0] - x) * (point[1] - y) > 0 ? "nwse" : "nesw";
    return { point, form: "square", cursor, grab: (from) => resizer(editor, marks, extent, corner, from) };
  });
  // Frames stand upright.
  if (marks.some(({ features }) => features?.values.frame)) return handles;
  const point = turned([x, box.y0 - TURN_PX * editor.pixel], [x, y], extent.turn);
  return [...handles, { point, form: "round", cursor: "move", grab: (from) => rotator(editor, marks, extent, from) }];
}

/**
 * A corner moves as far as the pointer does, and the opposite corner stays.
 * @param {EditorState} editor @param {Shown[]} marks @param {Extent} extent @param {number} corner as in `cornersOf` @param {Spot} from @returns {Gesture}
 */
function resizer(editor, marks, { box, turn }, corner, from) {
  const snapping = new Snapping(editor, new Set(marks.map(({ operation }) => keyOf(operation))));
  const corners = cornersOf(box, turn);
  const opposite = (corner + 2) % 4;
  const [held, origin] = /** @type {[Point, Point]} */ ([corners[corner], corners[opposite]]);

  /** @param {Spot} spot */
  function drag(spot) {
    const to = snapping.snap([held[0] + spot.x - from.x, held[1] + spot.y - from.y], spot.isFree || turn !== 0);
    const [before, after] = [turned(held, origin, -turn), turned(to, origin, -turn)];
    // A side without length has no factor.
    const factors = /** @type {const} */ ([0, 1]).map((axis) => {
      const side = before[axis] - origin[axis];
      return Math.abs(side) < 0.5 ? undefined : Math.max((after[axis] - origin[axis]) / side, Math.min((LEAST_PX * editor.pixel) / Math.abs(side), 1));
    });
    let [byX = 1, byY = 1] = factors;
    if (isProportional(marks) || spot.isStraight) byX = byY = Math.max(factors[0] ?? 0, factors[1] ?? 0) || 1;
    const [x, y] = [origin[0] + (held[0] - origin[0]) * byX, origin[1] + (held[1] - origin[1]) * byY];
    snapping.guide({ x0: x, y0: y, x1: x, y1: y });
    const [left, stretch] = [editor.stillChangeable(marks), { corner: opposite, byX, byY }];
    const brief = recipe("stretch", left, { x: origin[0], y: origin[1], ...stretch });
    propose(editor, stretching(editor, left, { origin, ...stretch }, marks.length === 1), { brief });
  }

  return { drag, draw: (context) => snapping.draw(context) };
}

/** The marks turn as far as the pointer goes around their middle. @param {EditorState} editor @param {Shown[]} marks @param {Extent} extent @param {Spot} from @returns {Gesture} */
function rotator(editor, marks, { box, turn }, from) {
  const centre = middleOf(box);
  const hundredths = (/** @type {number} */ radians) => Math.round((radians * WHOLE_TURN) / (2 * Math.PI));
  const angleOf = (/** @type {Spot} */ { x, y }) => Math.atan2(y - centre[1], x - centre[0]);
  return {
    drag(spot) {
      const step = spot.isStraight ? STEP : 1;
      const to = Math.round(hundredths(turn + angleOf(spot) - angleOf(from)) / step) * step;
      const [left, by] = [editor.stillChangeable(marks), to - hundredths(turn)];
      propose(editor, rotating(editor, left, centre, by), { brief: recipe("rotate", left, { x: centre[0], y: centre[1], by }) });
    },
  };
}
