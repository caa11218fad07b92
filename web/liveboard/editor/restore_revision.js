// History's Restore: makes the board look as it did at a revision, in one step that Undo takes back.

import { keyOf } from "../core/operations.js";
import { onTodaysPages } from "../geometry/page_past.js";
import { restoringVote } from "../meeting/results.js";
import { namesOfSites, sitesLosingWork, telling } from "./later_work.js";
import { restoringAllowed, whatIsLacking } from "./restore.js";
import {
  hasOthersErasure,
  mayChangeMark,
  NotRevived,
  prepareRevival,
  revive,
  whatRulesChanged,
  wishFor,
} from "./reviving.js";
import { avoidDoubledText } from "./doubled_text.js";

/**
 * Restores a revision, and says what it has done. The server may no longer have all objects of an old revision.
 * `gapWords` then say why.
 * @param {import("./editor_state.js").EditorState} editor @param {import("../client/history.js").History} history
 * @param {number} wantedRev @param {string} gapWords
 */
export async function restoreRevision(editor, history, wantedRev, gapWords) {
  const { board } = editor;
  const { rev, picture, isPartial } = history.at(wantedRev);
  const marks = [...picture.shown()];
  // If the server has none of the revision's objects, a Restore would only delete today's objects.
  if (isPartial && marks.length === 0) return editor.say(`Nothing was restored. ${gapWords}`);
  const revBefore = board.replica.rev;
  // Once the server has brought deleted objects back, the board no longer shows whose deletion that has undone.
  const losers = sitesLosingWork(board, history, rev);
  // The server can take some seconds to fetch objects from its archive.
  editor.say("Restoring …");
  let prepared;
  try {
    prepared = await prepareRevival(board, wishFor(board, picture, history.operationsUntil(rev)));
  } catch (error) {
    if (!(error instanceof NotRevived)) throw error;
    const outcome = error.mayBeSaved ? "The Restore is not complete." : "Nothing was restored.";
    return editor.say(`${outcome} ${error.message}`);
  }
  const { purged } = prepared;
  const kept = marks.filter(({ operation }) => !purged.has(keyOf(operation)));
  // Where people may edit only their own drawings, other people's pages stay where they are today.
  const isStaying = (/** @type {import("../core/types.d.ts").Shown} */ frame) => !board.isMine(frame.operation.site);
  const wanted = board.mayChangeOthers
    ? kept
    : onTodaysPages(kept, board.replica.picture, editor.stage.measure, isStaying);
  const seqBefore = board.replica.seq;
  // Other people may have gone on working during the wait for the server.
  const late = [...sitesLosingWork(board, history, rev)].filter((site) => !losers.has(site));
  const revWithWork = late.length ? board.replica.rev : revBefore;
  for (const site of late) losers.add(site);
  const isChanged = revive(board, prepared, () => {
    const bodies = restoringAllowed(board, wanted);
    return [
      ...bodies,
      ...restoringVote(picture, board.replica.picture, bodies),
      ...telling(board, losers, revWithWork),
    ];
  });
  avoidDoubledText(board, seqBefore);
  const staying = whatStays(board, kept);
  const gaps = [isPartial && gapWords, whatIsLacking(board, prepared), staying].filter(Boolean).join(" ");
  // The owner may have limited people to their own drawings during the wait. The server has then brought objects back,
  // although this tab could change nothing.
  if (!isChanged && !whatRulesChanged(board, prepared))
    return editor.say(gaps ? `Nothing was restored. ${gaps}` : unchangedWords(board));
  if (!isChanged) return editor.say(gaps);
  const others = losers.size ? ` This took back later work by ${namesOfSites(board, losers)}.` : "";
  if (isPartial || purged.size || staying) return editor.say(`The rest of revision ${rev} is back.${others} ${gaps}`);
  const what = board.mayChangeOthers ? "The board is as it was" : "Your own drawings are as they were";
  editor.say(`${what} at revision ${rev}.${others} Undo takes that back. ${gaps}`.trim());
}

/**
 * A sentence if the limit keeps some of this person's own marks from being restored, or an empty string.
 * @param {import("../client/board.js").Board} board @param {import("../core/types.d.ts").Shown[]} wanted
 */
function whatStays(board, wanted) {
  const own = [...wanted, ...board.replica.picture.shown()].filter(({ operation }) => board.isMine(operation.site));
  const isLocked = own.some(({ operation }) => !mayChangeMark(board, operation));
  const isErased = wanted.some(({ operation }) => board.isMine(operation.site) && hasOthersErasure(board, operation));
  return isLocked || isErased ? "Drawings that somebody else has locked or rubbed out stay as they are." : "";
}

/** @param {import("../client/board.js").Board} board */
function unchangedWords(board) {
  if (board.mayChangeOthers) return "The board already looks like this.";
  return "Your drawings have not changed since then. On this board you can only edit your own drawings.";
}
