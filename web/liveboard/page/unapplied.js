// The notice that offers work back when an edit cannot apply. It stays, also after a reload, until its author answers.

import { button, html, write } from "/assets/dom.js";
import { watchItem } from "/assets/person.js";
import { fieldsOf } from "../client/attachments.js";
import { marksOf } from "../client/board_file.js";
import { wordsOf } from "../client/links.js";
import { withSettings } from "../client/settings.js";
import { shifted } from "../editor/clipboard.js";
import { LostWrites } from "../editor/lost_writes.js";
import { emptyText, NOTE_UNITS } from "../editor/new_text.js";
import { addTexts } from "../editor/notes.js";
import { revealSelection } from "../editor/sight.js";
import { boxOfNew } from "../formats/placement.js";
import { pageAt } from "../geometry/page_contents.js";
import { pagesOf } from "../geometry/page_order.js";
import { randomKey, recall, remember } from "./address.js";
import { byId } from "./elements.js";

/** @typedef {import("../editor/lost_writes.js").Loss} Loss */
/** @typedef {import("./commands.js").App} App */

const HEADLINES = {
  deleted: "Somebody deleted an object while you wrote in it.",
  locked: "Somebody locked an object while you wrote in it.",
  commented: "Somebody deleted the object that you commented on.",
  refused: "The board did not save your text.",
  unposted: "You did not post this comment.",
  drawn: "The board did not save what you drew. Put it back once there is space.",
  undone: "Your undo or redo was too late: somebody has deleted its objects, or the board's history.",
};
const COPIES_LACK = "These are copies. They lack the originals' votes and their connections to other objects.";
const NOTE_LACKS =
  "The new note has only your text. History can restore the deleted object with its comments and votes.";
/** The notice shows this much. Its buttons give the whole text. */
const SHOWN_LETTERS_MAX = 5000;
/** A Restore brings a deleted object back with its last text, and changes that text within this time. */
const SETTLING_MS = 30_000;
const NOTE_GAP = 160;
const NOTES_PER_ROW = 5;

document.head.append(html("link", { rel: "stylesheet", href: new URL("../styles/text.css", import.meta.url).href }));

/** @type {WeakMap<App["editor"], Unapplied>} */
const all = new WeakMap();

/** @param {App} app */
export function unappliedOf(app) {
  const unapplied = all.get(app.editor) ?? new Unapplied(app);
  all.set(app.editor, unapplied);
  return unapplied;
}

/** Dispatches `refused` (detail: the key of a mark) before it offers a text that the server refused. */
export class Unapplied extends EventTarget {
  #editor;
  #item;
  #writes;
  /** @type {Loss[]} */
  #losses = [];
  /** Texts that the board has shown after all, and since when. @type {Map<Loss, number>} */
  #withdrawn = new Map();
  /** The comment in this page's field. Only later pages offer it. @type {Loss} */
  #comment = { mark: `draft ${randomKey()}`, reason: "unposted", text: "" };
  #headline = html("p", { role: "alert" });
  #text = html("blockquote", { dir: "auto", tabindex: 0, "aria-label": "Your text" });
  #putBack = button("Put back as a new note", () => this.#restore());
  #copyButton = button("Copy", () => void this.#copy());
  #notice;

