// What turns a picture back into an earlier one: the fewest operations of one's own that make it look so again. No I/O.

import { checked, marksOf } from "../client/board_file.js";
import { withSettings } from "../client/settings.js";
import { COORDINATE_MAX, keyOf, RANGES_MAX, TARGETS_MAX } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { BoxIndex } from "../geometry/box_index.js";
import { boxOf } from "../geometry/boxes.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Erased} Erased */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Range} Range */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const STYLE = /** @type {const} */ (["color", "size", "opacity", "fill"]);

/**
 * Marks that are still there are moved and restyled back, and keep their author. What is gone is drawn anew, on top; so is
 * what lay above it, or the two would change places.
 * @param {{get: (key: string) => Shown | undefined, shown: () => Iterable<Shown>}} now
 * @param {Iterable<Shown>} wanted the lowest first
 * @param {(shown: Shown) => import("../geometry/boxes.js").Box} placeOf where a mark is
 * @returns {Body[]} in the order in which they are to be done
 */
export function restoring(now, wanted, placeOf) {
  /** @type {Set<string>} */
  const kept = new Set();
  /** @type {Shown[]} */
  const drawn = [];
  const covered = new BoxIndex();
  /** @type {Erased[]} */
  const rubbed = [];
  /** @type {Map<string, {body: Body, targets: OpId[]}>} */
  const changes = new Map();
  for (const mark of wanted) {
    const key = keyOf(mark.operation);
    const there = now.get(key);
    const box = placeOf(mark);
    const [lower] = covered.meeting(box);
    if (!there || lower || !canTurnInto(there, mark)) {
      drawn.push(mark);
      covered.set(key, box);
      continue;
    }
    kept.add(key);
    const target = idOf(mark);
    if (mark.removed.join() !== there.removed.join()) rubbed.push({ ...target, ranges: mark.removed });
    for (const body of changed(there, mark)) {
      const name = JSON.stringify(body);
      const group = changes.get(name) ?? { body, targets: /** @type {OpId[]} */ ([]) };
      changes.set(name, group);
      group.targets.push(target);
    }
  }
  const gone = [...now.shown()].filter(({ operation }) => !kept.has(keyOf(operation)));
  const erased = [...rubbed, ...gone.map((mark) => ({ ...idOf(mark), ranges: [] }))];
  return [
    ...inParts(erased, (targets) => /** @type {Body} */ ({ kind: "erase", targets })),
    ...[...changes.values()].flatMap(({ body, targets }) => inParts(targets, (part) => /** @type {Body} */ ({ ...body, targets: part }))),
    // One that was moved beyond the edge of all boards cannot be drawn there.
    ...drawn.flatMap(marksOf).flatMap((mark) => checked(mark) ?? []),
  ];
}

/**
 * Undoes a step, or does it again, when that cannot be said under its own site any more.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Turn} turn
 */
export function undoByRestoring({ board, stage }, { sites, visible }) {
  const { saved, unsaved, picture } = board.replica;
  const step = new Map(Object.entries(sites).map(([site, seqs]) => [site, new Set(seqs)]));
  const isLeftOut = (/** @type {import("../core/types.d.ts").Operation} */ operation) => {
    const seqs = step.get(operation.site);
    if (!visible) return seqs?.has(operation.seq);
    return operation.kind === "visibility" && operation.seqs.some((seq) => seqs?.has(seq));
  };
  const wanted = new Picture();
  for (const { operation } of [...saved.entries, ...unsaved]) if (!isLeftOut(operation)) wanted.add(operation);
  const bodies = restoring(picture, wanted.shown(), (shown) => boxOf(shown, stage.measure));
  if (!bodies.length) return;
  board.doAll(withSettings(bodies, board.replica));
  if (!visible) board.undoHistory.tookBack();
}

/** How a mark is moved and restyled into what it was, without its targets. @param {Shown} there @param {Shown} mark @returns {any[]} */
function changed(there, mark) {
  const bodies = [];
  const [dx, dy] = [mark.dx - there.dx, mark.dy - there.dy];
  if (dx || dy) bodies.push({ kind: "move", dx, dy });
  const style = STYLE.filter((field) => mark[field] !== there[field]).map((field) => [field, mark[field]]);
  if (style.length) bodies.push({ kind: "restyle", ...Object.fromEntries(style) });
  return bodies;
}

/** Whether moving, restyling and erasing can make a mark what it was. @param {Shown} there @param {Shown} mark */
function canTurnInto(there, mark) {
  const far = Math.max(Math.abs(mark.dx - there.dx), Math.abs(mark.dy - there.dy));
  return far <= COORDINATE_MAX && settingOf(there) === settingOf(mark) && mark.removed.length <= RANGES_MAX && isWithin(there.removed, mark.removed);
}

/** By which operations its properties were set. @param {Shown} shown */
const settingOf = ({ features }) => JSON.stringify(features?.by ?? {});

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
