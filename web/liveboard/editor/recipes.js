// A recipe says in a few numbers what a gesture does to marks. It replaces a preview that would be too long.

import { fieldsOf } from "../client/attachments.js";
import { COORDINATE_MAX, idOf, keyOf } from "../core/operations.js";
import { copiesOf, making, shifted } from "./clipboard.js";
import { rotating, stretching } from "./transforms.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {Record<string, number>} Numbers */

/** From one edge of the board to the other. */
const NUMBER_MAX = 2 * COORDINATE_MAX;

/** By name, the operations of a recipe. @type {Map<string, (editor: EditorState, marks: Shown[], numbers: Numbers, first: Operation) => Body[]>} */
const RECIPES = new Map([
  [
    "stretch",
    (editor, marks, { x = 0, y = 0, corner = 0, byX = 1, byY = 1 }) =>
      stretching(editor, marks, { origin: [x, y], corner: corner & 3, byX, byY }, false),
  ],
  ["rotate", (editor, marks, { x = 0, y = 0, by = 0 }) => rotating(editor, marks, [x, y], by)],
  [
    "copy",
    (editor, marks, { dx = 0, dy = 0 }, { site, seq }) =>
      making(
        { identity: { site }, seq: seq - 1 },
        copiesOf(editor, marks).map((body) => shifted(body, dx, dy)),
      ),
  ],
]);

/**
 * A recipe travels as an attachment.
 * @param {"stretch" | "rotate" | "copy"} key @param {Shown[]} marks sorted as targets are @param {Numbers} numbers
 * @returns {Body}
 */
export function recipe(key, marks, numbers) {
  const targets = marks.map(idOf);
  return { kind: "attach", targets, key, value: JSON.stringify(numbers) };
}

/** A colleague's preview, with the operations in place of a recipe. @param {EditorState} editor @param {Operation[]} preview @returns {Operation[]} */
export function expanded(editor, preview) {
  const [first] = preview;
  const make = first?.kind === "attach" && RECIPES.get(first.key);
  if (!make) return preview;
  const numbers = fieldsOf(first.value);
  const marks = editor.marksOf(first.targets.map(keyOf));
  const isSound = Object.values(numbers).every((each) => typeof each === "number" && Math.abs(each) <= NUMBER_MAX);
  if (!isSound || !marks.length) return [];
  const { site, seq, lamport } = first;
  const bodies = make(editor, marks, /** @type {Numbers} */ (numbers), first);
  return bodies.map((body, at) => ({ ...body, site, seq: seq + at, lamport: lamport + at }));
}
