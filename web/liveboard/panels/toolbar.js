// The toolbar, and the choices of the style panel. The rest of that panel loads on first use.

import { html, icon } from "../../assets/dom.js";
import { TOOLS } from "../editor/tools/table.js";
import { lazy } from "../page/screen.js";
import { hexOf } from "../render/colours.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** A field of `editor.style`. @typedef {(typeof STYLES)[number]} StyleName */

const STYLES = /** @type {const} */ (["color", "width", "fill", "dash", "route", "heads", "letters"]);

export class Toolbar {
  #editor;
  #frame;
  panel = lazy(async () => new (await import("./style.js")).StylePanel(this.#editor, this));

  /** @param {HTMLElement} frame @param {EditorState} editor */
  constructor(frame, editor) {
    this.#frame = frame;
    this.#editor = editor;
    for (const [name, { label, key, kind, icon: path, styles, isRare, isForViewers }] of Object.entries(TOOLS)) {
      const about = { type: "button", class: "tool", "data-tool": name, "aria-pressed": String(name === editor.tool), "aria-keyshortcuts": key, title: `${label} (${key})` };
      const button = html("button", about, icon(path), html("span", { class: "visually-hidden" }, label));
      if (isRare) button.classList.add("tool-more");
      if (isForViewers) button.classList.add("tool-view");
      if (kind === "select" || styles?.includes("fill")) button.classList.add("tool-filled");
      this.#one(kind === "laser" ? "#more-tools" : "#add-image").before(button);
    }
    this.#tools.hidden = false;
    this.#onClick("[data-tool]", ({ dataset }) => {
      editor.choose(dataset.tool ?? "pen");
      this.#open("tools", false);
    });
    this.#one("#style").addEventListener("click", ({ target }) => {
      const button = /** @type {Element} */ (target).closest("button");
      const name = STYLES.find((each) => button && each in button.dataset);
      if (button && name) this.choose(name, this.choiceOf(button));
    });
    this.#onClick("[data-part]", ({ dataset }) => {
      editor.moveOn();
      editor.style.isPart = dataset.part === "part";
      this.show();
    });
    this.#onClick("#more-tools", () => this.#open("tools", !("more" in this.#tools.dataset)));
    this.#onClick("#open-style", () => {
      this.#open("style", !("style" in frame.dataset));
      void this.panel().then((panel) => panel.uncover());
    });
    // On a phone what is open covers the board: drawing closes it.
    this.#one("#above").addEventListener("pointerdown", () => this.#open("tools", false));
    editor.addEventListener("tool", () => this.show());
    editor.addEventListener("selection", () => this.show());
    this.#tools.addEventListener("keydown", (event) => this.#walk(event));
  }

  /** The value for `editor.style` that a button of the style panel stands for. @param {HTMLElement} button */
  choiceOf({ dataset: { color, fill, route, width, dash, heads, letters } }) {
    if (fill !== undefined) return fill ? parseInt(fill, 16) + 1 : 0;
    return color ? parseInt(color, 16) : (route ?? Number(width ?? dash ?? heads ?? letters));
  }

  /** Sets the style of the next mark and of the selection. @param {StyleName} name @param {number | string} value */
  choose(name, value) {
    const { style, selected, tool, canEdit } = this.#editor;
    if (!canEdit) return;
    Object.assign(style, { [name]: value });
    if (name === "color" && !selected.size && !TOOLS[tool]?.styles) this.#editor.choose("pen");
    this.show();
    void this.panel().then((panel) => panel.apply(selected, name, value));
  }

  /** @param {number} at from 0 @returns {void} */
  colourAt(at) {
    const value = this.#all("[data-color]")[at]?.dataset.color;
    if (value) this.choose("color", parseInt(value, 16));
  }

  /** @param {1 | -1} step to the next of the widths */
  widthBy(step) {
    void this.panel().then((panel) => panel.step(step));
  }

  /** Says what is chosen. */
  show() {
    const { tool, style, selected } = this.#editor;
    this.#frame.dataset.tool = tool;
    this.#frame.toggleAttribute("data-selected", selected.size > 0);
    this.#press("[data-tool].tool", ({ dataset }) => dataset.tool === tool);
    this.#press("[data-part]", ({ dataset }) => (dataset.part === "part") === style.isPart);
    this.#one("#style-swatch").setAttribute("fill", hexOf(style.color));
    this.panel().then((panel) => panel.show(), () => {});
  }

  /** On a phone: the other tools, or the style. @param {"tools" | "style"} what @param {boolean} isOpen */
  #open(what, isOpen) {
    this.#tools.toggleAttribute("data-more", what === "tools" && isOpen);
    this.#frame.toggleAttribute("data-style", what === "style" && isOpen);
    this.#one("#more-tools").setAttribute("aria-expanded", String("more" in this.#tools.dataset));
    this.#one("#open-style").setAttribute("aria-expanded", String("style" in this.#frame.dataset));
  }

  /** Arrow keys go from tool to tool. @param {KeyboardEvent} event */
  #walk(event) {
    const step = { ArrowDown: 1, ArrowRight: 1, ArrowUp: -1, ArrowLeft: -1 }[event.key];
    const buttons = this.#all(".board-tools button").filter((button) => button.getClientRects().length > 0);
    const at = buttons.indexOf(/** @type {HTMLElement} */ (document.activeElement));
    if (!step || at < 0) return;
    event.preventDefault();
    buttons[(at + step + buttons.length) % buttons.length]?.focus();
  }

  get #tools() {
    return this.#one(".board-tools");
  }

  /** @param {string} selector */
  #one(selector) {
    return /** @type {HTMLElement} */ (this.#frame.querySelector(selector));
  }

  /** @param {string} selector @returns {HTMLElement[]} */
  #all(selector) {
    return [...this.#frame.querySelectorAll(selector)].map((each) => /** @type {HTMLElement} */ (each));
  }

  /** @param {string} selector @param {(button: HTMLElement) => boolean} isOn */
  #press(selector, isOn) {
    for (const button of this.#all(selector)) button.setAttribute("aria-pressed", String(isOn(button)));
  }

  /** @param {string} selector @param {(button: HTMLElement) => void} action */
  #onClick(selector, action) {
    for (const button of this.#all(`${selector}:is(button)`)) button.addEventListener("click", () => action(button));
  }
}
