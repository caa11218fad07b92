// Order, groups, locks, turns and rows: what is done to marks that are selected, by name.

import { keyOf } from "../core/operations.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const QUARTER = 9000;
const WHOLE_TURN = 36_000;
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
  const marks = [...selected].flatMap((key) => stage.scene.get(key) ?? []);
  if (!marks.length || !editor.canEdit) return;
  const set = (/** @type {import("../core/types.d.ts").Values} */ values) => editor.change(selected, (targets) => ({ kind: "arrange", targets, ...values }));
  if (what === "front") set({ rank: Math.min(board.replica.nextLamport, RANK_MAX) });
  else if (what === "back") set({ rank: Math.max(lowest(stage.scene.marks()) - 1, -RANK_MAX) });
  else if (what === "group") set({ group: 1 });
  else if (what === "ungroup") set({ group: 0 });
  else if (what === "frame") {
    const boxes = marks.flatMap((shown) => (shown.operation.kind === "shape" && shown.operation.form === "rectangle" ? keyOf(shown.operation) : []));
    const isFrame = marks.every(({ features }) => features?.values.frame);
    editor.change(boxes, (targets) => ({ kind: "arrange", targets, frame: isFrame ? 0 : 1 }));
    editor.say(!boxes.length ? "Only a rectangle can be a frame." : isFrame ? "No frame any more." : "A frame: it takes along what lies in it. Enter gives it a title.");
  } else if (what === "lock") {
    const isLocked = marks.every(({ features }) => features?.values.locked);
    set({ locked: isLocked ? 0 : 1 });
    editor.say(isLocked ? "Unlocked." : "Locked: it stays as it is until somebody unlocks it.");
  } else if (what === "turn") {
    const turns = marks.map((shown) => ({ shown, turn: ((shown.features?.values.turn ?? 0) + QUARTER) % WHOLE_TURN }));
    doFor(editor, turns, ({ turn }) => String(turn), ({ turn }) => ({ kind: "arrange", turn }));
  } else if (what.startsWith("spread")) spread(editor, marks, what === "spread-across" ? 0 : 1);
  else {
    const all = stage.around(selected);
    const place = ALIGNED[what];
    if (all && place) shift(editor, marks.map((shown) => ({ shown, by: place(boxIn(editor, shown), all) })));
  }
}

/** Makes the gaps between marks equal; the outermost stay. @param {EditorState} editor @param {Shown[]} marks @param {0 | 1} axis */
function spread(editor, marks, axis) {
  const [low, high] = axis ? /** @type {const} */ (["y0", "y1"]) : /** @type {const} */ (["x0", "x1"]);
  const row = marks.map((shown) => ({ shown, box: boxIn(editor, shown) })).sort((one, other) => one.box[low] + one.box[high] - other.box[low] - other.box[high]);
  const [first, last] = [row[0], row.at(-1)];
  if (!first || !last || row.length < 3) return;
  const filled = row.reduce((sum, { box }) => sum + box[high] - box[low], 0);
  const gap = (last.box[high] - first.box[low] - filled) / (row.length - 1);
  let next = first.box[low];
  shift(editor, row.map(({ shown, box }) => {
    const by = next - box[low];
    next += box[high] - box[low] + gap;
    return { shown, by: axis ? [0, by] : [by, 0] };
  }));
}

/** @param {EditorState} editor @param {{shown: Shown, by: number[]}[]} moves */
function shift(editor, moves) {
  const far = moves.map(({ shown, by }) => ({ shown, dx: Math.round(by[0] ?? 0), dy: Math.round(by[1] ?? 0) })).filter(({ dx, dy }) => dx || dy);
  doFor(editor, far, ({ dx, dy }) => `${dx} ${dy}`, ({ dx, dy }) => ({ kind: "move", dx, dy }));
}

/**
 * One step of as many operations as there are different ones.
 * @template {{shown: Shown}} T
 * @param {EditorState} editor @param {T[]} items @param {(item: T) => string} nameOf equal for those that share an operation @param {(item: T) => any} bodyOf without its targets
 */
function doFor(editor, items, nameOf, bodyOf) {
  /** @type {Map<string, T[]>} */
  const groups = new Map();
  for (const item of items) groups.set(nameOf(item), [...(groups.get(nameOf(item)) ?? []), item]);
  const bodies = [...groups.values()].flatMap((group) => {
    const [item] = group;
    return item ? editor.bodiesOf(group.map(({ shown }) => keyOf(shown.operation)), (targets) => ({ ...bodyOf(item), targets })) : [];
  });
  if (bodies.length) editor.board.doAll(bodies);
}

/** @param {EditorState} editor @param {Shown} shown */
const boxIn = (editor, { operation }) => /** @type {Box} */ (editor.stage.scene.boxOf(keyOf(operation)));

/** The rank of the lowest mark. @param {Iterable<Shown>} marks */
function lowest(marks) {
  let least = Infinity;
  for (const { operation, features } of marks) least = Math.min(least, features?.values.rank ?? operation.lamport);
  return least;
}
