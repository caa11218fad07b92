// The text and note tools, and the field that edits text in place.

import { withSettings } from "../../client/settings.js";
import { keyOf } from "../../core/operations.js";
import { LINE_HEIGHT } from "../../geometry/text_layout.js";
import { fillOf, inkOf } from "../../render/colours.js";
import { LOCKED } from "../editor_state.js";
import { labelOf } from "../../geometry/labels.js";
import { texts } from "../../geometry/long_text.js";
import { fontSizeOf, NOTE_FILL } from "../restyle.js";
import { SharedText } from "../shared_text.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("../../core/types.d.ts").Text} Text */

/**
 * The text in the field. `body` has its position and style. `mark` and `shared` are null for a new text.
 * @typedef {{body: Text, mark: Shown | null, shared: SharedText | null}} Writing
 */

const NOTE_UNITS = 1600;
const NOTE_MARGIN = 0.8;
const NOTE_LETTERS = 160;
/** Other pages drop a preview that is not repeated. */
const PREVIEW_EVERY_MS = 2000;

/** @implements {Tool} */
export class TextTool {
  cursor = "text";
  #editor;
  #form;
  #textEditor;

  /** @param {EditorState} editor @param {"text" | "note"} form @param {TextEditor} textEditor */
  constructor(editor, form, textEditor) {
    this.#editor = editor;
    this.#form = form;
    this.#textEditor = textEditor;
  }

  press() {
    this.#textEditor.close();
  }

  drag() {}

  /** @param {Spot} spot */
  lift({ x, y }) {
    const { color, fill, width } = this.#editor.style;
    if (this.#form === "note") {
      const half = NOTE_UNITS / 2;
      const note = { color, size: NOTE_LETTERS, fill: fill || NOTE_FILL, x: x - half, y: y - half, width: NOTE_UNITS };
      this.#textEditor.open({ kind: "text", form: "note", opacity: 100, text: "", ...note }, null);
    } else {
      const size = fontSizeOf(width);
      const text = { color, size, fill: 0, x, y: Math.round(y - size * 0.65), width: 0 };
      this.#textEditor.open({ kind: "text", form: "text", opacity: 100, text: "", ...text }, null);
    }
  }

  cancel() {}
}

/** The field in which a text is written, over the place where it will stand. */
export class TextEditor {
  #editor;
  #field;
  /** @type {Writing | null} */
  #open = null;

