// Edits a text or a label in place: lays the field over it, shares the typing, and follows what others do to the object.

import { marksOf } from "../../client/board_file.js";
import { NOT_YOURS } from "../../client/edit_rules.js";
import { wordsOf } from "../../client/links.js";
import { wellFormed } from "../../client/writing.js";
import { keyOf } from "../../core/operations.js";
import { labelOf } from "../../geometry/labels.js";
import { encodeCaret } from "../caret_bytes.js";
import { caretsOf } from "../carets.js";
import { readableColor } from "../contrast.js";
import { draftOf, LOCKED } from "../editor_state.js";
import { boxFor, fitted } from "../fit_text.js";
import { restyled } from "../restyle.js";
import { SharedText } from "../shared_text.js";
import { panToField, placeField, textBoxOf, zoomToText } from "../text_box.js";
import { commonEnds } from "../text_diff.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("../lost_writes.js").Loss} Loss */

/**
 * The text in the field. A new text lacks `shared` until its first letter, or its first composed word, is complete.
 * When the mark can take no more edits, the field stays open, so that further keys are not lost or taken for shortcuts.
 * `loss` then has the text on offer, until the mark is back or unlocked.
 * @typedef {{mark: Shown, shared?: SharedText, loss?: Loss}} Writing
 */

/** Other pages drop a caret that is not repeated. */
const TELL_EVERY_MS = 2000;

export class TextEditor {
  #editor;
  #textField;
  #field;
  #unapplied;
  /** @type {Writing | null} */
  #open = null;
  /** The paper under the field. The canvas draws it, so that colleagues' carets lie above it. @type {Shown[]} */
  #paper = [];
  #rightsAtStart;

