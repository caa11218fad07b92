// Copy and duplicate: marks as the text of a board file.

import { keyOf } from "../core/operations.js";
import { exportBoard, importBoard } from "../client/board_file.js";
import { OWN, withSettings } from "../client/settings.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Mark} Mark */

const SHIFT_UNITS = 160;

/** What is selected, the lowest first. @param {EditorState} editor */
export function chosen({ stage, selected }) {
  const marks = stage.scene.in(stage.around(selected) ?? { x0: 0, y0: 0, x1: 0, y1: 0 });
  return marks.filter(({ operation }) => selected.has(keyOf(operation)));
}

/** Marks as the text of a board file. @param {EditorState} editor @param {import("../core/types.d.ts").Shown[]} marks @param {Map<string, Uint8Array>} [files] of their images */
export function textOf({ board: { title, replica } }, marks, files) {
  return JSON.stringify(exportBoard({ shown: () => marks }, { title, rev: replica.rev, digest: replica.saved.digest }, files));
}

/** Makes what is selected once more, elsewhere. @param {EditorState} editor @param {number} [dx] @param {number} [dy] in units */
export function duplicate(editor, dx = SHIFT_UNITS, dy = SHIFT_UNITS) {
  put(editor, importBoard(textOf(editor, chosen(editor))).bodies.map((body) => shifted(body, dx, dy)));
}

/** Makes marks, and selects them. @param {EditorState} editor @param {Body[]} bodies */
export function put(editor, bodies) {
  if (!bodies.length) return;
  const keys = editor.board.doAll(withSettings(bodies, editor.board.replica).filter((body) => body.kind !== "attach" || OWN.includes(body.key)));
  editor.choose("select");
  editor.select(keys.slice(0, bodies.length));
}

/** The same mark elsewhere. @template {Mark} T @param {T} body @param {number} dx @param {number} dy @returns {T} */
export function shifted(body, dx, dy) {
  const pointsAt = (/** @type {ArrayLike<number>} */ points) => Array.from(points, (value, at) => value + (at % 2 ? dy : dx));
  const set = body.set?.points && { set: { ...body.set, points: pointsAt(body.set.points) } };
  if (body.kind === "stroke") return { ...body, points: pointsAt(body.points) };
  if (body.kind === "shape") return { ...body, ...set, x0: body.x0 + dx, y0: body.y0 + dy, x1: body.x1 + dx, y1: body.y1 + dy };
  return { ...body, x: body.x + dx, y: body.y + dy };
}

/** The middle of where marks begin and end. @param {Mark[]} bodies @returns {[number, number]} */
export function middleOf(bodies) {
  let [x0, y0, x1, y1] = [Infinity, Infinity, -Infinity, -Infinity];
  const take = (/** @type {number} */ x, /** @type {number} */ y) => {
    [x0, y0, x1, y1] = [Math.min(x0, x), Math.min(y0, y), Math.max(x1, x), Math.max(y1, y)];
  };
  for (const body of bodies) {
    if (body.kind === "stroke" || body.kind === "shape") {
      const points = body.kind === "stroke" ? body.points : (body.set?.points ?? [body.x0, body.y0, body.x1, body.y1]);
      for (let at = 0; at < points.length; at += 2) take(Number(points[at]), Number(points[at + 1]));
    } else {
      take(body.x, body.y);
      take(body.x + body.width, body.y + ("height" in body ? body.height : 0));
    }
  }
  return [(x0 + x1) / 2, (y0 + y1) / 2];
}