  /** @param {EditorState} editor @param {HTMLTextAreaElement} field */
  constructor(editor, field) {
    this.#editor = editor;
    this.#field = field;
    field.addEventListener("input", () => {
      this.place();
      this.#tell();
    });
    editor.addEventListener("looked", () => this.place());
    editor.board.addEventListener("picture", (event) => this.#follow(/** @type {CustomEvent} */ (event).detail));
    setInterval(() => this.#open && this.#tell(), PREVIEW_EVERY_MS);
    // Before the page remembers what it did.
    addEventListener("pagehide", () => this.close(), { capture: true });
    field.addEventListener("blur", () => this.close());
    field.addEventListener("keydown", (event) => {
      event.stopPropagation();
      // The key belongs to the word that an input method is composing.
      if (event.isComposing) return;
      if (event.key === "Escape" || (event.key === "Enter" && (event.ctrlKey || event.metaKey))) {
        event.preventDefault();
        this.close();
      }
    });
  }

  get isOpen() {
    return this.#open !== null;
  }

  /** @param {Text} body as it is to begin with @param {Shown | null} mark that these are the words of */
  open(body, mark) {
    this.close();
    this.#open = { body, mark, shared: mark && new SharedText(this.#editor.board, mark.operation, this.#field) };
    if (mark) this.#hideText(mark);
    // A new text may have been begun before this script was there.
    if (mark) this.#field.value = body.text;
    this.#field.hidden = false;
    this.#field.setAttribute("aria-label", mark && mark.operation.kind !== "text" ? "Label" : body.form === "note" ? "Note" : "Text");
    this.#field.dataset.form = body.form;
    this.place();
    this.#field.focus({ preventScroll: true });
    if (mark) this.#field.select();
  }

  /** @param {Shown} shown a text, a note, or a shape that has words or gets some */
  edit(shown) {
    const { operation } = shown;
    if (!this.#editor.mayChange(operation)) return this.#editor.say(this.#editor.isLocked(operation) ? LOCKED : "On this board you can only edit your own drawings.");
    if (operation.kind === "shape" || operation.kind === "text") this.open(this.#bodyOf(shown), shown);
  }

  /** @param {Shown} shown @returns {Text} */
  #bodyOf(shown) {
    const { operation, features, dx, dy, color, size, opacity, fill } = shown;
    if (operation.kind !== "text") return { ...this.#inner(shown, features?.words ?? ""), text: features?.words ?? "" };
    const { form, x, y, width, text } = operation;
    return { kind: "text", form, color, size, opacity, fill: fill ?? 0, x: x + dx, y: y + dy, width, text };
  }

  /** The field shows the text instead of the canvas. @param {Shown} mark */
  #hideText({ operation }) {
    this.#editor.stage.overrideAppearance([keyOf(operation)], (shown) => (operation.kind === "text" ? undefined : wordless(shown)));
  }

  /** Follows changes of the mark that is being edited. @param {Set<string>} changed keys of marks */
  #follow(changed) {
    const open = this.#open;
    if (!open?.mark || !changed.has(keyOf(open.mark.operation))) return;
    const mark = this.#editor.stage.scene.get(keyOf(open.mark.operation));
    if (mark) {
      this.#open = { ...open, mark, body: this.#bodyOf(mark) };
      open.shared?.sync();
      this.#hideText(mark);
    } else {
      const { body } = open;
      const text = this.#field.value;
      this.#open = { body: { ...body, x: Math.round(body.x), y: Math.round(body.y), width: Math.round(body.width) }, mark: null, shared: null };
      open.shared?.close();
      this.#field.value = text;
      this.#editor.say("Somebody deleted this object. Your text will be saved as a new one.");
    }
    this.place();
  }

  /** Where words stand in a shape; without any, where the first would. @param {Shown} shown @param {string} text @returns {Text} */
  #inner(shown, text) {
    const { operation, dx, dy } = /** @type {Shown} */ (labelOf(shown, this.#editor.stage.measure, text || " "));
    const words = /** @type {Text} */ (operation);
    return { ...words, x: words.x + dx, y: words.y + dy };
  }

  /** Keeps the field where the text will stand, and as large; after every change of view too. */
  place() {
    if (!this.#open) return;
    const { mark } = this.#open;
    const isInner = mark?.operation.kind === "shape";
    const body = isInner ? this.#inner(mark, this.#field.value) : this.#open.body;
    const { view, stage } = this.#editor;
    const [left, top] = view.toCanvas(body.x, body.y);
    const letters = body.size * view.scale;
    const { style } = this.#field;
    const lines = this.#field.value.split("\n");
    const widest = Math.max(...lines.map((line) => stage.measure(line, body.size)), body.size);
    style.textAlign = isInner && !mark.features?.values.frame ? "center" : "start";
    style.whiteSpace = body.width ? "pre-wrap" : "pre";
    style.left = `${left}px`;
    style.top = `${top}px`;
    style.fontSize = `${letters}px`;
    style.lineHeight = String(LINE_HEIGHT);
    style.color = inkOf(body.color, stage.theme.isDark);
    style.padding = body.form === "note" ? `${NOTE_MARGIN * letters}px` : "0";
    style.background = body.fill ? fillOf(body.fill - 1, stage.theme.isDark) : "none";
    style.width = `${body.width ? body.width * view.scale : widest * view.scale + letters}px`;
    style.height = "0";
    const least = body.form === "note" ? body.width * view.scale : lines.length * letters * LINE_HEIGHT;
    style.height = `${Math.max(this.#field.scrollHeight, least)}px`;
  }

  /** Others see a new text as it is written. */
  #tell() {
    const text = this.#field.value;
    this.#editor.preview = this.#open && !this.#open.mark && text ? texts({ ...this.#open.body, text }, this.#editor.stage.measure) : [];
    this.#editor.dispatchEvent(new Event("moved"));
  }

  /** Makes what is written part of the board; nothing written is no mark. */
  close() {
    const open = this.#open;
    if (!open) return;
    this.#open = null;
    this.#field.hidden = true;
    const { body, mark, shared } = open;
    shared?.close();
    const text = this.#field.value.replaceAll("\r", "").trimEnd();
    this.#field.value = "";
    this.#tell();
    const { board, stage } = this.#editor;
    if (mark) {
      stage.restoreAppearance();
      if (mark.operation.kind !== "text" || text || !shared?.hasWritten || this.#editor.isLocked(mark.operation)) return;
      this.#editor.erase([keyOf(mark.operation)]);
      board.undoHistory.merge();
      return;
    }
    const bodies = texts({ ...body, text }, stage.measure);
    if (!bodies.length) return;
    const set = body.form === "note" ? { attachments: [{ key: "author", value: board.person.name }] } : {};
    const keys = board.doAll(withSettings(bodies.map((each) => ({ ...each, set })), board.replica)).slice(0, bodies.length);
    this.#editor.choose("select");
    this.#editor.select(keys);
  }
}

/** A shape while its words are in the field. @param {Shown} shown @returns {Shown} */
const wordless = (shown) => ({ ...shown, features: shown.features && { ...shown.features, words: "" } });
