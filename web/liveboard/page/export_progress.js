// Shows how far an export has come, once it has taken a moment.

import { html } from "/assets/dom.js";
import { byId } from "./elements.js";

const FIRST_MS = 300;
const EVERY_MS = 1000;

export class ExportProgress {
  #editor;
  #words;
  #bar = html("progress", { "aria-hidden": "true" });
  #timer;

  /** @param {import("../editor/editor_state.js").EditorState} editor @param {string} what is saved */
  constructor(editor, what) {
    this.#editor = editor;
    this.#words = `Saving ${what}`;
    this.#bar.style.accentColor = "var(--voice)";
    this.#timer = setTimeout(() => this.#show(), FIRST_MS);
  }

  /** A step whose length is unknown. @param {string} words */
  start(words) {
    this.#words = words;
    this.#bar.removeAttribute("value");
  }

  /** @param {string} step such as "Saving page" @param {number} done @param {number} total */
  report(step, done, total) {
    this.#words = `${step} ${done + 1} of ${total}`;
    this.#bar.setAttribute("max", String(total));
    this.#bar.setAttribute("value", String(done));
  }

  close() {
    clearTimeout(this.#timer);
    this.#bar.remove();
  }

  #show() {
    this.#editor.say(`${this.#words} … `);
    byId("say").append(this.#bar);
    this.#timer = setTimeout(() => this.#show(), EVERY_MS);
  }
}
