// Makes a new text or note an object at its first letter. This loads with the page, so it works before the editing tools
// have loaded. `SharedText` takes the text over as soon as it can.

import { LETTERS_MAX, wellFormed, writesOf, writing } from "../client/writing.js";
import { keyOf } from "../core/operations.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../client/undo_history.js").Step} Step */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Text} Text */

export const NOTE_UNITS = 1600;
/** A note has paper, also when no fill was chosen; a fill is the colour + 1. */
export const NOTE_FILL = 0xfbe7a1 + 1;
const NOTE_LETTERS = 160;

/** The height of letters, in units, that goes with a width of the pen. @param {number} width in pixels */
export function fontSizeOf(width) {
  if (width <= 3) return 144;
  return width <= 7 ? 208 : 352;
}

/** An empty text or note at a point, in the current style. @param {EditorState} editor @param {Text["form"]} form @param {{x: number, y: number}} point @returns {Text} */
export function emptyText({ style: { color, fill, width, letters } }, form, { x, y }) {
  const empty = /** @type {const} */ ({ kind: "text", form, color, opacity: 100, text: "" });
  if (form === "note") {
    const half = NOTE_UNITS / 2;
    const size = letters || NOTE_LETTERS;
    return { ...empty, size, fill: fill || NOTE_FILL, x: x - half, y: y - half, width: NOTE_UNITS };
  }
  const size = letters || fontSizeOf(width);
  return { ...empty, size, fill: 0, x, y: Math.round(y - size * 0.65), width: 0 };
}

export class NewText {
  /** The object, from the first letter on. @type {OpId | undefined} */
  mark;
  /** The undo step that made the object. @type {Step | undefined} */
  step;
  #editor;
  #rightsAtStart;

  /** @param {EditorState} editor @param {Text} body its place and style, without letters */
  constructor(editor, body) {
    this.#editor = editor;
    this.#rightsAtStart = editor.board.rights;
    this.body = body;
  }

  /** Undefined before the first letter, and after the object was deleted or refused. */
  get shown() {
    return this.mark && this.#editor.stage.scene.get(keyOf(this.mark));
  }

  /** Makes this person's letters in the object equal to a text. If the object is gone, it makes another. @param {string} text */
  write(text) {
    const typed = [...wellFormed(text)];
    if (!this.shown && text.trim()) this.#create(typed.slice(0, LETTERS_MAX).join(""));
    if (!this.mark || !this.shown) return;
    const own = this.#letters.filter(({ site }) => this.#editor.board.isMine(site));
    let kept = 0;
    while (kept < own.length && own[kept]?.letter === typed[kept]) kept += 1;
    const { site, seq, at } = own[kept - 1] ?? { ...this.mark, at: -1 };
    this.add(writing(this.mark, cutsOf(own.slice(kept)), { site, seq, at: at + 1 }, typed.slice(kept).join("")));
  }

  /** Removes the spaces at the end, and selects the object. An object without letters goes, and leaves no undo step. */
  finish() {
    const editor = this.#editor;
    const { board } = editor;
    if (!this.mark || !this.shown || editor.isLocked(this.mark)) return;
    const key = keyOf(this.mark);
    const letters = this.#letters;
    const end = letters.findLastIndex(({ letter, site }) => letter.trim() || !board.isMine(site)) + 1;
    if (end) {
      this.add(writesOf(this.mark, cutsOf(letters.slice(end)), []));
      editor.choose("select");
      editor.select([key]);
    } else {
      board.undoHistory.forget(this.step);
      board.finishWork(this.#rightsAtStart, () => board.undoHistory.without(() => editor.erase([key])));
    }
  }

  get #letters() {
    return this.#editor.board.replica.picture.letters(keyOf(/** @type {OpId} */ (this.mark)));
  }

  /** @param {string} text */
  #create(text) {
    const { replica, person, undoHistory } = this.#editor.board;
    const mark = { site: replica.identity.site, seq: replica.seq + 1 };
    /** @type {import("../core/types.d.ts").Body[]} */
    const bodies = [{ ...this.body, text }];
    if (this.body.form === "note") bodies.push({ kind: "attach", targets: [mark], key: "author", value: person.name });
    this.step = undefined;
    this.add(bodies);
    this.mark = mark;
    this.step = undoHistory.nextUndo;
  }

  /** Adds operations to the step that made the object. @param {import("../core/types.d.ts").Body[]} bodies */
  add(bodies) {
    const { board } = this.#editor;
    if (!bodies.length) return;
    board.finishWork(this.#rightsAtStart, () => board.doAll(bodies));
    board.undoHistory.merge([this.step, board.undoHistory.nextUndo]);
  }
}

/** @param {import("../core/types.d.ts").Letter[]} letters */
const cutsOf = (letters) => letters.map(({ site, seq, at }) => ({ site, seq, start: at, length: 1 }));
