// Keeps a text field equal to a mark's text while several people type. Carets and selections stay with their letters.

import { keyOf } from "../core/operations.js";
import { graphemeAround, isInField, nameOf, offsetAfter, rangeOf } from "./anchors.js";
import { commonEnds, keptEnds } from "./text_diff.js";
import { placeAfter, typing } from "./typing.js";

/** @typedef {import("../core/types.d.ts").Letter} Letter */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../client/undo_history.js").Step} Step */
/** @typedef {OpId & {at: number}} Place */

/** Keystrokes within this time become one operation. */
const SEND_AFTER_MS = 250;
/** Inputs that form one undo step when they repeat at the caret. */
const REPEATED = ["insertText", "insertLineBreak", "deleteContentBackward", "deleteContentForward"];

/**
 * Inside the field, undo takes back a word at a time. After `close`, the whole visit is one undo step.
 * Positions count code points. Dispatches `synced` when the field shows the board's text again.
 */
export class SharedText extends EventTarget {
  /** Whether this page has changed the text. */
  hasWritten = false;
  /** The undo steps of this visit. @type {Set<Step | undefined>} */
  steps = new Set();
  #board;
  #mark;
  #field;
  #fit;
  #rightsAtStart;
  /** The letters in the field, without the unsent edit. @type {Letter[]} */
  #letters;
  /** The field's text, with the unsent edit. @type {string[]} */
  #text;
  /** The unsent edit keeps so many letters at each end. Its place is the one that its author saw. @type {{prefix: number, suffix: number, place: Place} | null} */
  #unsent = null;
  /** The selection before the input that is under way. @type {[number, number] | null} */
  #replaced = null;
  /** Where an input method composes. The field must not change meanwhile. @type {{start: number, place: Place} | null} */
  #composition = null;
  /** The last input, which the next one may continue. @type {{type: string, caret: number, step?: Step} | null} */
  #run = null;
  #timer = 0;
  #isBusy = false;
  #isPaused = false;
  #closed = new AbortController();

