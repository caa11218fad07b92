// Completes an undo of a deletion that somebody's Restore has taken back already, perhaps only for some of its marks.

import { isMark, keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { archivedOf, NotRevived, operationsOf, prepareRevival, revive } from "./reviving.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */

/**
 * Brings back the marks that this page's last turn of a step should have brought. The next turn removes them again.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/undo_history.js").Step} step
 * @returns {Promise<void> | undefined} nothing if no Restore has touched the step
 */
export function finishTakenOverTurn(editor, step) {
  const { board } = editor;
  const turned = turnedTwice(board, step, operationsOf(board));
  return turned.length ? bringBack(editor, turned) : undefined;
}

/** @param {import("./editor_state.js").EditorState} editor @param {Operation[]} turned */
async function bringBack(editor, turned) {
  const { board } = editor;
  const isMissing = (/** @type {OpId} */ id) => !board.replica.picture.get(keyOf(id));
  const hasClearing = turned.some(({ kind }) => kind === "clear");
  const archived = hasClearing ? await archivedOf(board) : [];
  if (!archived)
    return editor.say("Some objects of this step may still be deleted, because the server does not answer.");
  const operations = [...archived.map(({ operation }) => operation), ...operationsOf(board)];
  const meant = turned.flatMap((operation) => meantBy(operation, board.replica.picture, operations));
  const marks = meant.filter((id) => isMissing(id) && (board.mayChangeOthers || board.isMine(id.site)));
  if (marks.length === 0) return editor.say("This step changes nothing, because a Restore has done the same.");
  try {
    const prepared = await prepareRevival(board, { marks });
    board.undoHistory.without(() => revive(board, prepared, () => []));
  } catch (error) {
    if (!(error instanceof NotRevived)) throw error;
    return editor.say(`Some objects of this step are still deleted. ${error.message}`);
  }
  if (marks.some(isMissing)) editor.say("Some objects of this step are still deleted, and cannot come back.");
}

/**
 * The step's operations whose last two turns went the same way. The earlier of the two was the server's.
 * @param {Board} board @param {import("../client/undo_history.js").Step} step @param {Operation[]} operations
 */
function turnedTwice({ replica }, { sites, hidden }, operations) {
  const { site } = replica.identity;
  const own = operations.filter((operation) => operation.site === site);
  /** @type {Map<number, boolean[]>} */
  const turns = new Map([...(sites[site] ?? []), ...(hidden?.[site] ?? [])].map((seq) => [seq, []]));
  for (const operation of own) {
    if (operation.kind !== "visibility") continue;
    for (const seq of operation.seqs) turns.get(seq)?.push(operation.visible);
  }
  return own.filter(({ seq }) => {
    const ways = turns.get(seq) ?? [];
    return ways.length > 1 && ways.at(-1) === ways.at(-2);
  });
}

/** The marks that show by an operation's present state. @param {Operation} operation @param {Picture} picture @param {Operation[]} operations @returns {OpId[]} */
function meantBy(operation, picture, operations) {
  if (!picture.isHidden(keyOf(operation))) return isMark(operation) ? [operation] : [];
  if (operation.kind === "erase") return operation.targets.filter(({ ranges }) => ranges.length === 0);
  if (operation.kind !== "clear") return [];
  // A clearing also covers marks that were deleted before it.
  const before = new Picture();
  for (const each of operations) if (each.lamport < operation.lamport) before.add(each);
  const seen = new Map(operation.seen);
  return [...before.shown()].map((shown) => shown.operation).filter(({ site, seq }) => seq <= (seen.get(site) ?? 0));
}
