// Clearing the board, after a confirmation.

import { CLEAR_SITES_MAX, keyOf } from "../core/operations.js";
import { byId, showSheet } from "../page/elements.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** Only its author can undo a clearing, so it is never done by one press. @param {EditorState} editor */
export function askToClear(editor) {
  const { board, stage } = editor;
  const marks = [...stage.scene.marks()].filter(({ operation }) => editor.mayChange(operation));
  if (marks.length === 0) return editor.say(stage.scene.size ? "Nothing on this board is yours to clear." : "There is nothing on the board.");
  const whose = board.mayChangeOthers ? "on this board" : "of yours";
  byId("clearing-words").textContent = `This deletes ${marks.length === 1 ? "one object" : `${marks.length} objects`} ${whose}, for everybody. Undo or History brings them back.`;
  const sheet = showSheet("clearing");
  byId("clearing-yes").onclick = () => {
    sheet.close();
    clear(editor, marks.map(({ operation }) => keyOf(operation)));
  };
}

/** What was seen here goes; what others draw at the same time stays. @param {EditorState} editor @param {string[]} keys of marks that may go */
function clear(editor, keys) {
  const { board } = editor;
  if (board.isFrozen) return editor.say("Nothing was cleared, because the board is frozen.");
  /** @type {Map<string, number>} */
  const seen = new Map();
  // Deleted marks do not count, because only some pages still have them.
  for (const { operation: { site, seq } } of board.replica.picture.shown()) seen.set(site, Math.max(seen.get(site) ?? 0, seq));
  // Somebody may have locked some of it or drawn more while the dialog was open, and a `clear` names only so many sites.
  const isAll = editor.stillChangeable(editor.marksOf(keys)).length === editor.stage.scene.size;
  if (!board.mayChangeOthers || !isAll || seen.size > CLEAR_SITES_MAX) editor.erase(keys);
  else board.do({ kind: "clear", seen: [...seen].sort(([one], [other]) => (one < other ? -1 : 1)) });
  editor.say(`Cleared, for everybody.${board.mayChangeOthers && !isAll ? " Locked and new objects stay." : ""} Undo brings it back.`);
}
