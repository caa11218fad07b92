// Computes the operations that change a board back to an earlier picture.

import { checked, marksOf } from "../client/board_file.js";
import { operationsOf } from "../client/settings.js";
import { COORDINATE_MAX, keyOf, RANGES_MAX, TARGETS_MAX } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { BoxIndex } from "../geometry/box_index.js";
import { boxOf } from "../geometry/boxes.js";
import { groupOf } from "../geometry/groups.js";
import { resized } from "../geometry/scaling.js";
import { pointsOf } from "../geometry/shapes.js";
import { textEdits } from "./text_diff.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Erased} Erased */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Range} Range */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const STYLE = /** @type {const} */ (["color", "size", "opacity", "fill"]);
const VALUES = /** @type {const} */ (["locked", "turn", "letters", "dash", "heads", "frame"]);

/**
 * Marks that still exist keep their identity, and with it their author and comments. Deleted marks are drawn again.
 * @param {import("../client/replica.js").Replica} replica must make the operations next, in this order
 * @param {Iterable<Shown>} wanted the lowest first
 * @param {(shown: Shown) => import("../geometry/boxes.js").Box} placeOf
 * @returns {Body[]}
 */
export function restoring(replica, wanted, placeOf) {
  const { picture } = replica;
  const { stack, kept, redrawn, names } = restack(replica, wanted, placeOf);
  const keys = new Set(kept.map(({ mark }) => keyOf(mark.operation)));
  /** @type {Erased[]} */
  const erased = [...picture.shown()].filter(({ operation }) => !keys.has(keyOf(operation))).map((mark) => ({ ...idOf(mark), ranges: [] }));
  /** Targets by the JSON of their change. @type {Map<string, OpId[]>} */
  const changes = new Map();
  /** @type {Map<string, OpId[]>} */
  const groups = new Map();
  const regrouped = new Set(redrawn.map(({ set }) => set.groupName));
  for (const { id, set } of redrawn) if (set.groupName) collect(groups, set.groupName, id);
  for (const { there, mark } of kept) {
    if (mark.removed.join() !== there.removed.join()) erased.push({ ...idOf(mark), ranges: mark.removed });
    for (const body of changed(there, mark, names)) collect(changes, JSON.stringify(body), idOf(mark));
    if (groupOf(mark)) collect(groups, groupOf(mark), idOf(mark));
    if (groupOf(mark) !== groupOf(there)) regrouped.add(groupOf(mark));
  }
  return [
    ...stack,
    ...redrawn.flatMap(({ id, set }) => operationsOf(set, id, names)),
    ...inParts(erased, (targets) => ({ kind: "erase", targets })),
    ...[...changes].flatMap(([body, ids]) => inParts(ids, (targets) => ({ ...JSON.parse(body), targets }))),
    ...kept.flatMap(({ there, mark }) => reshaped(there, mark)),
    ...kept.flatMap(({ there, mark }) => (textOf(there) === textOf(mark) ? [] : textEdits(idOf(mark), picture.letters(keyOf(mark.operation)), textOf(mark)))),
    ...[...groups].flatMap(([name, ids]) => (regrouped.has(name) ? inParts(ids, (targets) => ({ kind: "arrange", targets, group: 1 })) : [])),
  ];
}

/**
 * Draws deleted marks again. They land on top, so every mark that covered one is raised after it.
 * @param {import("../client/replica.js").Replica} replica @param {Iterable<Shown>} wanted @param {(shown: Shown) => import("../geometry/boxes.js").Box} placeOf
 */
function restack({ picture, identity: { site }, seq, nextLamport }, wanted, placeOf) {
  /** @type {Body[]} */
  const stack = [];
  const kept = [];
  const redrawn = [];
  /** The id that each wanted mark will have, by its old key. @type {Map<string, OpId>} */
  const names = new Map();
  const raised = new BoxIndex();
  for (const mark of wanted) {
    const key = keyOf(mark.operation);
    const there = picture.get(key);
    const box = placeOf(mark);
    if (there && canTurnInto(there, mark)) {
      kept.push({ there, mark });
      names.set(key, idOf(mark));
      if (!differs(there, mark, "rank") && !raised.meeting(box).size) continue;
      stack.push({ kind: "arrange", targets: [idOf(mark)], rank: nextLamport + stack.length });
    } else {
      // `checked` drops a mark that was moved beyond the largest coordinate.
      for (const { set, ...body } of marksOf(mark).flatMap((piece) => checked(piece) ?? [])) {
        const id = { site, seq: seq + stack.push(body) };
        redrawn.push({ id, set: { ...set, ...(mark.features?.values.locked && { locked: 1 }) } });
        names.set(key, id);
      }
    }
    raised.set(key, box);
  }
  return { stack, kept, redrawn, names };
}

