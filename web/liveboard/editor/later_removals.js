// Finds out which marks a person has deleted after a Restore.
//
// A Restore may want only some of the marks that one deletion removed. The server then undoes the whole deletion, and
// erases the unwanted marks again. This file calls such an erasure a "substitute": it stands for the first deletion,
// and is no new decision to delete.

import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";

/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */

/** The server makes its substitutes under sites that begin with these hex digits, which spell "keep". */
export const KEEPER = "6b656570";

/**
 * Those of the missing marks that nobody has deleted in the meantime.
 * @param {OpId[]} marks @param {Operation[]} operations all that are known, each once
 * @param {number} takenOverAt the clock at which the server undid the deletion of the marks
 */
export function withoutLaterRemovals(marks, operations, takenOverAt) {
  const substitutes = substitutesIn(operations);
  const rest = new Picture();
  for (const operation of operations) if (!substitutes.has(operation)) rest.add(operation);
  const known = new Set(rest.marks.map(keyOf));
  const counting = [...substitutes].filter((each) => !rest.isHidden(keyOf(each))).map(removalOf);
  const later = operations.filter((each) => isRemoval(each) && each.lamport > takenOverAt && !substitutes.has(each));
  const laterRemovals = later.map(removalOf);
  return marks.filter((mark) => {
    // A mark that is missing even without the substitutes was deleted by a person. If no operation of a mark is known, the server decides.
    if (known.has(keyOf(mark)) && !rest.get(keyOf(mark))) return false;
    // After a second Restore, the newest substitute may stand for a deletion that somebody made after the first Restore.
    const clocks = counting.filter(({ covers }) => covers(mark)).map(({ lamport }) => lamport);
    const newest = Math.max(0, ...clocks);
    return !laterRemovals.some(({ covers, lamport }) => lamport <= newest && covers(mark));
  });
}

/**
 * The server's substitutes, and the erasures that a tab prepares for the Undo of its Restore. The tab marks the latter by
 * switching them on before it first switches them off, which no Undo does.
 * @param {Operation[]} operations
 */
function substitutesIn(operations) {
  /** @type {Map<string, Operation & {kind: "visibility"}>} */
  const firstTurns = new Map();
  for (const turn of operations) {
    if (turn.kind !== "visibility") continue;
    for (const seq of turn.seqs) {
      const key = keyOf({ site: turn.site, seq });
      if (turn.seq < (firstTurns.get(key)?.seq ?? Infinity)) firstTurns.set(key, turn);
    }
  }
  const erasures = operations.filter(({ kind }) => kind === "erase");
  return new Set(erasures.filter((each) => each.site.startsWith(KEEPER) || firstTurns.get(keyOf(each))?.visible));
}

/** @param {Operation} operation */
export const isRemoval = ({ kind }) => kind === "erase" || kind === "clear";

/** @param {Operation} operation an erasure or a clearing @returns {{lamport: number, covers: (mark: OpId) => boolean}} */
function removalOf(operation) {
  const { lamport } = operation;
  const seen = new Map(operation.kind === "clear" ? operation.seen : []);
  const targets = operation.kind === "erase" ? operation.targets : [];
  const keys = new Set(targets.filter(({ ranges }) => ranges.length === 0).map(keyOf));
  return { lamport, covers: (mark) => keys.has(keyOf(mark)) || mark.seq <= (seen.get(mark.site) ?? 0) };
}
