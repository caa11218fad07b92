// Tells the erasures that only continue a deletion from the deletions that somebody has made after a Restore.

import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";

/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */

/** The site under which the server erases the rest of a removal begins with "keep". */
const KEEPER = "6b656570";

/**
 * Those of the missing marks that nobody has deleted in the meantime.
 * @param {OpId[]} marks @param {Operation[]} operations all that are known, each once
 * @param {number} takenOverAt the clock at which the server took the marks' removal back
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
    // The server says what has become of a mark that the archive lacks.
    if (known.has(keyOf(mark)) && !rest.get(keyOf(mark))) return false;
    // A second Restore has taken a later deletion back, and its substitute continues that one.
    const clocks = counting.filter(({ covers }) => covers(mark)).map(({ lamport }) => lamport);
    const newest = Math.max(0, ...clocks);
    return !laterRemovals.some(({ covers, lamport }) => lamport <= newest && covers(mark));
  });
}

/** The keeper's erasures, and those for the Undo of a Restore. Only those are shown before they are first hidden. @param {Operation[]} operations */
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
