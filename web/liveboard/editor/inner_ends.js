// The operations that let the ends of a line stay inside the pictures and large shapes that they are tied to.

import { extraStyle } from "../client/attachments.js";
import { looksAfter } from "../client/trial.js";
import { idOf, keyOf } from "../core/operations.js";
import { endsInside } from "../geometry/bindings.js";
import { isElbow, routeFieldsOf } from "../geometry/elbows.js";
import { stamped } from "./proposals.js";
import { verticesOf } from "./routes.js";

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
  /** @param {Body[]} all */
  const lineAfter = (all) =>
    looksAfter(editor.board.replica, editor.stage.bindings, stamped(editor, all)).get(keyOf(id));
  const line = lineAfter(bodies);
  if (!line) return bodies;
  const inner = ENDS.filter((name) => (name in targets ? targets[name]?.isInside : endsInside(line, name)));
  const { inside: before, ...route } = routeFieldsOf(line);
  if (!inner.length) return before ? [...bodies, attaching(line, "route", route)] : bodies;
  const places = inner.map((name) => [name, [line.features?.[name]?.x, line.features?.[name]?.y]]);
  const marking = attaching(line, "route", { ...route, inside: Object.fromEntries(places) });
  if (isElbow(line) || id.site !== editor.board.replica.identity.site) return [...bodies, marking];

  // A page of 0.3.0 stops each end at the outline, less the gap in the line's style. A negative gap takes its end inside too.
  const style = extraStyle(line);
  const atOutlines = lineAfter([...bodies, attaching(line, "route", route), attaching(line, "style", {})]);
  const atPlaces = lineAfter([...bodies, marking]);
  const gaps = { ...Object(style.gaps) };
  for (const name of inner) {
    const [outerX, outerY] = tipOf(atOutlines ?? line, name);
    const [innerX, innerY] = tipOf(atPlaces ?? line, name);
    const depth = Math.round(Math.hypot(innerX - outerX, innerY - outerY));
    gaps[name] = [line.features?.[name]?.x, line.features?.[name]?.y, -depth];
  }
  return [...bodies, marking, attaching(line, "style", { ...style, gaps })];
}

/** @param {Shown} line @param {string} key @param {object} value @returns {Body} */
const attaching = (line, key, value) => ({ kind: "attach", targets: [idOf(line)], key, value: JSON.stringify(value) });

/** @param {Shown} line @param {EndName} name */
const tipOf = (line, name) => verticesOf(line).at(name === "start" ? 0 : -1) ?? [0, 0];
