// The text and note tools, and the field that edits text in place.

import { NOT_YOURS } from "../../client/edit_rules.js";
import { wordsOf } from "../../client/links.js";
import { keyOf } from "../../core/operations.js";
import { piecesOf } from "../../geometry/long_text.js";
import { isComposing } from "../../page/shortcuts.js";
import { encodeCaret, NO_ID } from "../caret_bytes.js";
import { caretsOf } from "../carets.js";
import { draftOf, LOCKED } from "../editor_state.js";
import { boxFor, fitted } from "../fit_text.js";
import { readableColor } from "../contrast.js";
import { addTexts, emptyText } from "../notes.js";
import { restyled } from "../restyle.js";
import { marksOf } from "../../client/board_file.js";
import { labelOf } from "../../geometry/labels.js";
import { SharedText } from "../shared_text.js";
import { panToField, placeField, textBoxOf, zoomToText } from "../text_box.js";
import { commonEnds } from "../text_diff.js";
import { wellFormed } from "../typing.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("../../core/types.d.ts").Text} Text */
/** @typedef {import("../lost_writes.js").Loss} Loss */

/**
 * The text in the field. A new text has a `body`, and an existing one has `shared`. When the mark can take no more edits,
 * the field stays open, so that further keys are not lost or taken for shortcuts. `loss` then has the text on offer,
 * until the mark is back or unlocked.
 * @typedef {{mark: Shown, body?: Text, shared?: SharedText, loss?: Loss}} Writing
 */

/** Other pages drop a preview or a caret that is not repeated. */
const TELL_EVERY_MS = 2000;

/** @implements {Tool} */
export class TextTool {
  cursor = "text";
  #form;
  #textEditor;

  /** @param {EditorState} _editor @param {"text" | "note"} form @param {TextEditor} textEditor */
  constructor(_editor, form, textEditor) {
    this.#form = form;
    this.#textEditor = textEditor;
  }

  press() {
    this.#textEditor.close();
  }

  drag() {}

  /** @param {Spot} spot */
  lift(spot) {
    this.#textEditor.openAt(spot, this.#form);
  }

  cancel() {}
}

/** The field in which a text is written, over the place where it will stand. */
export class TextEditor {
  #editor;
  #field;
  #unapplied;
  /** @type {Writing | null} */
  #open = null;
  /** The paper under the field. The canvas draws it, so that colleagues' carets lie above it. @type {Shown[]} */
  #paper = [];
  #rightsAtStart;

