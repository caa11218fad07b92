// Notices when this page's undo or redo does not bring marks back, as after the owner's Delete history.

import { marksOf } from "../client/board_file.js";
import { wordsOf } from "../client/links.js";
import { needsDropped } from "../client/revival.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */

const OUT_OF_REACH =
  "Your undo or redo left out some objects. Somebody has deleted them, or the owner has deleted the history.";

export class LostUndos {
  #board;
  #report;
  /** This page's `visibility` operations since everything was last saved. @type {Operation[]} */
  #turns = [];
  /** The marks that they concern, as this person last saw them. @type {Map<string, import("../core/types.d.ts").Shown>} */
  #marks = new Map();

  /** @param {import("../client/board.js").Board} board @param {(loss: import("./lost_writes.js").Loss) => void} report */
  constructor(board, report) {
    this.#board = board;
    this.#report = report;
  }

  /** @param {Operation[]} made by this person just now @param {Iterable<string>} [changed] keys of marks */
  watch(made, changed) {
    const { picture } = this.#board.replica;
    const turns = made.filter(({ kind }) => kind === "visibility");
    this.#turns.push(...turns);
    const named = new Set(this.#turns.flatMap((turn) => picture.broughtBackBy(turn)));
    for (const key of changed ?? named) {
      const shown = picture.get(key);
      if (shown && named.has(key)) this.#marks.set(key, shown);
      else if (made.length) this.#marks.delete(key);
    }
  }

  /** Call this when the page is up to date, and has saved its undos. */
  check() {
    const { replica } = this.#board;
    for (const [mark, shown] of this.#marks) {
      if (replica.picture.get(mark)) continue;
      const marks = marksOf(shown).map((each) => ({ ...each, id: mark }));
      this.#report({ mark, reason: "undone", text: wordsOf(shown), marks });
    }
    this.#marks.clear();
    // A clearing also covers marks that were deleted long before it.
    if (this.#turns.splice(0).some((turn) => needsDropped(replica, turn, false)))
      this.#board.dispatchEvent(new CustomEvent("say", { detail: OUT_OF_REACH }));
  }
}
