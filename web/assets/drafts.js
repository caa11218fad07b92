// Keeps what a user has typed into a form and has not sent, while the page is replaced. Such entries are a draft.
//
// The browser must not do this itself. It would also bring back entries that were saved long ago, and the form would
// then undo newer changes or repeat a sale.

import { button, html } from "./dom.js";
import { fieldsOf, fill, keyOf, labelOf, renderedTextOf, textOf } from "./form-fields.js";
import { forget, recall, remember } from "./person.js";
import { session } from "./storage.js";

/** @typedef {import("./form-fields.js").Field} Field */
/** @typedef {{key: string, text: string, base: string}} Entry `base` is the text that the user has replaced */
/**
 * @typedef {object} Draft
 * @property {"left" | "carried" | "sent" | "answered"} state A draft that was left by a link, or was sent without an
 *   answer, returns only after Back. The others return as soon as their form does.
 * @property {Entry[]} entries
 * @property {string[]} unkept the labels of filled fields that cannot be stored: passwords and files
 * @property {string} [sentId] the id with which the form was sent
 */
/**
 * @typedef {object} Options
 * @property {string} item the name in the tab's storage
 * @property {string} owner names the session. Another session's drafts are dropped.
 * @property {string} acting a selector for the forms that change something. After Back, the browser fills the others.
 * @property {{kept: string, unanswered: string, unkept: string, discard: string}} words
 * @property {(field: Field, base: string) => void} onOvertaken the stored value may differ from what the user has seen
 * @property {(form: HTMLFormElement) => boolean} [hasEdits] whether a draft also returns after a link
 * @property {boolean} [isAnswer] whether the page answers a form, as a refusal or a question does
 */

const DRAFTS_MAX = 40;
const KEY_PART_CHARS_MAX = 80;
const ID_FIELD = "form_id";
/** Hidden fields that differ between two renderings of one form. */
const PASSING = ["form_token", ID_FIELD, "shown", "seen"];

export class Drafts {
  #options;
  /** @type {WeakMap<Field, string>} the base of each field in which a refusal repeats what was typed */
  #bases = new WeakMap();
  /** @type {WeakMap<HTMLFormElement, string>} */
  #sentIds = new WeakMap();
  /** @type {WeakSet<HTMLFormElement>} */
  #done = new WeakSet();
  /** @type {WeakMap<Field, string>} the base of each field whose text has been sent from this page */
  #sent = new WeakMap();
  #isKept = false;
  /** Whether Back or Forward has led to this page. */
  isReturn = false;