  /** @param {EditorState} editor @param {HTMLTextAreaElement} field @param {import("../../page/unapplied.js").Unapplied} [unapplied] */
  constructor(editor, field, unapplied) {
    this.#editor = editor;
    this.#field = field;
    this.#unapplied = unapplied;
    this.#rightsAtStart = editor.board.rights;
    // On the parent, this runs after the listener of `SharedText`.
    field.parentElement?.addEventListener("input", ({ target }) => target === field && this.#typed());
    document.addEventListener("selectionchange", () => this.#open && this.#tell());
    editor.addEventListener("looked", () => this.place());
    editor.addEventListener("carried", (event) => this.#carry(/** @type {CustomEvent} */ (event).detail));
    editor.board.addEventListener("picture", (event) => this.#follow(/** @type {CustomEvent} */ (event).detail));
    editor.board.addEventListener("change", () => (field.readOnly = !editor.canEdit));
    unapplied?.addEventListener("refused", (event) => {
      const shared = this.#open?.shared;
      if (shared && keyOf(shared.mark) === /** @type {CustomEvent} */ (event).detail) this.#detach("refused");
    });
    field.parentElement?.addEventListener("scroll", () => this.#panInstead());
    globalThis.visualViewport?.addEventListener("resize", () => this.#open && panToField(field, editor));
    setInterval(() => this.#open && this.#tell(), TELL_EVERY_MS);
    // The page remembers its steps in an earlier listener of `pagehide`. Phones may send only that event.
    for (const name of ["beforeunload", "pagehide"]) addEventListener(name, () => this.close());
    field.addEventListener("blur", () => this.close());
    field.addEventListener("keydown", (event) => {
      event.stopPropagation();
      // The key belongs to the word that an input method is composing.
      if (isComposing(event)) return;
      if (event.key === "Escape" || (event.key === "Enter" && (event.ctrlKey || event.metaKey))) {
        event.preventDefault();
        this.close();
        document.getElementById("above")?.focus({ preventScroll: true });
      }
    });
  }

  /** Whether the field has text that is no operation yet. The editor dispatches `writing` when this may have changed. */
  get hasUnsavedText() {
    const { body, shared, loss } = this.#open ?? {};
    return body ? this.#field.value !== "" : !loss && Boolean(shared?.hasUnsent);
  }

  /** Begins a new text at a point of the board. @param {{x: number, y: number}} point @param {Text["form"]} [form] */
  openAt(point, form = "text") {
    const body = emptyText(this.#editor, form, point);
    if (this.#editor.canEdit) this.open({ ...body, color: readableColor(this.#editor, { ...body, text: "A word" }) }, null);
  }

  /** @param {Text | null} body of a new text @param {Shown | null} mark whose text is edited instead */
  open(body, mark) {
    this.close();
    const field = this.#field;
    // The page's stand-in for Escape, from before this script was there, would close the next text too.
    field.onkeydown = null;
    field.readOnly = !this.#editor.canEdit;
    this.#rightsAtStart = this.#editor.board.rights;
    if (mark) {
      /** @type {SharedText} */
      const shared = new SharedText(this.#editor.board, mark.operation, field, () => this.#fit(keyOf(shared.mark), mark));
      shared.addEventListener("synced", () => this.#open && (this.place(), this.#tell()));
      this.#open = { mark, shared };
      this.#hideText(mark);
    } else if (body) this.#open = { mark: draftOf(body), body };
    else return;
    const { operation } = this.#open.mark;
    const form = operation.kind === "text" ? operation.form : "text";
    field.hidden = false;
    field.setAttribute("aria-label", operation.kind !== "text" ? "Label" : form === "note" ? "Note" : "Text");
    field.dataset.form = form;
    zoomToText(this.#open.mark, this.#editor);
    this.place();
    panToField(field, this.#editor);
    field.focus({ preventScroll: true });
    // A new text keeps what was typed before this script was there.
    if (mark) field.select();
    else if (field.value) this.#typed();
    this.#tell();
  }

  /** @param {Shown} shown a text, a note, or a shape that has words or gets some */
  edit(shown) {
    const { operation } = shown;
    if (!this.#editor.mayChange(operation)) return this.#editor.say(this.#editor.isLocked(operation) ? LOCKED : NOT_YOURS);
    if (operation.kind === "shape" || operation.kind === "text") this.open(null, shown);
  }

  /** Keeps the field where the text will stand, and as large; after every change of view too. */
  place() {
    if (!this.#open) return;
    const { mark, shared } = this.#open;
    const [editor, text] = [this.#editor, this.#field.value];
    const box = textBoxOf(mark, editor.stage.measure, text);
    if (!box) return;
    const { operation } = mark;
    const lines = placeField(this.#field, box, editor, operation.kind !== "text");
    if (operation.kind === "text") {
      const width = operation.width || box.width;
      this.#paper = editor.draft = [{ ...mark, operation: { ...operation, width, text: "\n".repeat(Math.max(lines - 1, 0)) } }];
    }
    const offsetOf = (/** @type {number} */ offset) => offsetIn(text, wordsOf(mark), offset);
    caretsOf(editor).open = shared ? { key: keyOf(shared.mark), box, offsetOf } : null;
    editor.draw();
  }

  /** Makes what is written part of the board; nothing written is no mark. */
  close() {
    this.#editor.board.finishWork(this.#rightsAtStart, () => this.#close());
  }

  #close() {
    const open = this.#open;
    if (!open) return;
    const [editor, field] = [this.#editor, this.#field];
    const { body, shared } = open;
    this.#open = caretsOf(editor).open = null;
    shared?.close();
    const text = wellFormed(field.value).trimEnd();
    field.hidden = true;
    field.value = "";
    if (editor.draft === this.#paper) editor.draft = [];
    if (body) editor.preview = [];
    else editor.stage.restoreAppearance();
    this.#tell();
    if (body) addTexts(editor, [{ ...body, text }]);
    if (body) this.#unapplied?.keepDraft(null);
    if (!shared?.hasWritten || open.loss || text || open.mark.operation.kind !== "text") return;
    const { undoHistory } = editor.board;
    const before = undoHistory.nextUndo;
    editor.erase([keyOf(shared.mark)]);
    if (undoHistory.nextUndo !== before) undoHistory.merge([...shared.steps, undoHistory.nextUndo]);
  }

  /** A size that somebody else has set meanwhile is the least. @param {string} key @param {Shown} opened */
  #fit(key, opened) {
    const { stage, board } = this.#editor;
    const isOwnSize = stage.scene.get(key)?.features?.by.box?.site === board.replica.identity.site;
    const bodies = fitted(this.#editor, [key], isOwnSize ? opened : undefined);
    // A shape's first label takes the colour of its outline, which may be as dark as its fill.
    const label = !wordsOf(opened) && labelOf(stage.scene.get(key) ?? opened, stage.measure);
    if (!label) return bodies;
    const color = readableColor(this.#editor, marksOf(label)[0]);
    return [label.color, stage.scene.get(key)?.color].includes(color) ? bodies : [...bodies, ...restyled([opened], { color })];
  }

  #typed() {
    if (!this.#open) return;
    const { mark, body, shared, loss } = this.#open;
    const text = wellFormed(this.#field.value);
    // Others see a new text as it is written.
    if (body) this.#editor.preview = piecesOf(text).slice(0, 1).map((piece) => ({ ...body, text: piece }));
    if (body) this.#unapplied?.keepDraft({ ...body, text });
    if (loss) this.#offer({ ...loss, text }, loss.text);
    if (shared && boxFor(mark, this.#editor.stage.measure, text)) shared.sync();
    this.place();
    panToField(this.#field, this.#editor);
    this.#tell();
  }

  /** Moves a new text with its page. @param {{dx: number, dy: number}} shift */
  #carry({ dx, dy }) {
    const before = this.#open?.body;
    if (!before) return;
    const body = { ...before, x: before.x + dx, y: before.y + dy };
    this.#open = { mark: draftOf(body), body };
    this.place();
    // The view may still follow the page by itself.
    queueMicrotask(() => this.#typed());
  }

  /** The field shows the text instead of the canvas. @param {Shown} mark */
  #hideText({ operation }) {
    this.#editor.stage.overrideAppearance([keyOf(operation)], (shown) => (operation.kind === "text" ? undefined : wordless(shown)));
  }

  /** Follows changes of the mark that is being edited. @param {Set<string>} changed keys of marks */
  #follow(changed) {
    const open = this.#open;
    if (!open || open.body) return;
    const key = keyOf(open.shared?.mark ?? open.mark.operation);
    if (!changed.has(key)) return;
    const mark = this.#editor.stage.scene.get(key);
    if (mark) {
      open.mark = mark;
      this.#hideText(mark);
    }
    if (!mark) this.#detach("deleted");
    else if (this.#editor.isLocked(mark.operation)) this.#detach("locked");
    else this.#attach();
    this.place();
  }

  /** What was typed while the mark was deleted or locked applies after all. */
  #attach() {
    const { mark, shared, loss } = this.#open ?? {};
    if (!mark || !shared) return;
    if (loss) {
      this.#open = { mark, shared };
      shared.pause(false);
      this.#unapplied?.offer({ ...loss, text: "" }, loss.text);
    }
    shared.sync();
  }

  /** From now on, the field's text goes into the notice. @param {Loss["reason"]} reason */
  #detach(reason) {
    const { mark, shared, loss: earlier } = this.#open ?? {};
    if (!mark || !shared || earlier?.reason === reason) return;
    const loss = { mark: keyOf(shared.mark), reason, text: wellFormed(this.#field.value) };
    this.#open = reason === "refused" ? { mark, loss } : { mark, shared, loss };
    if (reason === "refused") shared.abandon();
    // What was typed before the news came still counts, and shows if the deletion is undone.
    else shared.pause(true);
    if (reason === "refused" || (reason === "deleted" && (shared.hasWritten || shared.hasUnsent))) this.#offer(loss);
    if (reason !== "refused") this.#editor.say(`Somebody ${reason} this object.`);
    this.#tell();
  }

  /** @param {Loss} loss @param {string} [earlier] */
  #offer(loss, earlier) {
    if (this.#open) this.#open.loss = loss;
    this.#unapplied?.offer(loss, earlier);
  }

  #tell() {
    const { body, shared } = this.#open ?? {};
    const { selectionStart, selectionEnd, selectionDirection } = this.#field;
    const offsets = selectionDirection === "backward" ? [selectionEnd, selectionStart] : [selectionStart, selectionEnd];
    const ends = shared?.anchors ?? offsets.map((offset) => (offset ? { ...NO_ID, at: offset - 1 } : null));
    const detail = body || shared ? encodeCaret({ mark: shared?.mark ?? null, ends }) : new Uint8Array();
    this.#editor.dispatchEvent(new CustomEvent("caret", { detail }));
    this.#editor.dispatchEvent(new Event("writing"));
  }

  /** The browser scrolls the board's frame to show the caret, which would take the toolbars along. */
  #panInstead() {
    const frame = this.#field.parentElement;
    if (!frame || !(frame.scrollLeft || frame.scrollTop) || !this.#open) return;
    this.#editor.view.pan(-frame.scrollLeft, -frame.scrollTop);
    frame.scrollTo(0, 0);
    this.#editor.dispatchEvent(new Event("view"));
  }
}

/** A shape while its words are in the field. @param {Shown} shown @returns {Shown} */
const wordless = (shown) => ({ ...shown, features: shown.features && { ...shown.features, words: "" } });

/** An offset of the board's text in the field's text, which has unsent letters. @param {string} typed @param {string} sent @param {number} offset */
function offsetIn(typed, sent, offset) {
  const [prefix] = commonEnds(typed, sent);
  return offset <= prefix ? offset : Math.max(prefix, offset + typed.length - sent.replaceAll("\r", "").length);
}
