// The operations that give a line other points, or a straight or right-angled route.

import { looksAfter } from "../client/trial.js";
import { bounded, keyOf } from "../core/operations.js";
import { middleOf, rotationOf, turned } from "../geometry/boxes.js";
import { isElbow, routeFieldsOf } from "../geometry/elbows.js";
import { boxOfPoints, isOpenLine, pairsOf, pointsOf } from "../geometry/shapes.js";
import { stamped } from "./proposals.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Point} Point */

/** @param {Shown} line @returns {"straight" | "elbow" | ""} empty for a line with bends of its own */
export const routeOf = (line) => (isElbow(line) ? "elbow" : pointsOf(line).length > 4 ? "" : "straight");

/** Makes the selected lines straight or right-angled. Their bends go. @param {EditorState} editor @param {"straight" | "elbow"} route */
export function reroute(editor, route) {
  const lines = editor.movable(editor.selected).filter(isOpenLine);
  const bodies = lines.flatMap((line) => [
    ...reshaping(line, endsOnly(verticesOf(line))),
    routing(line.operation, route, routeFieldsOf(line).inside),
  ]);
  if (bodies.length) editor.board.doAll(settled(editor, bodies));
}

/** @param {import("../core/types.d.ts").OpId} line @param {string} route @param {unknown} [inside] its inner ends, which stay @returns {Body} */
export const routing = ({ site, seq }, route, inside) => ({
  kind: "attach",
  targets: [{ site, seq }],
  key: "route",
  value: JSON.stringify({ route, inside }),
});

/** @param {Point[]} points */
export const endsOnly = (points) => points.toSpliced(1, points.length - 2);

/** The ends and bends of a line on the board. @param {Shown} line @returns {Point[]} */
export function verticesOf(line) {
  const middle = middleOf(boxOfPoints(pointsOf(line)));
  return pairsOf(pointsOf(line))
    .map((point) => turned(point, middle, rotationOf(line)))
    .map(([x, y]) => [x + line.dx, y + line.dy]);
}

/** @param {Shown} line @param {Point[]} vertices on the board @returns {Body[]} */
export function reshaping({ operation: { site, seq }, features, dx, dy }, vertices) {
  const targets = [{ site, seq }];
  const points = vertices.flatMap(([x, y]) => [x - dx, y - dy]).map(bounded);
  /** @type {Body} */
  const reshape = { kind: "reshape", targets, points, pressures: null };
  return features?.values.turn ? [reshape, { kind: "arrange", targets, turn: 0 }] : [reshape];
}

/**
 * The same operations, but each `reshape` stores the line as it will be drawn. Then bound ends do not pull the bends away,
 * and clients that know no routes draw an elbow too.
 * @param {EditorState} editor @param {Body[]} bodies @returns {Body[]}
 */
export function settled(editor, bodies) {
  const looks = looksAfter(editor.board.replica, editor.stage.bindings, stamped(editor, bodies));
  return bodies.map((body) => {
    const line = body.kind === "reshape" && body.targets[0] && looks.get(keyOf(body.targets[0]));
    if (!line || body.kind !== "reshape") return body;
    const drawn = Array.from(pointsOf(line));
    if (isElbow(line)) return { ...body, points: drawn };
    return { ...body, points: [...drawn.slice(0, 2), ...Array.from(body.points).slice(2, -2), ...drawn.slice(-2)] };
  });
}