  /** @param {Options} options */
  constructor(options) {
    this.#options = options;
    addEventListener("submit", (event) => event.defaultPrevented || this.#keepForButton(event));
    addEventListener("input", ({ target }) => this.#noteInput(/** @type {Field} */ (target)));
    addEventListener("pagehide", () => this.#isKept || this.keep("left"));
  }

  /** Settles what became of the form that was sent last, and restores the drafts of this page. */
  arrive() {
    const [navigation] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    this.isReturn = navigation?.type === "back_forward" || recall(this.#returnItem, session) === location.href;
    forget(this.#returnItem, session);
    const drafts = this.#read();
    const isAwaited = !this.isReturn && [...drafts.values()].some(({ state }) => state === "sent");
    for (const [key, draft] of isAwaited ? drafts : []) {
      if (draft.state !== "sent" && draft.state !== "answered") continue;
      // A form that has acted leads to an ordinary page.
      if (this.#options.isAnswer) draft.state = "answered";
      else drafts.delete(key);
    }
    const isAfresh = navigation?.type === "reload" && !this.isReturn && !isAwaited && !this.#options.isAnswer;
    for (const form of isAfresh ? document.forms : []) drafts.delete(nameOf(form));
    this.#write(drafts);
    this.restore();
  }

  /** Replaces a page that comes from the back/forward cache with the host's current one. */
  reload() {
    this.#isKept = true;
    remember(this.#returnItem, location.href, session);
    document.body.inert = true;
    location.reload();
  }

  /** Stores the drafts of all forms. @param {"left" | "carried"} state */
  keep(state) {
    const drafts = this.#read();
    for (const form of document.forms) {
      const draft = this.#draftOf(form, this.#options.hasEdits?.(form) ? "carried" : state);
      const isWanted = state === "carried" || form.matches(this.#options.acting);
      if (isWanted && !this.#done.has(form) && this.typedIn(form).length > 0) drafts.set(nameOf(form), draft);
    }
    this.#write(drafts);
  }

  /** Puts the drafts back into the page's forms. */
  restore() {
    const drafts = this.#read();
    for (const form of document.forms) {
      if (form.matches(this.#options.acting)) form.setAttribute("autocomplete", "off");
      const draft = drafts.get(nameOf(form));
      if (draft === undefined) continue;
      drafts.delete(nameOf(form));
      const isDue = this.isReturn || this.#options.isAnswer || ["carried", "answered"].includes(draft.state);
      if (isDue) this.#putBack(form, draft);
    }
    this.#write(drafts);
  }

  /** The fields whose text the user has changed. @param {HTMLFormElement} form */
  typedIn(form) {
    return this.#done.has(form) ? [] : fieldsOf(form).filter((field) => textOf(field) !== this.#baseOf(field));
  }

  /** The form has acted, or its user has dismissed it. @param {HTMLFormElement} form */
  close(form) {
    this.#noteSent(form);
    this.#done.add(form);
  }

  get #returnItem() {
    return `${this.#options.item}:return`;
  }

  /** @param {SubmitEvent} event */
  #keepForButton({ target, submitter }) {
    const form = /** @type {HTMLFormElement} */ (target);
    if (form.getAttribute("method") === "dialog") return;
    this.keep("carried");
    const drafts = this.#read();
    const draft = this.#draftOf(form, "sent");
    // A button that uses only some fields of its form names them.
    const taken = submitter?.dataset.takes?.split(" ");
    drafts.delete(nameOf(form));
    if (taken) {
      const entries = draft.entries.filter(({ key }) => !taken.includes(key.split("=")[0] ?? ""));
      drafts.set(nameOf(form), { ...draft, state: "carried", entries });
    } else if (form.matches(this.#options.acting)) {
      drafts.set(nameOf(form), { ...draft, unkept: [], sentId: idFieldOf(form)?.value ?? "" });
    }
    this.#write(drafts);
    this.#noteSent(form);
    this.#isKept = true;
  }

  /** @param {HTMLFormElement} form */
  #noteSent(form) {
    for (const field of this.typedIn(form)) this.#sent.set(field, this.#baseOf(field));
  }

  /** A page stays after its form was sent, if the user stops the browser. @param {Field} field */
  #noteInput(field) {
    this.#isKept = false;
    if (field.form) this.#done.delete(field.form);
    const base = this.#sent.get(field);
    if (base !== undefined) this.#options.onOvertaken(field, base);
  }

  /** @param {Field} field */
  #baseOf(field) {
    return this.#bases.get(field) ?? renderedTextOf(field);
  }

  /** @param {HTMLFormElement} form @param {Draft["state"]} state @returns {Draft} */
  #draftOf(form, state) {
    const typed = this.typedIn(form);
    const unkept = typed.filter((field) => field.type === "password" || field.type === "file");
    // One field may fill a list of choices, so a choice that was set back counts too.
    const kept = fieldsOf(form).filter((field) => typed.includes(field) || field instanceof HTMLSelectElement);
    const entries = kept
      .filter((field) => !unkept.includes(field))
      .map((field) => ({ key: keyOf(field), text: textOf(field), base: this.#baseOf(field) }));
    return { state, entries, unkept: unkept.map(labelOf), sentId: this.#sentIds.get(form) ?? "" };
  }

  /** @param {HTMLFormElement} form @param {Draft} draft */
  #putBack(form, draft) {
    const filled = draft.entries.flatMap((entry) => this.#putEntryBack(form, entry));
    const { words } = this.#options;
    const idField = idFieldOf(form);
    const isUnanswered = this.isReturn && draft.state !== "answered" && Boolean(draft.sentId);
    // With its old id, the form acts at most once.
    if (this.isReturn && draft.sentId && idField) idField.value = draft.sentId;
    if (isUnanswered) this.#sentIds.set(form, draft.sentId ?? "");
    if (filled.length === 0 && draft.unkept.length === 0 && !isUnanswered) return;
    const again = draft.unkept.length > 0 ? words.unkept.replace("{names}", () => draft.unkept.join(", ")) : "";
    const sentence = `${isUnanswered ? words.unanswered : words.kept} ${again}`.trim();
    const note = html("p", { class: "notice draft-note", role: "status" }, sentence);
    const discarding = button(words.discard, () => discard(filled, note));
    if (!isUnanswered) note.append(" ", discarding);
    form.before(note);
    form.closest("details")?.setAttribute("open", "");
  }

  /** @param {HTMLFormElement} form @param {Entry} entry @returns {Field[]} the field, if its text has changed */
  #putEntryBack(form, { key, text, base }) {
    const field = fieldsOf(form).find((each) => keyOf(each) === key);
    if (field === undefined) return [];
    if (field instanceof HTMLSelectElement && ![...field.options].some(({ value }) => value === text)) return [];
    const rendered = renderedTextOf(field);
    if (text === base && textOf(field) === rendered) return [];
    if (text === rendered && this.#options.isAnswer) this.#bases.set(field, base);
    if (text === textOf(field)) return [];
    fill(field, text);
    if (rendered !== base) this.#options.onOvertaken(field, base);
    return [field];
  }

  /** @returns {Map<string, Draft>} */
  #read() {
    const stored = JSON.parse(recall(this.#options.item, session) || "{}");
    return new Map(stored.owner === this.#options.owner ? stored.drafts : []);
  }

  /** @param {Map<string, Draft>} drafts */
  #write(drafts) {
    const { item, owner } = this.#options;
    if (drafts.size === 0) forget(item, session);
    else remember(item, JSON.stringify({ owner, drafts: [...drafts].slice(-DRAFTS_MAX) }), session);
  }
}

/** @param {Field[]} fields @param {HTMLElement} note */
function discard(fields, note) {
  for (const field of fields) fill(field, renderedTextOf(field));
  fields[0]?.focus();
  note.remove();
}

/** @param {HTMLFormElement} form @returns {HTMLInputElement | null} */
function idFieldOf(form) {
  return form.querySelector(`[name=${ID_FIELD}]`);
}

/** Tells a form from all others by its address and by what it is about, also in a later rendering. @param {HTMLFormElement} form */
function nameOf(form) {
  const { pathname } = new URL(form.getAttribute("action") ?? "", location.href);
  const hidden = /** @type {HTMLInputElement[]} */ ([...form.querySelectorAll("input[type=hidden]")]);
  const subjects = [...hidden.filter(({ name }) => !PASSING.includes(name)), form.querySelector("button")];
  const parts = subjects.map((each) => each?.value.slice(0, KEY_PART_CHARS_MAX));
  const firstName = form.querySelector("[name]:not([type=hidden])")?.getAttribute("name");
  return JSON.stringify([pathname, form.getAttribute("id"), firstName, ...parts]);
}
