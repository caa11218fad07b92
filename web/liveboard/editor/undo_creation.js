// Undoes the creation of a text without taking away the letters that other people have added to it.

import { writesOf } from "../client/writing.js";
import { keyOf } from "../core/operations.js";
import { runsOf } from "./text_diff.js";

/**
 * If a step made a text in which others have written, deletes only the step's own letters. The step then stands for that deletion.
 * @param {import("../client/board.js").Board} board @param {import("../client/undo_history.js").Step} step
 * @returns {boolean} whether the step is undone
 */
export function undoCreation(board, step) {
  const { picture, identity, seq } = board.replica;
  if (step.isReversed || step.hidden) return false;
  const ids = Object.entries(step.sites).flatMap(([site, seqs]) => seqs.map((each) => ({ site, seq: each })));
  const marks = ids.filter((id) => picture.get(keyOf(id)));
  // A paste, an import or a template is undone as a whole.
  const [mark] = marks;
  if (!mark || marks.length > 1 || picture.get(keyOf(mark))?.operation.kind !== "text") return false;
  const letters = picture.letters(keyOf(mark));
  if (letters.every(({ site }) => site === mark.site || board.isMine(site))) return false;
  const own = new Set(ids.map(keyOf));
  const bodies = writesOf(mark, runsOf(letters.filter((letter) => own.has(keyOf(letter)))), []);
  Object.assign(step, { sites: { [identity.site]: bodies.map((_, at) => seq + at + 1) }, isReversed: true });
  board.undoHistory.without(() => board.doAll(bodies));
  return true;
}
