// Simulates what surrounds the real Board and SharedText in Node: text fields, timers, and a server that passes operations on.

import { register } from "node:module";
import { mock } from "node:test";
import { glyphsOf } from "./model.js";

/** `LIVEBOARD_WEB` names the `web` folder of another version to judge. */
const WEB = process.env.LIVEBOARD_WEB
  ? `file://${process.env.LIVEBOARD_WEB}/`
  : new URL("../../../web/", import.meta.url).href;
const RESOLVE = `export const resolve = (name, context, next) => next(name.startsWith("/assets/") ? ${JSON.stringify(WEB)} + name.slice(1) : name, context);`;
register(`data:text/javascript,${encodeURIComponent(RESOLVE)}`);
export const { Board } = await import(`${WEB}liveboard/client/board.js`);
const { SharedText } = await import(`${WEB}liveboard/editor/shared_text.js`);

const LONGER_THAN_ANY_DELAY_MS = 1000;
const NOTE = { kind: "text", form: "note", color: 0, size: 160, opacity: 100, fill: 0, x: 0, y: 0, width: 1600 };

/** A textarea as the HTML standard describes it. */
export class FakeField extends EventTarget {
  selectionStart = 0;
  selectionEnd = 0;
  selectionDirection = "forward";
  #value = "";
  /** @type {[number, number] | null} */
  #composed = null;

  get value() {
    return this.#value;
  }

