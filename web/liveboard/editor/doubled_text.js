// Two people who restore a text at once both write its letters again. The one whom the server saves later steps back.

import { wordsOf } from "../client/links.js";
import { turning } from "../client/undo_history.js";
import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {Operation & {kind: "write"}} Write */

/** Watches the writes of the step that this page has just made. @param {Board} board @param {number} seqBefore the site's seq before it */
export function avoidDoubledText(board, seqBefore) {
  const { unsaved, identity, picture } = board.replica;
  const made = unsaved
    .map(({ operation }) => operation)
    .filter(({ site, seq }) => site === identity.site && seq > seqBefore);
  const writes = made.filter(isWrite);
  if (writes.length === 0) return;
  const wantedWords = new Map(writes.map(markOf).map((mark) => [mark, wordsIn(picture, mark)]));
  const step = board.undoHistory.nextUndo;
  /** By mark, the site whose write the server has saved first. @type {Map<string, string>} */
  const firstSites = new Map();
  /** Keys of the writes of all other sites, which may step back too. */
  const laterKeys = new Set(writes.map(keyOf));
  /** @param {Event} event */
  function look(event) {
    const arrived = /** @type {CustomEvent<Operation[]>} */ (event).detail;
    for (const write of arrived.filter(isWrite).filter((each) => wantedWords.has(markOf(each)))) {
      if (!firstSites.has(markOf(write))) firstSites.set(markOf(write), write.site);
      if (firstSites.get(markOf(write)) !== write.site) laterKeys.add(keyOf(write));
    }
    if (board.replica.unsaved.some(({ operation }) => operation === writes.at(-1))) return;
    board.removeEventListener("arrived", look);
    const late = writes.filter((write) => firstSites.get(markOf(write)) !== write.site);
    if (late.length) queueMicrotask(() => stepBack(board, late, { wantedWords, laterKeys }, step));
  }
  board.addEventListener("arrived", look);
}

/**
 * Hides the writes in each text that is as wanted without them.
 * @param {Board} board @param {Write[]} writes
 * @param {{wantedWords: Map<string, string | undefined>, laterKeys: Set<string>}} known
 * @param {import("../client/undo_history.js").Step | undefined} step which must not show them again at a Redo
 */
function stepBack(board, writes, { wantedWords, laterKeys }, step) {
  const { saved, unsaved, identity } = board.replica;
  const without = new Picture();
  for (const { operation } of [...saved.entries, ...unsaved]) {
    if (!laterKeys.has(keyOf(operation))) without.add(operation);
  }
  const needless = writes.filter((write) => wordsIn(without, markOf(write)) === wantedWords.get(markOf(write)));
  const seqs = new Set(needless.filter(({ site }) => site === identity.site).map(({ seq }) => seq));
  if (seqs.size === 0 || board.isFrozen) return;
  board.undoHistory.without(() => board.doAll(turning([...seqs], false)));
  if (step) step.sites[identity.site] = (step.sites[identity.site] ?? []).filter((seq) => !seqs.has(seq));
}

/** @param {Operation} operation @returns {operation is Write} */
const isWrite = (operation) => operation.kind === "write";

/** @param {Write} write */
const markOf = (write) => write.targets.map(keyOf).join();

/** @param {Picture} picture @param {string} mark */
function wordsIn(picture, mark) {
  const shown = picture.get(mark);
  return shown && wordsOf(shown);
}
