// Reorders, groups, locks, rotates, aligns and distributes the selection.

import { mayChangeMark } from "../client/edit_rules.js";
import { keyOf, TARGETS_MAX } from "../core/operations.js";
import { groupOf } from "../geometry/groups.js";
import { rotateSelection } from "./quarter_turn.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const RANK_MAX = 2 ** 52 - 1;

/** Where marks go that are aligned: how far, of their box and the box around all. @type {Record<string, (box: Box, all: Box) => [dx: number, dy: number]>} */
const ALIGNED = {
  "align-left": (box, all) => [all.x0 - box.x0, 0],
  "align-centre": (box, all) => [(all.x0 + all.x1 - box.x0 - box.x1) / 2, 0],
  "align-right": (box, all) => [all.x1 - box.x1, 0],
  "align-top": (box, all) => [0, all.y0 - box.y0],
  "align-middle": (box, all) => [0, (all.y0 + all.y1 - box.y0 - box.y1) / 2],
  "align-bottom": (box, all) => [0, all.y1 - box.y1],
};

/** @param {EditorState} editor @param {string} what */
export function arrange(editor, what) {
  const { selected, stage, board } = editor;
  const marks = editor.marksOf(selected);
  if (!marks.length || editor.isReadOnly) return;
  const set = (/** @type {import("../core/types.d.ts").Values} */ values) => editor.change(selected, (targets) => ({ kind: "arrange", targets, ...values }));
  if (what === "front") set({ rank: Math.min(board.replica.nextLamport, RANK_MAX) });
  else if (what === "back") set({ rank: Math.max(lowest(stage.scene.marks()) - 1, -RANK_MAX) });
  else if (what === "group") {
    set({ group: 1 });
    if (marks.length > TARGETS_MAX) editor.say(`A group holds ${TARGETS_MAX} objects, so these became several groups. A frame holds any number.`);
  } else if (what === "ungroup") set({ group: 0 });
  else if (what === "frame") {
    const boxes = marks.flatMap((shown) => (shown.operation.kind === "shape" && shown.operation.form === "rectangle" ? keyOf(shown.operation) : []));
    const isFrame = marks.every(({ features }) => features?.values.frame);
    editor.change(boxes, (targets) => ({ kind: "arrange", targets, frame: isFrame ? 0 : 1 }));
    editor.say(!boxes.length ? "Only a rectangle can be a frame." : isFrame ? "This is a plain rectangle again." : "This is now a frame. Its contents move with it. Press Enter to name it.");
  } else if (what === "lock") {
    const isLocked = marks.every(({ features }) => features?.values.locked);
    // The editor says instead why it has left marks out.
    const isAllowed = marks.every(({ operation }) => mayChangeMark(board, operation));
    set({ locked: isLocked ? 0 : 1 });
    if (isAllowed) editor.say(isLocked ? "Unlocked." : "Locked.");
  } else if (what === "turn") rotateSelection(editor);
  else if (what.startsWith("spread")) distribute(editor, unitsOf(editor, marks), what === "spread-across" ? 0 : 1);
  else {
    const all = stage.around(selected);
    const offset = ALIGNED[what];
    if (all && offset) apply(editor, editor.placing(unitsOf(editor, marks).flatMap(({ keys, box }) => moves(editor, keys, offset(box, all)))));
  }
}

/** Marks that move as one: a group, a frame with its contents, or a single mark. @typedef {{keys: string[], box: Box}} Unit */

/** @param {EditorState} editor @param {Shown[]} marks @returns {Unit[]} */
function unitsOf(editor, marks) {
  const { stage } = editor;
  /** The name of its unit, by the key of a mark. */
  const names = new Map(marks.filter((shown) => !isBound(shown) || groupOf(shown)).map((shown) => [keyOf(shown.operation), groupOf(shown) || keyOf(shown.operation)]));
  // The largest frame first: a frame within it goes with it.
  const widthOf = (/** @type {string} */ key) => (({ x0, x1 }) => x1 - x0)(/** @type {Box} */ (stage.scene.boxOf(key)));
  const taken = new Set();
  for (const [key, name] of [...names].sort(([one], [other]) => widthOf(other) - widthOf(one))) {
    if (taken.has(key)) continue;
    for (const inner of editor.carried([key])) {
      names.set(inner, name);
      taken.add(inner);
    }
  }
  /** @type {Map<string, string[]>} */
  const units = new Map();
  for (const [key, name] of names) if (!units.get(name)?.push(key)) units.set(name, [key]);
  return [...units.values()].map((keys) => ({ keys, box: /** @type {Box} */ (stage.around(keys)) }));
}

/** A bound line follows its shapes by itself. @param {Shown} shown */
const isBound = ({ features }) => Boolean(features?.start || features?.end);

/** Makes the gaps equal; the outermost units stay. @param {EditorState} editor @param {Unit[]} units @param {0 | 1} axis */
function distribute(editor, units, axis) {
  const [low, high] = axis ? /** @type {const} */ (["y0", "y1"]) : /** @type {const} */ (["x0", "x1"]);
  const row = units.toSorted((one, other) => one.box[low] + one.box[high] - other.box[low] - other.box[high]);
  const [first, last] = [row[0], row.at(-1)];
  if (!first || !last || row.length < 3) return editor.say("Select at least three objects to distribute them.");
  const filled = row.reduce((sum, { box }) => sum + box[high] - box[low], 0);
  const gap = (last.box[high] - first.box[low] - filled) / (row.length - 1);
  let next = first.box[low];
  apply(editor, editor.placing(row.flatMap(({ keys, box }) => {
    const by = next - box[low];
    next += box[high] - box[low] + gap;
    return moves(editor, keys, axis ? [0, by] : [by, 0]);
  })));
}

/** @param {EditorState} editor @param {string[]} keys @param {[number, number]} offset */
function moves(editor, keys, offset) {
  const [dx = 0, dy = 0] = offset.map(Math.round);
  return dx || dy ? editor.movable(keys).map((shown) => ({ shown, dx, dy })) : [];
}

/** @param {EditorState} editor @param {Body[]} bodies one undo step */
function apply(editor, bodies) {
  if (bodies.length) editor.board.doAll(bodies);
}

/** The rank of the lowest mark. @param {Iterable<Shown>} marks */
function lowest(marks) {
  let least = Infinity;
  for (const { operation, features } of marks) least = Math.min(least, features?.values.rank ?? operation.lamport);
  return least;
}
