// The handles of a selected line: its ends, its bends, and the dots that add a bend.

import { keyOf } from "../../core/operations.js";
import { isElbow } from "../../geometry/elbows.js";
import { distanceToSegment } from "../../geometry/hit_test.js";
import { highlight, targetFor } from "../anchoring.js";
import { withInnerEnds } from "../inner_ends.js";
import { propose } from "../proposals.js";
import { endsOnly, reshaping, settled, verticesOf } from "../routes.js";
import { Snapping } from "../snapping.js";

/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("../../geometry/boxes.js").Point} Point */
/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("./select.js").Gesture} Gesture */
/** @typedef {import("./select.js").Handle} Handle */

/** A line with more points is a curve, and has handles only at its ends. */
const VERTICES_MAX = 24;
/** A shorter segment has no room for a dot. */
const SEGMENT_MIN_PX = 56;
/** A bend that comes so near to the line between its neighbours goes. */
const STRAIGHT_PX = 4;
/** With Shift, a line runs in steps of 15°. */
const STEP = Math.PI / 12;

/** @param {EditorState} editor @param {Shown} line @returns {Handle[]} */
export function lineHandles(editor, line) {
  const points = isElbow(line) ? endsOnly(verticesOf(line)) : verticesOf(line);
  const mayBend = !isElbow(line) && points.length <= VERTICES_MAX;
  /** @param {Point[]} all @param {number} at @param {Handle["form"]} form @returns {Handle} */
  const handle = (all, at, form) => ({ point: /** @type {Point} */ (all[at]), form, cursor: "move", grab: (from) => vertexMover(editor, line, all, at, from) });
  const bends = points.slice(1, mayBend ? -1 : 1).map((_, at) => ({
    ...handle(points, at + 1, "round"),
    remove: () => void editor.board.doAll(settled(editor, reshaping(line, points.toSpliced(at + 1, 1)))),
  }));
  const dots = (mayBend && points.length < VERTICES_MAX ? points.slice(1) : []).flatMap(([x1, y1], at) => {
    const [x0, y0] = /** @type {Point} */ (points[at]);
    if (Math.hypot(x1 - x0, y1 - y0) < SEGMENT_MIN_PX * editor.pixel) return [];
    return handle(points.toSpliced(at + 1, 0, [(x0 + x1) / 2, (y0 + y1) / 2]), at + 1, "dot");
  });
  return [handle(points, 0, "square"), handle(points, points.length - 1, "square"), ...bends, ...dots];
}

/** The point at the same distance from another, in the nearest of the stepped directions. @param {Point} from @param {Point} to @returns {Point} */
export function stepped([x, y], [toX, toY]) {
  const turn = Math.round(Math.atan2(toY - y, toX - x) / STEP) * STEP;
  const far = Math.hypot(toX - x, toY - y);
  return [Math.round(x + far * Math.cos(turn)), Math.round(y + far * Math.sin(turn))];
}

/**
 * Drags one point of a line. An end binds to the shape that it is near.
 * @param {EditorState} editor @param {Shown} line @param {Point[]} points @param {number} at @param {Spot} from @returns {Gesture}
 */
function vertexMover(editor, line, points, at, from) {
  const snapping = new Snapping(editor);
  /** @type {import("../anchoring.js").Target | null} */
  let target = null;

  /** @param {Spot} spot */
  function drag(spot) {
    const [x, y] = /** @type {Point} */ (points[at]);
    /** @type {Point} */
    const held = [x + spot.x - from.x, y + spot.y - from.y];
    const to = spot.isStraight ? stepped(points[at ? at - 1 : 1] ?? held, held) : held;
    const isEnd = at === 0 || at === points.length - 1;
    const bodies = isEnd ? moveEnd(spot, to) : moveBend(spot, to);
    propose(editor, editor.stillChangeable([line]).length ? settled(editor, bodies) : []);
  }

  /** @param {CanvasRenderingContext2D} context */
  function draw(context) {
    snapping.draw(context);
    highlight(context, editor, target);
  }

  /** @param {Spot} spot @param {Point} to @returns {import("../../core/types.d.ts").Body[]} */
  function moveEnd(spot, to) {
    const { operation: { site, seq }, features } = line;
    const other = at ? features?.start : features?.end;
    const near = targetFor(editor, spot, to, points.at(at ? 0 : -1));
    target = near && other && keyOf(near.anchor) === keyOf(other) ? null : near;
    const end = snapping.snap(to, spot.isFree || spot.isStraight || target !== null);
    const bodies = reshaping(line, points.with(at, end));
    bodies.push({ kind: "bind", targets: [{ site, seq }], ends: at ? 2 : 1, anchor: target?.anchor ?? null });
    return withInnerEnds(editor, { site, seq }, bodies, at ? { end: target } : { start: target });
  }

  /** @param {Spot} spot @param {Point} to */
  function moveBend(spot, to) {
    const isStraight = !spot.isFree && distanceToSegment(...to, ...(points[at - 1] ?? to), ...(points[at + 1] ?? to)) < STRAIGHT_PX * editor.pixel;
    const bend = snapping.snap(to, spot.isFree || spot.isStraight || isStraight);
    return reshaping(line, isStraight ? points.toSpliced(at, 1) : points.with(at, bend));
  }

  return { drag, draw };
}