  /** @param {App} app */
  constructor({ editor, frame, place }) {
    super();
    this.#editor = editor;
    this.#item = `liveboard-unapplied-${place.room}`;
    this.#putBack.classList.add("button-primary");
    const buttons = html(
      "div",
      {},
      this.#putBack,
      this.#copyButton,
      button("Discard", () => this.#dismiss()),
    );
    this.#notice = html(
      "section",
      { id: "unapplied", class: "board-unapplied", "aria-label": "Unsaved text", hidden: true },
      this.#headline,
      this.#text,
      buttons,
    );
    frame.append(this.#notice);
    this.#writes = new LostWrites(editor.board, (loss) => {
      if (loss.reason === "refused") this.dispatchEvent(new CustomEvent("refused", { detail: loss.mark }));
      this.offer(loss);
    });
    editor.board.addEventListener("change", () => this.#withdraw());
    // From then on, a change of the text is this person's own.
    byId("words").addEventListener("input", () => this.#withdrawn.clear());
    watchItem(this.#item, () => this.#load(this.#losses));
    this.#load();
    this.#withdraw();
  }

  /** @param {{operation: import("../core/types.d.ts").Operation}[]} entries that were unsaved before this module was loaded */
  watch(entries) {
    this.#writes.watch(entries);
    this.#writes.check();
  }

  /** Adds refused strokes, shapes and images. @param {import("../client/replica.js").Effects["lost"]} lost */
  offerDrawings(lost) {
    for (const { key, shown } of lost)
      if (shown && shown.operation.kind !== "text")
        this.offer({ mark: key, reason: "drawn", text: wordsOf(shown), marks: marksOf(shown) });
  }

  /** Adds a text, unless a text of the same mark contains it. @param {Loss} loss @param {string} [earlier] a text of that mark which this one replaces */
  offer(loss, earlier) {
    // An object comes back with its text.
    if (loss.marks) return this.#set([...this.#losses.filter(({ mark }) => mark !== loss.mark), this.#withPage(loss)]);
    if (this.#losses.some(({ mark, marks, text }) => marks && mark === loss.mark && contains(text, loss.text))) return;
    // Comments are texts of their own, not versions of one text.
    const isOfMark = (/** @type {Loss} */ { mark, reason, text }) =>
      mark === loss.mark && (text === loss.text || ![reason, loss.reason].includes("commented"));
    const others = this.#losses.filter(
      (each) => !isOfMark(each) || (each.text !== earlier && !contains(loss.text, each.text)),
    );
    const isNeeded =
      loss.text.trim() !== "" && !others.some((each) => isOfMark(each) && contains(each.text, loss.text));
    this.#set(isNeeded ? [...others, loss] : others);
    this.#withdraw();
  }

  /** Withdraws the text of an open field, whose object takes it after all. @param {Loss} loss */
  applied(loss) {
    const isOffered = this.#losses.some(({ mark }) => mark === loss.mark);
    this.offer({ ...loss, text: "" }, loss.text);
    if (isOffered) this.#withdrawn.set(loss, performance.now());
  }

  /** Notes the page under a loss's objects, and how far that page had been moved by then. @param {Loss} loss @returns {Loss} */
  #withPage(loss) {
    const { scene, measure } = this.#editor.stage;
    const page = loss.marks?.length ? pageAt(boxOfNew(loss.marks, measure), pagesOf(scene)) : undefined;
    return page ? { ...loss, page: { key: page.key, dx: page.frame.dx, dy: page.frame.dy } } : loss;
  }

  /** A loss's objects, moved as far as their page has moved since. @param {Loss} loss */
  #onTodaysPage({ marks = [], page }) {
    const frame = page && this.#editor.stage.scene.get(page.key);
    return frame ? marks.map((mark) => shifted(mark, frame.dx - page.dx, frame.dy - page.dy)) : marks;
  }

  /** Stores a comment while it is typed, because a tab can die without an event. @param {string} text */
  keepComment(text) {
    this.#comment = { ...this.#comment, text };
    this.#set(this.#losses);
  }

