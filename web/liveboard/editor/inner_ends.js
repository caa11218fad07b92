// The operations that let the ends of a line stay inside the pictures and large shapes that they are tied to.

import { looksAfter } from "../client/trial.js";
import { idOf, keyOf } from "../core/operations.js";
import { endsInside } from "../geometry/bindings.js";
import { routeFieldsOf } from "../geometry/elbows.js";
import { stamped } from "./proposals.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {"start" | "end"} EndName */

/** @type {EndName[]} */
const ENDS = ["start", "end"];

/**
 * Completes the operations that draw a line or move its end.
 * @param {EditorState} editor @param {import("../core/types.d.ts").OpId} id of the line @param {Body[]} bodies
 * @param {Partial<Record<EndName, import("./anchoring.js").Target | null>>} targets of the ends that the gesture sets
 * @returns {Body[]}
 */
export function withInnerEnds(editor, id, bodies, targets) {
  const line = looksAfter(editor.board.replica, editor.stage.bindings, stamped(editor, bodies)).get(keyOf(id));
  if (!line) return bodies;
  const inner = ENDS.filter((name) => (name in targets ? targets[name]?.isInside : endsInside(line, name)));
  const { inside: before, ...route } = routeFieldsOf(line);
  if (!inner.length) return before ? [...bodies, attaching(line, "route", route)] : bodies;
  const places = inner.map((name) => [name, [line.features?.[name]?.x, line.features?.[name]?.y]]);
  return [...bodies, attaching(line, "route", { ...route, inside: Object.fromEntries(places) })];
}

/** @param {Shown} line @param {string} key @param {object} value @returns {Body} */
const attaching = (line, key, value) => ({ kind: "attach", targets: [idOf(line)], key, value: JSON.stringify(value) });
