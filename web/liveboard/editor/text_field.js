// The field in which people type on the board: when it opens and closes, and the text and note tools that open it.

import { keyOf } from "../core/operations.js";
import { isComposing } from "../page/shortcuts.js";
import { emptyText, NewText } from "./new_text.js";

/** @typedef {import("../core/types.d.ts").Text} Text */

/**
 * `TextEditor` loads later and listens here. The field dispatches `new` when its new text has begun or changed,
 * and `closing` before it closes.
 */
export class TextField extends EventTarget {
  /** The text in the field, if it did not exist when the field opened. @type {NewText | null} */
  newText = null;
  /** Whether `SharedText` has taken the new text over. */
  isShared = false;
  isComposing = false;
  #editor;

  /** @param {import("./editor_state.js").EditorState} editor @param {HTMLTextAreaElement} element */
  constructor(editor, element) {
    super();
    this.#editor = editor;
    this.element = element;
    element.addEventListener("input", () => this.write());
    element.addEventListener("compositionstart", () => {
      this.isComposing = true;
    });
    element.addEventListener("compositionend", () => {
      this.isComposing = false;
      this.write();
    });
    element.addEventListener("keydown", (event) => this.#keydown(event));
    // When the person turns to another tab or window, the field stays open. Their next keys are still letters.
    element.addEventListener("blur", () => document.hasFocus() && document.activeElement !== element && this.close());
    document.addEventListener("focusin", ({ target }) => target !== element && this.close());
    editor.addEventListener("leaving", () => element.value.trim() || this.close());
    editor.board.addEventListener("renamed", (event) => {
      const text = this.newText;
      if (text?.mark) text.mark = /** @type {CustomEvent} */ (event).detail.get(keyOf(text.mark)) ?? text.mark;
    });
  }

  /** @param {Text["form"]} form @returns {import("./editor_state.js").Tool} */
  toolFor(form) {
    const lift = (/** @type {{x: number, y: number}} */ spot) => this.openAt(spot, form);
    return { cursor: "text", press: () => this.close(), drag() {}, lift, cancel() {} };
  }

  /** Opens the field for a new text at a point of the board. @param {{x: number, y: number}} point @param {Text["form"]} [form] */
  openAt(point, form = "text") {
    const { canEdit, view } = this.#editor;
    if (!canEdit) return;
    this.close();
    const body = emptyText(this.#editor, form, point);
    const [left, top] = view.toCanvas(body.x, body.y);
    const { element } = this;
    // This place and size serve until `TextEditor` lays the field out.
    element.style.cssText = `left:${left}px;top:${top}px;font-size:${body.size * view.scale}px`;
    element.dataset.early = form;
    element.hidden = false;
    element.focus({ preventScroll: true });
    this.begin(body);
  }

  /** What the field holds from now on is a new text. @param {Text} body */
  begin(body) {
    this.newText = new NewText(this.#editor, body);
    this.isShared = false;
    this.write();
  }

  write() {
    if (!this.newText || this.isShared) return;
    this.newText.write(this.element.value);
    this.dispatchEvent(new Event("new"));
  }

  close() {
    const { element, newText } = this;
    if (element.hidden) return;
    this.dispatchEvent(new Event("closing"));
    this.newText = null;
    element.hidden = true;
    element.value = "";
    this.isComposing = false;
    newText?.finish();
  }

  /** @param {KeyboardEvent} event */
  #keydown(event) {
    event.stopPropagation();
    const isEnd = event.key === "Escape" || (event.key === "Enter" && (event.ctrlKey || event.metaKey));
    if (!isEnd || isComposing(event)) return;
    event.preventDefault();
    this.close();
    document.getElementById("above")?.focus({ preventScroll: true });
  }
}