  /** A text that the board has after all, as after an undo of the deletion, needs no notice. */
  #withdraw() {
    const { replica, link } = this.#editor.board;
    this.#putBack.hidden = !this.#editor.canEdit || link.state === "error";
    if (!replica.isSynced) return;
    this.#offerAgain();
    if (!this.#losses.length) return;
    const left = this.#losses.filter(({ mark, text, reason }) => {
      const shown = replica.picture.get(mark);
      if (shown && reason === "commented")
        return !shown.features?.said.some((each) => fieldsOf(each.value).text === text);
      return !shown || wordsOf(shown) !== text || (reason === "refused" && replica.unsaved.length > 0);
    });
    for (const loss of this.#losses) if (!left.includes(loss)) this.#withdrawn.set(loss, performance.now());
    if (left.length < this.#losses.length) this.#set(left);
  }

  /** Offers the texts that have come back only for a moment. */
  #offerAgain() {
    for (const [loss, since] of this.#withdrawn) {
      const shown = this.#editor.board.replica.picture.get(loss.mark);
      const isSettled = loss.reason !== "deleted" || performance.now() - since > SETTLING_MS;
      const isGone = shown !== undefined && !contains(wordsOf(shown), loss.text);
      if (isSettled || isGone) this.#withdrawn.delete(loss);
      if (isGone && !isSettled) this.#set([...this.#losses, loss]);
    }
  }

  /** @param {Loss[]} losses */
  #set(losses) {
    this.#losses = losses;
    const stored = [...losses, ...(this.#comment.text.trim() ? [this.#comment] : [])];
    remember(this.#item, stored.length ? JSON.stringify(stored) : "");
    this.#show();
  }

  /**
   * A draft is an unposted comment, or a new text that a page of 0.3.0 has stored.
   * @param {Loss[]} [known] if given, any other draft is still being typed
   */
  #load(known) {
    const isOpen = (mark = "") => mark.startsWith("draft ") && known?.every((each) => each.mark !== mark);
    try {
      this.#losses = JSON.parse(recall(this.#item) || "[]").filter(
        (/** @type {Loss} */ { mark, text }) => typeof text === "string" && !isOpen(mark),
      );
    } catch {
      this.#losses = [];
    }
    this.#show();
  }

  get #whole() {
    return this.#losses.flatMap(({ text }) => text || []).join("\n\n");
  }

  #show() {
    const whole = this.#whole;
    this.#notice.hidden = this.#losses.length === 0;
    this.#text.hidden = this.#copyButton.hidden = !whole;
    write(this.#putBack, this.#losses.some(({ marks }) => marks) ? "Put back" : "Put back as a new note");
    write(this.#headline, [...new Set(this.#losses.map(({ reason }) => HEADLINES[reason]))].join(" "));
    write(this.#text, whole.length > SHOWN_LETTERS_MAX ? `${whole.slice(0, SHOWN_LETTERS_MAX)}…` : whole);
  }

  #restore() {
    const editor = this.#editor;
    const [x, y] = editor.view.toBoard(editor.view.width / 2, editor.view.height / 2);
    const step = NOTE_UNITS + NOTE_GAP;
    const { board } = editor;
    const objects = this.#losses.flatMap((loss) => this.#onTodaysPage(loss));
    for (const each of objects) if (each.kind === "image") board.lateImages.set(each.sha256, each.type);
    editor.select(board.doAll(withSettings(objects, board.replica)).slice(0, objects.length));
    const texts = this.#losses.filter(({ marks }) => !marks);
    const notes = texts.map(({ text }, at) => {
      const point = { x: x + step * (at % NOTES_PER_ROW), y: y + step * Math.floor(at / NOTES_PER_ROW) };
      return { ...emptyText(editor, "note", point), text };
    });
    addTexts(editor, notes);
    revealSelection(editor);
    const reasons = new Set(this.#losses.map(({ reason }) => reason));
    if (reasons.has("undone")) editor.say(COPIES_LACK);
    else if (reasons.has("deleted") || reasons.has("commented")) editor.say(NOTE_LACKS);
    this.#dismiss();
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.#whole);
      this.#editor.say("Copied.");
    } catch {
      // Plain HTTP has no clipboard, and an embedding page may forbid it.
      write(this.#text, this.#whole);
      getSelection()?.selectAllChildren(this.#text);
      this.#editor.say("Your text is selected. Copy it with Ctrl+C or a long press.");
    }
  }

  #dismiss() {
    this.#writes.forget();
    this.#set([]);
    byId("above").focus();
  }
}

/** Whether a text has all letters of another, in their order. @param {string} text @param {string} part */
function contains(text, part) {
  let found = 0;
  for (let at = 0; at < text.length && found < part.length; at += 1) if (text[at] === part[found]) found += 1;
  return found === part.length;
}