  /** @param {EditorState} editor @param {import("../text_field.js").TextField} textField @param {import("../../page/unapplied.js").Unapplied} [unapplied] */
  constructor(editor, textField, unapplied) {
    const field = textField.element;
    this.#editor = editor;
    this.#textField = textField;
    this.#field = field;
    this.#unapplied = unapplied;
    this.#rightsAtStart = editor.board.rights;
    textField.addEventListener("new", () => this.#takeNewText());
    textField.addEventListener("closing", () => editor.board.finishWork(this.#rightsAtStart, () => this.#close()));
    // On the parent, this runs after the listener of `SharedText`.
    field.parentElement?.addEventListener("input", ({ target }) => target === field && this.#typed());
    document.addEventListener("selectionchange", () => this.#open && this.#tell());
    // A phone may stop the timers of a hidden tab at once.
    document.addEventListener("visibilitychange", () => this.#open?.shared?.sync());
    editor.addEventListener("leaving", () => this.#open?.shared?.flush());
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
    // The person may have begun a text while this script was loading.
    textField.write();
  }

  /** @param {Shown} shown a text, a note, or a shape that has words or gets some */
  edit(shown) {
    const { operation } = shown;
    if (!this.#editor.mayChange(operation)) return this.#editor.say(this.#editor.isLocked(operation) ? LOCKED : NOT_YOURS);
    if (operation.kind !== "shape" && operation.kind !== "text") return;
    this.#textField.close();
    this.#open = { mark: shown, shared: this.#share(shown) };
    this.#hideText(shown);
    this.#showField(shown);
    this.#field.focus({ preventScroll: true });
    this.#field.select();
    this.#tell();
  }

  /** Shows the field's new text, and shares it once it is an object. That must wait while an input method composes a word. */
  #takeNewText() {
    const textField = this.#textField;
    const { newText } = textField;
    if (!newText) return;
    const isOpening = !this.#open;
    if (isOpening) this.#makeReadable(newText);
    const { shown } = newText;
    this.#open = { mark: shown ?? draftOf(newText.body) };
    if (shown) this.#hideText(shown);
    if (shown && !textField.isComposing) {
      textField.isShared = true;
      this.#open.shared = this.#share(shown);
      this.#open.shared.continueStep(newText.step);
    }
    if (isOpening) this.#showField(this.#open.mark);
    else this.place();
    this.#tell();
  }

  /** Lightens a black text on a dark ground. @param {import("../new_text.js").NewText} newText */
  #makeReadable(newText) {
    const { body, shown } = newText;
    const color = readableColor(this.#editor, { ...body, text: "A word" });
    newText.body = { ...body, color };
    if (shown && color !== body.color) newText.add(restyled([shown], { color }));
  }

  /** @param {Shown} mark */
  #share(mark) {
    /** @type {SharedText} */
    const shared = new SharedText(this.#editor.board, mark.operation, this.#field, () => this.#fit(keyOf(shared.mark), mark));
    shared.addEventListener("synced", () => this.#open && (this.place(), this.#tell()));
    return shared;
  }

  /** @param {Shown} mark */
  #showField(mark) {
    const field = this.#field;
    const { operation } = mark;
    const form = operation.kind === "text" ? operation.form : "text";
    this.#rightsAtStart = this.#editor.board.rights;
    field.readOnly = !this.#editor.canEdit;
    field.hidden = false;
    field.setAttribute("aria-label", operation.kind !== "text" ? "Label" : form === "note" ? "Note" : "Text");
    field.dataset.form = form;
    delete field.dataset.early;
    zoomToText(mark, this.#editor);
    this.place();
    panToField(field, this.#editor);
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

  #close() {
    const open = this.#open;
    if (!open) return;
    const editor = this.#editor;
    const { shared } = open;
    this.#open = caretsOf(editor).open = null;
    shared?.close();
    if (editor.draft === this.#paper) editor.draft = [];
    editor.stage.restoreAppearance();
    this.#tell();
    // A new text removes itself if it is empty.
    const isEmptied = shared?.hasWritten && !this.#field.value.trim() && !this.#textField.newText;
    if (!isEmptied || open.loss || open.mark.operation.kind !== "text") return;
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
    const { mark, shared, loss } = this.#open;
    const text = wellFormed(this.#field.value);
    if (text && this.#isTakenBack) this.#beginAgain();
    else if (loss) this.#offer({ ...loss, text }, loss.text);
    if (shared && boxFor(mark, this.#editor.stage.measure, text)) shared.sync();
    this.place();
    panToField(this.#field, this.#editor);
    this.#tell();
  }

  /** Whether Undo in the field has taken back all of a new text, and so its object. */
  get #isTakenBack() {
    const mark = this.#open?.shared && this.#textField.newText?.mark;
    return Boolean(mark && this.#editor.board.replica.picture.isHidden(keyOf(mark)));
  }

  /** The letters that follow such an Undo make another object in the same place. */
  #beginAgain() {
    const { mark, shared } = /** @type {Writing} */ (this.#open);
    const { body } = /** @type {import("../new_text.js").NewText} */ (this.#textField.newText);
    shared?.abandon();
    this.#textField.begin({ ...body, x: body.x + mark.dx, y: body.y + mark.dy });
  }

  /** Moves a field that has no letter yet with its page. @param {{dx: number, dy: number}} shift */
  #carry({ dx, dy }) {
    const { newText } = this.#textField;
    if (!newText) return;
    const { body } = newText;
    this.#textField.begin({ ...body, x: body.x + dx, y: body.y + dy });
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
    if (!open || this.#isTakenBack) return;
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
      this.#unapplied?.applied(loss);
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
    const { shared, loss } = this.#open ?? {};
    const caret = shared ? encodeCaret({ mark: shared.mark, ends: shared.anchors }) : new Uint8Array();
    this.#editor.dispatchEvent(new CustomEvent("caret", { detail: caret }));
    this.#editor.dispatchEvent(new CustomEvent("writing", { detail: !loss && Boolean(shared?.hasUnsent) }));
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
