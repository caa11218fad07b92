// Two people who restore a text at once both write its letters again. The page with the higher site then steps back.

import { wordsOf } from "../client/links.js";
import { turning } from "../client/undo_history.js";
import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { despiteFreeze, operationsOf } from "./reviving.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {Operation & {kind: "write"}} Write */

/** How long after its own writes are saved a page still expects those of the other Restore. */
const WATCH_MS = 30_000;

/** Watches the texts that this page's last step has written. @param {Board} board @param {number} seqBefore the site's seq before that step */
export function avoidDoubledText(board, seqBefore) {
  const { replica } = board;
  const { site } = replica.identity;
  const known = operationsOf(board).filter(isWrite);
  let own = known.filter((write) => write.site === site && write.seq > seqBefore);
  if (own.length === 0) return;
  const earlierKeys = new Set(known.map(keyOf));
  for (const write of own) earlierKeys.delete(keyOf(write));
  const wantedWords = new Map(own.map(markOf).map((mark) => [mark, wordsIn(replica.picture, mark)]));
  const step = board.undoHistory.nextUndo;
  const end = new AbortController();

  /** @param {Event} event */
  function look(event) {
    const changed = [.../** @type {CustomEvent<Set<string>>} */ (event).detail];
    const differing = changed.filter(
      (mark) => wantedWords.has(mark) && wordsIn(replica.picture, mark) !== wantedWords.get(mark),
    );
    if (differing.length) queueMicrotask(() => stepBack(differing));
  }

  /** @param {string[]} marks */
  function stepBack(marks) {
    if (replica.identity.site !== site) return;
    const operations = operationsOf(board);
    const rivals = operations.filter((each) => isWrite(each) && each.site < site && !earlierKeys.has(keyOf(each)));
    const doubled = new Set();
    for (const rival of new Set(rivals.map((write) => write.site))) {
      const theirs = new Picture();
      for (const operation of operations) {
        if (!isWrite(operation) || operation.site === rival || earlierKeys.has(keyOf(operation))) theirs.add(operation);
      }
      for (const mark of marks) {
        if (wantedWords.has(mark) && wordsIn(theirs, mark) === wantedWords.get(mark)) doubled.add(mark);
      }
    }
    const seqs = own.filter((write) => doubled.has(markOf(write))).map(({ seq }) => seq);
    if (seqs.length === 0) return;
    for (const mark of doubled) wantedWords.delete(mark);
    // A Redo must not show them again.
    if (step) step.sites[site] = (step.sites[site] ?? []).filter((seq) => !seqs.includes(seq));
    despiteFreeze(board, () => board.doAll(turning(seqs, false)));
  }

  /** @param {Event} event */
  function rename(event) {
    const names = /** @type {CustomEvent} */ (event).detail;
    own = own.map((write) => ({ ...write, ...names.get(keyOf(write)) }));
  }

  board.addEventListener("renamed", rename, { signal: end.signal });
  board.addEventListener("picture", look, { signal: end.signal });
  board.addEventListener("saved", () => setTimeout(() => end.abort(), WATCH_MS), { once: true });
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