/** @param {Map<string, OpId[]>} lists @param {string} name @param {OpId} id */
function collect(lists, name, id) {
  if (!lists.has(name)) lists.set(name, []);
  lists.get(name)?.push(id);
}

/**
 * Undoes a step, or does it again, when that cannot be said under its own site any more.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Turn} turn
 */
export function undoByRestoring({ board, stage }, { sites, visible }) {
  const { saved, unsaved } = board.replica;
  const step = new Map(Object.entries(sites).map(([site, seqs]) => [site, new Set(seqs)]));
  const isLeftOut = (/** @type {import("../core/types.d.ts").Operation} */ operation) => {
    const seqs = step.get(operation.site);
    if (!visible) return seqs?.has(operation.seq);
    return operation.kind === "visibility" && operation.seqs.some((seq) => seqs?.has(seq));
  };
  const wanted = new Picture();
  for (const { operation } of [...saved.entries, ...unsaved]) if (!isLeftOut(operation)) wanted.add(operation);
  const bodies = restoring(board.replica, wanted.shown(), (shown) => boxOf(shown, stage.measure));
  if (!bodies.length) return;
  board.doAll(bodies);
  if (!visible) board.undoHistory.tookBack();
}

/** The operations, without targets, that change a mark back. @param {Shown} there @param {Shown} mark @param {Map<string, OpId>} names @returns {object[]} */
function changed(there, mark, names) {
  const bodies = [];
  const [dx, dy] = [mark.dx - there.dx, mark.dy - there.dy];
  if (dx || dy) bodies.push({ kind: "move", dx, dy });
  const style = STYLE.filter((field) => mark[field] !== there[field]).map((field) => [field, mark[field]]);
  if (style.length) bodies.push({ kind: "restyle", ...Object.fromEntries(style) });
  for (const name of VALUES) if (valueOf(mark, name) !== valueOf(there, name)) bodies.push({ kind: "arrange", [name]: valueOf(mark, name) });
  if (groupOf(there) && !groupOf(mark)) bodies.push({ kind: "arrange", group: 0 });
  for (const [ends, name] of /** @type {const} */ ([[1, "start"], [2, "end"]])) {
    const old = mark.features?.[name];
    const anchor = old ? { ...old, ...names.get(keyOf(old)) } : null;
    if (JSON.stringify(anchor) !== JSON.stringify(there.features?.[name] ?? null)) bodies.push({ kind: "bind", ends, anchor });
  }
  return bodies;
}

/** @param {Shown} there @param {Shown} mark @returns {Body[]} */
function reshaped(there, mark) {
  if (!differs(there, mark, "box") && !differs(there, mark, "points")) return [];
  if (there.features?.points || mark.features?.points) return [{ kind: "reshape", targets: [idOf(mark)], points: pointsOf(mark), pressures: null }];
  return resized([mark]).slice(0, 1);
}

/** @param {Shown} shown @param {typeof VALUES[number]} name */
const valueOf = ({ operation, features }, name) => features?.values[name] ?? (name === "heads" && "form" in operation && operation.form === "arrow" ? 2 : 0);

/** @param {Shown} shown */
const textOf = ({ operation, features }) => (operation.kind === "text" ? operation.text : (features?.words ?? ""));

/** Whether the mark can be changed back in place. @param {Shown} there @param {Shown} mark */
function canTurnInto(there, mark) {
  const far = Math.max(Math.abs(mark.dx - there.dx), Math.abs(mark.dy - there.dy));
  return far <= COORDINATE_MAX && !(mark.operation.kind === "stroke" && differs(there, mark, "points")) && mark.removed.length <= RANGES_MAX && isWithin(there.removed, mark.removed);
}

/** Whether different operations set this property. @param {Shown} one @param {Shown} other @param {string} name */
const differs = (one, other, name) => JSON.stringify(one.features?.by[name]) !== JSON.stringify(other.features?.by[name]);

/** Whether all points of some ranges are in others; neither touch among themselves. @param {Range[]} inner @param {Range[]} outer */
const isWithin = (inner, outer) => inner.every(([start, length]) => outer.some(([from, size]) => from <= start && start + length <= from + size));

/** @template {OpId} T @param {T[]} targets @param {(part: T[]) => Body} bodyOf @returns {Body[]} */
function inParts(targets, bodyOf) {
  const sorted = targets.sort((one, other) => (one.site === other.site ? one.seq - other.seq : one.site < other.site ? -1 : 1));
  const bodies = [];
  for (let at = 0; at < sorted.length; at += TARGETS_MAX) bodies.push(bodyOf(sorted.slice(at, at + TARGETS_MAX)));
  return bodies;
}

/** @param {Shown} shown @returns {OpId} */
const idOf = ({ operation: { site, seq } }) => ({ site, seq });
