// Clearing the board, after a confirmation.

import { confirmed } from "/assets/confirm.js";
import { isOwner } from "../client/presence.js";
import { CLEAR_SITES_MAX, keyOf, partsOf } from "../core/operations.js";
import { groupOf, isPage } from "../geometry/groups.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** A clearing deletes everybody's work, so it is never done by one press. @param {EditorState} editor */
export async function askToClear(editor) {
  const { board, stage } = editor;
  const marks = clearable(editor, [...stage.scene.marks()]);
  if (marks.length === 0) return editor.say(whyNothingGoes(editor));
  const whose = board.mayChangeOthers ? "on this board" : "of yours";
  const sentences = [`This deletes ${objects(marks.length)} ${whose}, for everybody.`];
  const locked = marks.filter(isLocked).length;
  if (locked) sentences.push(`That includes ${objects(locked)} locked by other people, or in another browser.`);
  if ([...stage.scene.marks()].filter(isLocked).length > locked) sentences.push(whichLocksStay(editor));
  sentences.push("Undo or History brings the deleted objects back.");
  if (!(await confirmed("Clear the board?", sentences.join(" "), "Clear the board"))) return;
  clear(editor, marks.map(({ operation }) => keyOf(operation)));
}

/** What was seen here goes; what others draw at the same time stays. @param {EditorState} editor @param {string[]} keys of marks that may go */
export function clear(editor, keys) {
  const { board } = editor;
  /** @type {Map<string, number>} */
  const seen = new Map();
  // Deleted marks do not count, because only some pages still have them.
  for (const { operation: { site, seq } } of board.replica.picture.shown()) seen.set(site, Math.max(seen.get(site) ?? 0, seq));
  // Somebody may have locked some of it or drawn more while the dialog was open, and a `clear` names only so many sites.
  const going = clearable(editor, editor.marksOf(keys)).map(({ operation }) => keyOf(operation));
  if (!going.length) return editor.say(`Nothing was cleared. ${whyNothingGoes(editor)}`);
  const isAll = going.length === editor.stage.scene.size;
  if (!board.mayChangeOthers || !isAll || seen.size > CLEAR_SITES_MAX) erase(editor, going);
  else board.do({ kind: "clear", seen: [...seen].sort(([one], [other]) => (one < other ? -1 : 1)) });
  const rest = board.mayChangeOthers && !isAll ? ` ${whichLocksStay(editor)} So do new objects.` : "";
  editor.say(`Cleared, for everybody.${rest} Undo brings it back.`);
}

/** `editor.erase` would spare the locked marks among these. @param {EditorState} editor @param {string[]} keys */
function erase(editor, keys) {
  const targets = editor.idsOf(keys).map((id) => ({ ...id, ranges: [] }));
  const erasures = partsOf(targets).map((part) => ({ kind: /** @type {const} */ ("erase"), targets: part }));
  editor.board.doAll([...editor.releasing(keys), ...erasures]);
}

/**
 * The marks that a clearing deletes. Other people's locks do not stop the owner. The pages of a PDF always stay,
 * because the owner may have added them in another browser.
 * @param {EditorState} editor @param {Shown[]} marks
 */
function clearable({ board, stage }, marks) {
  const allowed = marks.filter(({ operation }) => board.mayChangeOthers || board.isMine(operation.site));
  if (!isOwner(board.me)) return allowed.filter((shown) => !isLocked(shown));
  const pages = groupsOfPages([...stage.scene.marks()]);
  const isOwnLock = (/** @type {Shown} */ { features }) => board.isMine(features?.by.locked?.site ?? "");
  return allowed.filter((shown) => !isLocked(shown) || !(isOwnLock(shown) || pages.has(groupOf(shown))));
}

/** A page of a PDF is a group of a locked picture and its frame. @param {Shown[]} marks */
function groupsOfPages(marks) {
  const framed = new Set(marks.filter(({ features }) => features?.values.frame).map(groupOf));
  const groups = marks.filter(isPage).map(groupOf);
  return new Set(groups.filter((group) => group && framed.has(group)));
}

/** @param {EditorState} editor */
function whyNothingGoes(editor) {
  const { board, stage } = editor;
  if (!stage.scene.size) return "There is nothing on the board.";
  return board.mayChangeOthers ? `A clearing would delete nothing. ${whichLocksStay(editor)}` : "Nothing on this board is yours to clear.";
}

/** @param {EditorState} editor */
function whichLocksStay({ board }) {
  return isOwner(board.me) ? "The pages of a PDF and the objects that you locked stay." : "Locked objects stay.";
}

/** @param {Shown} shown */
const isLocked = ({ features }) => Boolean(features?.values.locked);

/** @param {number} count */
const objects = (count) => (count === 1 ? "one object" : `${count} objects`);
