// Keeps a text field equal to a mark's text while several people type. One visit to the field is one undo step.

import { keyOf } from "../core/operations.js";
import { commonEnds, textEdits } from "./text_diff.js";

/** Keystrokes within this time become one operation. */
const SEND_AFTER_MS = 250;

export class SharedText {
  /** Whether this page has changed the text. */
  hasWritten = false;
  #board;
  #mark;
  #field;
  /** The letters that the field showed after the last `sync`. */
  #letters;
  #timer = 0;
  #caret = -1;
  #isComposing = false;
  #closed = new AbortController();

  /** @param {import("../client/board.js").Board} board @param {import("../core/types.d.ts").OpId} mark @param {HTMLTextAreaElement} field */
  constructor(board, mark, field) {
    this.#board = board;
    this.#mark = mark;
    this.#field = field;
    this.#letters = board.replica.picture.letters(keyOf(mark));
    const { signal } = this.#closed;
    field.addEventListener("beforeinput", () => {
      // One operation covers one place. Otherwise it would rewrite the text between two places, where others may type.
      if (field.selectionStart !== this.#caret) this.sync();
    }, { signal });
    field.addEventListener("input", () => {
      this.#caret = field.selectionStart;
      this.#timer ||= setTimeout(() => this.sync(), SEND_AFTER_MS);
    }, { signal });
    field.addEventListener("compositionstart", () => {
      this.sync();
      this.#isComposing = true;
    }, { signal });
    field.addEventListener("compositionend", () => {
      this.#isComposing = false;
      this.sync();
    }, { signal });
  }

  /** Sends what was typed here, then shows what others typed. Waits while an input method composes a word. */
  sync() {
    if (this.#isComposing) return;
    if (this.#timer) this.#send();
    this.#letters = this.#board.replica.picture.letters(keyOf(this.#mark));
    const [shown, merged] = [this.#field.value, this.#letters.map(({ letter }) => letter).join("")];
    if (shown === merged) return;
    const [prefix, suffix] = commonEnds(shown, merged);
    this.#field.setRangeText(merged.slice(prefix, merged.length - suffix), prefix, shown.length - suffix, "preserve");
  }

  close() {
    this.#closed.abort();
    this.#isComposing = false;
    this.sync();
  }

  #send() {
    clearTimeout(this.#timer);
    this.#timer = 0;
    const bodies = textEdits(this.#mark, this.#letters, this.#field.value);
    if (!bodies.length) return;
    this.#board.doAll(bodies);
    if (this.hasWritten) this.#board.undoHistory.merge();
    this.hasWritten = true;
  }
}
