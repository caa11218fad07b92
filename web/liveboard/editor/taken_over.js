// Completes the Undo of a deletion that somebody's Restore has already undone in part.
//
// Ann deletes three notes in one step. Bob restores a revision that has only one of them. The server then undoes Ann's
// deletion in her name, and deletes the other two notes again. Ann's own Undo would now change nothing, because her
// deletion is undone already. This file notices that, and asks the server for the other two notes.
//
// A "turn" is an Undo or a Redo: a `visibility` operation that switches earlier operations off or on.

import { NOT_YOURS } from "../client/edit_rules.js";
import { byName, isMark, keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { withoutLaterRemovals } from "./later_removals.js";
import { archivedOf, mayChangeMark, NotRevived, operationsOf, prepareRevival, revive } from "./reviving.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** An operation of the step, whether it is switched on now, and the clock at which the server switched it. @typedef {{operation: Operation, visible: boolean, takenOverAt: number}} Turned */

const SAME_AS_RESTORE = "This step changes nothing, because a Restore has done the same.";
const DELETED_SINCE = "This step changes nothing, because its objects have been deleted since.";
const STILL_DELETED = "Some objects of this step are still deleted.";

/**
 * Brings back the marks that this tab's last Undo or Redo of a step should have brought back.
 * A mark that somebody has deleted after the Restore stays deleted.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Step} step
 * @param {() => void} ifUntouched is called at once if this tab knows of no Restore that has touched the step
 */
export async function finishTakenOverTurn(editor, step, ifUntouched) {
  const { board } = editor;
  const known = operationsOf(board);
  const turned = turnedTwice(board, step, known);
  if (turned.length === 0) ifUntouched();
  const canAsk = board.replica.isSynced || board.link.state === "connecting";
  const mayBeForgotten = canAsk && isPartlyDropped(board, step, known);
  const needsArchive = turned.some(({ operation }) => operation.kind === "clear") || mayBeForgotten;
  if (!needsArchive && turned.length === 0) return;
  if (!needsArchive && missingOf(board, turned, known).length === 0) return editor.say(SAME_AS_RESTORE);
  const archived = await archivedOf(board);
  if (!archived)
    return editor.say("Some objects of this step may still be deleted, because the server does not answer.");
  const all = [...archived.map(({ operation }) => operation), ...known, ...operationsOf(board)];
  const whole = all.filter(({ kind }) => kind !== "pruned");
  const operations = [...new Map(whole.map((operation) => [keyOf(operation), operation])).values()];
  const allTurned = turnedTwice(board, step, operations);
  if (allTurned.length) await bringBack(editor, allTurned, operations);
}

/**
 * Whether this tab lacks some operations of the step. To save memory, a tab forgets an old deletion, and also the operation
 * with which the server undid it. Only the server's archive can then tell whether a Restore has touched the step.
 * @param {Board} board @param {import("../client/undo_history.js").Step} step @param {Operation[]} known
 */
function isPartlyDropped({ replica }, { sites, hidden }, known) {
  const { site } = replica.identity;
  const own = known.filter((operation) => operation.site === site && operation.kind !== "pruned");
  const seqs = new Set(own.map(({ seq }) => seq));
  return [...(sites[site] ?? []), ...(hidden?.[site] ?? [])].some((seq) => !seqs.has(seq));
}

/** @param {Board} board @param {Turned[]} turned @param {Operation[]} operations */
function missingOf({ replica }, turned, operations) {
  const meant = turned.flatMap((each) => meantBy(each, operations));
  return meant.filter((id) => !replica.picture.get(keyOf(id)));
}

/**
 * @param {import("./editor_state.js").EditorState} editor
 * @param {Turned[]} turned @param {Operation[]} operations including those from the server's archive
 */
async function bringBack(editor, turned, operations) {
  const { board } = editor;
  const isMissing = (/** @type {OpId} */ id) => !board.replica.picture.get(keyOf(id));
  const missing = missingOf(board, turned, operations);
  if (missing.length === 0) return editor.say(SAME_AS_RESTORE);
  const takenOverAt = turned.reduce((earliest, each) => Math.min(earliest, each.takenOverAt), Infinity);
  const wanted = withoutLaterRemovals(missing, operations, takenOverAt);
  if (wanted.length === 0) return editor.say(DELETED_SINCE);
  const marks = wanted.filter((id) => mayChangeMark(board, id));
  if (marks.length === 0) return editor.say(`${STILL_DELETED} ${NOT_YOURS}`);
  if (board.isFrozen) return editor.say(`${STILL_DELETED} The board was frozen meanwhile.`);
  try {
    const prepared = await prepareRevival(board, { marks });
    board.undoHistory.without(() => revive(board, prepared, () => []));
    editor.dispatchEvent(new CustomEvent("revived", { detail: marks.map(keyOf) }));
  } catch (error) {
    if (!(error instanceof NotRevived)) throw error;
    return editor.say(`${STILL_DELETED} ${error.message}`);
  }
  if (marks.some(isMissing)) editor.say("Some objects of this step are still deleted, and cannot come back.");
  else if (marks.length < wanted.length) editor.say(`${STILL_DELETED} ${NOT_YOURS}`);
}

/**
 * The step's operations that were switched off twice in a row, or on twice in a row. A person's Undo and Redo alternate,
 * so the earlier of the two switches came from the server.
 * @param {Board} board @param {import("../client/undo_history.js").Step} step @param {Operation[]} operations
 * @returns {Turned[]}
 */
function turnedTwice({ replica }, { sites, hidden }, operations) {
  const { site } = replica.identity;
  const own = operations.filter((operation) => operation.site === site).sort(byName);
  /** @type {Map<number, {visible: boolean, lamport: number}[]>} */
  const turns = new Map([...(sites[site] ?? []), ...(hidden?.[site] ?? [])].map((seq) => [seq, []]));
  for (const operation of own) {
    if (operation.kind !== "visibility") continue;
    for (const seq of operation.seqs) turns.get(seq)?.push(operation);
  }
  return own.flatMap((operation) => {
    const ways = turns.get(operation.seq) ?? [];
    const earlier = ways.at(-2);
    if (!earlier || earlier.visible !== ways.at(-1)?.visible) return [];
    return { operation, visible: earlier.visible, takenOverAt: earlier.lamport };
  });
}

/** The marks that should be visible, given that an operation is switched on or off. @param {Turned} turned @param {Operation[]} operations @returns {OpId[]} */
function meantBy({ operation, visible }, operations) {
  if (visible) return isMark(operation) ? [operation] : [];
  if (operation.kind === "erase") return operation.targets.filter(({ ranges }) => ranges.length === 0);
  if (operation.kind !== "clear") return [];
  // "Clear the board" also names marks that were deleted before. Only those that were visible then should come back.
  const before = new Picture();
  for (const each of operations) if (each.lamport < operation.lamport) before.add(each);
  const seen = new Map(operation.seen);
  return [...before.shown()].map((shown) => shown.operation).filter(({ site, seq }) => seq <= (seen.get(site) ?? 0));
}