  /**
   * @param {import("../client/board.js").Board} board @param {OpId} mark @param {HTMLTextAreaElement} field
   * @param {() => import("../core/types.d.ts").Body[]} [fit] the operations that make the mark large enough for its text
   */
  constructor(board, mark, field, fit = () => []) {
    super();
    this.#board = board;
    this.#mark = { site: mark.site, seq: mark.seq };
    this.#field = field;
    this.#fit = fit;
    this.#rightsAtStart = board.rights;
    this.#letters = this.#slots.filter(isInField);
    this.#text = this.#letters.map(({ letter }) => letter);
    field.value = this.#text.join("");
    const options = { signal: this.#closed.signal };
    field.addEventListener("keydown", (event) => this.#keydown(event), options);
    field.addEventListener("beforeinput", (event) => this.#beforeInput(event), options);
    field.addEventListener("input", (event) => this.#input(/** @type {InputEvent} */ (event).inputType), options);
    field.addEventListener("compositionstart", () => this.#compose(), options);
    field.addEventListener("compositionend", () => this.#composed(), options);
    board.addEventListener("renamed", (event) => this.#rename(/** @type {CustomEvent} */ (event).detail), options);
  }

  get hasUnsent() {
    return this.#unsent !== null || this.#composition !== null;
  }

  get mark() {
    return this.#mark;
  }

  /** The letters before the selection's fixed end and before its caret, among those that were sent. */
  get anchors() {
    const ends = this.#selection.map((position) => {
      const { prefix, suffix } = this.#unsent ?? { prefix: this.#composition?.start ?? Infinity, suffix: 0 };
      const fromEnd = this.#text.length - position;
      return this.#letters[(position > prefix && fromEnd < suffix ? this.#letters.length - fromEnd : Math.min(position, prefix)) - 1] ?? null;
    });
    return this.#field.selectionDirection === "backward" ? ends.reverse() : ends;
  }

  /** Sends what was typed here, then shows what others typed. Waits while an input method composes a word. */
  sync() {
    if (this.#composition || this.#isBusy || this.#isPaused) return;
    this.#send();
    if (this.#show()) this.#busy(() => this.#board.undoHistory.without(() => this.#grow()));
    this.dispatchEvent(new Event("synced"));
  }

  /** While the mark is deleted or locked, further typing stays in the field. @param {boolean} isPaused */
  pause(isPaused) {
    this.#send();
    this.#isPaused = isPaused;
  }

  /** The visit has begun by making the mark, so its first word continues that step. @param {Step | undefined} step */
  continueStep(step) {
    this.steps.add(step);
    this.#run = { type: "insertText", caret: this.#selection[1], ...(step && { step }) };
    this.hasWritten = true;
  }

  /** Sends what was typed, and leaves the field as it is. */
  release() {
    this.#closed.abort();
    this.flush();
  }

  /** Sends even a half-composed word, and makes the visit so far one undo step. */
  flush() {
    if (this.#composition) this.#read("insertCompositionText");
    this.#composition = null;
    this.#send();
    this.#board.undoHistory.merge(this.steps);
  }

  /** Sends nothing more. */
  abandon() {
    this.#unsent = this.#composition = null;
    this.release();
  }

  close() {
    this.release();
    this.sync();
  }

  get #slots() {
    return this.#board.replica.picture.slots(keyOf(this.#mark));
  }

  /** @returns {[number, number]} */
  get #selection() {
    const { value, selectionStart, selectionEnd } = this.#field;
    return [[...value.slice(0, selectionStart)].length, [...value.slice(0, selectionEnd)].length];
  }

  /** @param {number} position */
  #placeAt(position) {
    // Compaction may have removed a deleted mark.
    if (!this.#slots.length) return { ...this.#mark, at: 0 };
    return placeAfter(this.#board.replica.picture, this.#mark, this.#letters[position - 1] ?? null);
  }

  /** The browser's own undo knows nothing of other people's letters. @param {KeyboardEvent} event */
  #keydown(event) {
    if (!(event.ctrlKey || event.metaKey) || event.altKey || this.#composition) return;
    // A layout without Latin letters has its shortcuts where QWERTY has them.
    const letter = /^[ -~]$/.test(event.key) ? event.key.toUpperCase() : event.code.replace("Key", "");
    if (letter !== "Z" && !(letter === "Y" && event.ctrlKey)) return;
    event.preventDefault();
    this.#turn(letter === "Y" || event.shiftKey);
  }

  /** @param {InputEvent} event */
  #beforeInput(event) {
    if (this.#composition) return;
    this.#replaced = event.inputType === "insertFromDrop" ? null : this.#selection;
    if (!event.inputType?.startsWith("history") || !event.cancelable) return;
    event.preventDefault();
    this.#turn(event.inputType === "historyRedo");
  }

  /** @param {string} [type] */
  #input(type = "") {
    if (this.#composition) return;
    if (!type.startsWith("history")) return this.#read(type);
    this.#field.value = this.#text.join("");
    this.#turn(type === "historyRedo");
  }

  #compose() {
    // Some input methods begin a word without ending the last.
    if (this.#composition) this.#read("insertCompositionText");
    this.#send();
    this.#replaced = this.#selection;
    this.#composition = { start: this.#replaced[0], place: this.#placeAt(this.#replaced[0]) };
  }

  #composed() {
    this.#read("insertCompositionText");
    this.#composition = null;
    this.sync();
  }

  /** Adds the field's latest change to the unsent edit. @param {string} type of the input */
  #read(type) {
    const [old, now, caret] = [this.#text, [...this.#field.value], this.#selection[1]];
    const [prefix, suffix] = keptEnds(old, now, this.#replaced, caret);
    this.#replaced = null;
    if (prefix + suffix === old.length && old.length === now.length) return;
    const run = this.#run;
    const isNewWord = /\s/.test(old[prefix - 1] ?? "") && /\S/.test(now[prefix] ?? "") && type.startsWith("insert");
    const isAtCaret = run !== null && prefix <= run.caret && run.caret <= old.length - suffix;
    const continues = isAtCaret && type === run.type && REPEATED.includes(type) && !isNewWord;
    // One edit covers one place. Otherwise it would rewrite the text between two places, where others may type.
    if (!continues) this.#send();
    const isSameStep = continues || (type === "insertFromDrop" && run?.type === "deleteByDrag");
    this.#run = { type, caret, ...(isSameStep && run?.step && { step: run.step }) };
    const unsent = this.#unsent ?? { prefix: Infinity, suffix, place: null };
    const seen = this.#composition?.start === prefix ? this.#composition.place : null;
    this.#unsent = {
      prefix: Math.min(prefix, unsent.prefix),
      suffix: Math.min(suffix, unsent.suffix),
      place: unsent.place && unsent.prefix <= prefix ? unsent.place : (seen ?? this.#placeAt(prefix)),
    };
    this.#text = now;
    this.#timer ||= setTimeout(() => this.sync(), SEND_AFTER_MS);
  }

  #send() {
    clearTimeout(this.#timer);
    this.#timer = 0;
    if (!this.#unsent || this.#isPaused) return;
    const { prefix, suffix, place } = this.#unsent;
    const { replica, undoHistory } = this.#board;
    const [old, typed] = [this.#letters, this.#text.slice(prefix, this.#text.length - suffix)];
    const { bodies, letters } = typing(replica, this.#mark, old.slice(prefix, old.length - suffix), place, typed);
    this.#letters = old.slice(0, prefix).concat(letters, old.slice(old.length - suffix));
    this.#unsent = null;
    if (!bodies.length) return;
    this.#busy(() => {
      this.#write(bodies);
      const written = undoHistory.nextUndo;
      this.#grow();
      undoHistory.merge([this.#run?.step, written, undoHistory.nextUndo]);
    });
    const step = /** @type {Step} */ (undoHistory.nextUndo);
    if (this.#run) this.#run.step = step;
    this.steps.add(step);
    this.hasWritten = true;
  }

  #grow() {
    const bodies = this.#fit();
    if (bodies.length) this.#write(bodies);
  }

  /** @param {import("../core/types.d.ts").Body[]} bodies */
  #write(bodies) {
    this.#board.finishWork(this.#rightsAtStart, () => this.#board.doAll(bodies));
  }

  /** Puts the board's text into the field. Returns whether the letters are others. */
  #show() {
    const [field, old] = [this.#field, this.#letters];
    // Undo in the field can take back the new mark itself.
    const slots = this.#board.replica.picture.isHidden(keyOf(this.#mark)) ? [] : this.#slots;
    const letters = slots.filter(isInField);
    const isSame = (/** @type {Letter} */ { site, seq, at, letter }, /** @type {number} */ index) =>
      old[index]?.site === site && old[index].seq === seq && old[index].at === at && old[index].letter === letter;
    if (letters.length === old.length && letters.every(isSame)) return false;
    const [[first, last], direction] = [this.#selection, field.selectionDirection];
    this.#letters = letters;
    this.#text = letters.map(({ letter }) => letter);
    this.#replaced = null;
    const text = this.#text.join("");
    const caret = offsetAfter(slots, old[last - 1] ?? null) ?? field.selectionEnd;
    const { start, end } = rangeOf(slots, old.slice(first, last)) ?? { start: caret, end: caret };
    field.value = text;
    const after = graphemeAround(text, end).end;
    field.setSelectionRange(start === end ? after : graphemeAround(text, start).start, after, direction);
    if (this.#run) this.#run.caret = this.#run.caret === last ? this.#selection[1] : -1;
    return true;
  }

  /** Undoes or redoes a step of this visit, and puts the caret there. @param {boolean} isRedo */
  #turn(isRedo) {
    this.sync();
    this.#run = null;
    const { undoHistory, replica } = this.#board;
    const step = isRedo ? undoHistory.nextRedo : undoHistory.nextUndo;
    // Only its own site can hide an operation.
    if (!step || this.#isPaused || !this.steps.has(step) || Object.keys(step.sites).join() !== replica.identity.site) return;
    const before = this.#letters.map(nameOf);
    this.#busy(() => (isRedo ? this.#board.redo() : this.#board.undo()));
    this.sync();
    const [prefix, suffix] = commonEnds(before, this.#letters.map(nameOf));
    if (prefix === before.length && prefix === this.#letters.length) return;
    const caret = this.#text.slice(0, this.#text.length - suffix).join("").length;
    this.#field.setSelectionRange(caret, caret);
    this.dispatchEvent(new Event("synced"));
  }

  /** The board reports this page's own operations at once, which must not start a `sync`. @param {() => void} action */
  #busy(action) {
    this.#isBusy = true;
    try {
      action();
    } finally {
      this.#isBusy = false;
    }
  }

  /** The server gave unsaved operations other ids. @param {Map<string, OpId | null>} names */
  #rename(names) {
    /** @template {OpId} T @param {T} id @returns {T} */
    const renamed = (id) => ({ ...id, ...names.get(keyOf(id)) });
    this.#mark = renamed(this.#mark);
    this.#letters = this.#letters.map(renamed);
    for (const each of [this.#unsent, this.#composition]) if (each) each.place = renamed(each.place);
  }
}