  set value(text) {
    const value = text.replace(/\r\n?/g, "\n");
    if (value !== this.#value) this.setSelectionRange(value.length, value.length);
    this.#value = value;
  }

  get state() {
    return {
      value: this.value,
      start: this.selectionStart,
      end: this.selectionEnd,
      direction: this.selectionDirection,
    };
  }

  /** @param {number} start @param {number} end */
  setSelectionRange(start, end, direction = "forward") {
    Object.assign(this, { selectionStart: start, selectionEnd: end, selectionDirection: direction });
  }

  /** In the mode "preserve". @param {string} text @param {number} from @param {number} to */
  setRangeText(text, from, to) {
    const moved = (/** @type {number} */ at, /** @type {number} */ inside) =>
      at > to ? at + text.length - (to - from) : at > from ? inside : at;
    this.setSelectionRange(moved(this.selectionStart, from), moved(this.selectionEnd, from + text.length));
    this.#value = this.#value.slice(0, from) + text + this.#value.slice(to);
  }

  /** Returns whether the default action follows. @param {string} type @param {object} [fields] */
  fire(type, fields) {
    return this.dispatchEvent(Object.assign(new Event(type, { cancelable: true }), fields));
  }

  /** @param {string} inputType @param {string} text */
  input(
    inputType,
    text,
    from = this.selectionStart,
    to = this.selectionEnd,
    selection = [from + text.length, from + text.length],
  ) {
    this.fire("beforeinput", { inputType });
    this.#value = this.#value.slice(0, from) + text + this.#value.slice(to);
    this.setSelectionRange(Number(selection[0]), Number(selection[1]));
    this.fire("input", { inputType });
  }

  /** @param {string} text */
  compose(text, isFinal = false) {
    if (!this.#composed) this.fire("compositionstart");
    const [from, to] = this.#composed ?? [this.selectionStart, this.selectionEnd];
    this.input("insertCompositionText", text, from, to);
    this.#composed = isFinal ? null : [from, from + text.length];
    if (isFinal) this.fire("compositionend");
  }

  /** @param {string} key as Playwright names it */
  press(key) {
    const { value, selectionStart: start, selectionEnd: end } = this;
    const left = (/** @type {number} */ at) => at - (glyphsOf(value.slice(0, at)).at(-1)?.length ?? 0);
    const right = (/** @type {number} */ at) => at + (glyphsOf(value.slice(at))[0]?.length ?? 0);
    const caret = { ArrowLeft: left(start), "Control+Home": 0, "Control+End": value.length }[key];
    if (key.length === 1) this.input("insertText", key);
    else if (caret !== undefined) this.setSelectionRange(caret, caret);
    else if (key === "Backspace") this.input("deleteContentBackward", "", start < end ? start : left(start), end);
    else if (key === "Delete") this.input("deleteContentForward", "", start, start < end ? end : right(end));
    else if (key.endsWith("+z"))
      this.fire("keydown", { key: "z", code: "KeyZ", ctrlKey: true, shiftKey: key.includes("Shift") });
    else {
      const [fixed, moving] = this.selectionDirection === "backward" ? [end, start] : [start, end];
      const to = key === "Shift+ArrowLeft" ? left(moving) : right(moving);
      this.setSelectionRange(Math.min(fixed, to), Math.max(fixed, to), to < fixed ? "backward" : "forward");
    }
  }
}

/** @typedef {{board: any, field: FakeField, shared: any, isOnline: boolean}} Page */

/** Pages that have one note open. */
export class Desk {
  /** @type {Page[]} */
  pages;
  /** @type {string} */
  key;
  /** @type {{receipt: string, bytes: Uint8Array}[]} */
  #log = [];

  /** @param {number} count @param {string} text */
  constructor(count, text) {
    mock.timers.reset();
    mock.timers.enable({ apis: ["setTimeout", "setInterval"] });
    this.pages = Array.from({ length: count }, (_, number) => {
      const board = new Board("", async () => ({}), { key: "", password: "", name: "", color: 0 });
      board.link.send = () => false;
      board.continueAs({
        identity: { site: String(number + 1).repeat(16), token: "0".repeat(32) },
        seq: 0,
        steps: { done: [], undone: [] },
      });
      return { board, field: new FakeField(), shared: null, isOnline: true };
    });
    this.key = this.pages[0]?.board.do({ ...NOTE, text });
    this.settle();
    for (const page of this.pages) {
      page.field.value = text;
      this.open(page);
      page.board.addEventListener("picture", () => page.shared?.sync());
    }
  }

  /** @param {Page} page */
  open(page) {
    page.shared = new SharedText(page.board, page.board.replica.picture.get(this.key).operation, page.field);
  }

  /** @param {Page} page */
  close(page) {
    const { shared } = page;
    page.shared = null;
    shared.close();
  }

  /** @param {Page} page @param {object} frame of the server */
  deliver({ board }, frame) {
    board.link.dispatchEvent(new CustomEvent("frame", { detail: frame }));
  }

  /** News arrives first, while an edit may still wait for its timer. */
  settle() {
    const online = this.pages.filter(({ isOnline }) => isOnline);
    for (const page of this.pages) Object.assign(page.board.replica, { isSynced: page.isOnline, isLoading: false });
    for (const page of online) this.#catchUp(page);
    mock.timers.tick(LONGER_THAN_ANY_DELAY_MS);
    for (const page of online) {
      for (const { bytes } of page.board.replica.unsaved) this.#log.push({ receipt: "", bytes });
    }
    for (const page of online) this.#catchUp(page);
  }

  /** @param {import("./session.js").Command} command other than `open` */
  obey(command) {
    if (!("typist" in command)) {
      this.settle();
      return this.pages.map(({ field }) => field.state);
    }
    const page = /** @type {Page} */ (this.pages[command.typist]);
    const { field } = page;
    if (command.do === "caret") field.setSelectionRange(command.offset, command.offset);
    else if (!("text" in command)) page.isOnline = command.do === "heal";
    else if (command.do === "key") field.press(command.text);
    else if (command.do === "insert") field.input("insertFromPaste", command.text);
    else field.compose(command.text, command.do === "commit");
    return field.state;
  }

  /** @param {Page} page */
  #catchUp(page) {
    const { rev } = page.board.replica;
    if (rev < this.#log.length)
      this.deliver(page, { type: "committed", rev: rev + 1, operations: this.#log.slice(rev) });
  }
}
