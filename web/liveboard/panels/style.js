// The style panel: shows the controls that apply, marks their current values, and restyles the selection.

import { html, icon, one, write } from "/assets/dom.js";
import { partsOf } from "../core/operations.js";
import { LOCKED } from "../editor/editor_state.js";
import { fitted } from "../editor/fit_text.js";
import { fontSizeOf, NOTE_FILL } from "../editor/new_text.js";
import { isFillable, restyled, sizeOf } from "../editor/restyle.js";
import { reroute, routeOf } from "../editor/routes.js";
import { LABEL_SIZE } from "../geometry/labels.js";
import { isOpenLine } from "../geometry/shapes.js";
import { TOOLS } from "../editor/tools/table.js";
import { byId } from "../page/elements.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./toolbar.js").StyleName} StyleName */
/**
 * One field of `editor.style`, and the buttons with that `data-` attribute.
 * @typedef {object} Control
 * @property {string} id of its group
 * @property {(shown: Shown) => boolean} appliesTo
 * @property {(shown: Shown, value: any) => boolean} has
 * @property {string} [label] of a group that the page does not have yet
 * @property {[value: string | number, name: string, path: string][]} [choices]
 */

/** On a phone, room below the selection for its link badges, and above it for the name of the board. */
const GAP_PX = 40;
const TOP_PX = 72;

/** @type {Record<StyleName, Control>} */
const CONTROLS = {
  color: {
    id: "colours",
    appliesTo: ({ operation }) => operation.kind !== "image",
    has: ({ color }, value) => color === value,
  },
  width: {
    id: "widths",
    appliesTo: ({ operation }) => operation.kind === "stroke" || operation.kind === "shape",
    has: (shown, value) => shown.size === sizeOf(shown, value),
  },
  fill: { id: "fills", appliesTo: isFillable, has: ({ fill }, value) => fill === value },
  dash: {
    id: "dashes",
    label: "Stroke style",
    choices: [
      [0, "Solid", "M3.5 12h17"],
      [1, "Dashed", "M3 12h4M10 12h4M17 12h4"],
      [2, "Dotted", "M4 12h.5M9 12h.5M14 12h.5M19 12h.5"],
    ],
    appliesTo: ({ operation }) => operation.kind === "shape",
    has: ({ features }, value) => (features?.values.dash ?? 0) === value,
  },
  route: {
    id: "routes",
    label: "Route",
    choices: [
      ["straight", "Straight", "M4 18L20 6"],
      ["elbow", "Elbow", "M3 18h9V6h9"],
    ],
    appliesTo: isOpenLine,
    has: (shown, value) => routeOf(shown) === value,
  },
  heads: {
    id: "heads",
    label: "Arrowheads",
    choices: [
      [0, "No heads", "M4 12h16M4 9v6M20 9v6"],
      [1, "Head at the start", "M20 12H4M9 7l-5 5 5 5"],
      [2, "Head at the end", "M4 12h16M15 7l5 5-5 5"],
      [3, "Heads at both ends", "M3 12h18M7.5 7.5L3 12l4.5 4.5M16.5 7.5L21 12l-4.5 4.5"],
    ],
    appliesTo: isOpenLine,
    has: ({ operation, features }, value) =>
      (features?.values.heads ?? ("form" in operation && operation.form === "arrow" ? 2 : 0)) === value,
  },
  letters: {
    id: "letters",
    label: "Text size",
    choices: [
      [120, "Small", "M9 16l3-7 3 7M10 14h4"],
      [160, "Normal", "M7.5 17.5L12 7l4.5 10.5M9 14.5h6"],
      [208, "Large", "M6 19l6-14 6 14M8 15h8"],
      [352, "Huge", "M4 21l8-19 8 19M6.5 15.5h11"],
    ],
    appliesTo: ({ operation, features }) => operation.kind === "text" || Boolean(features?.words),
    has: (shown, value) => lettersOf(shown) === value,
  },
};

export class StylePanel {
  #editor;
  #toolbar;
  #request = 0;

  /** @param {EditorState} editor @param {import("./toolbar.js").Toolbar} toolbar */
  constructor(editor, toolbar) {
    this.#editor = editor;
    this.#toolbar = toolbar;
    for (const [name, { id, label, choices }] of Object.entries(CONTROLS)) {
      if (!choices) continue;
      const buttons = choices.map(([value, title, path]) =>
        html(
          "button",
          { type: "button", class: "tool", [`data-${name}`]: value, title, "aria-label": title },
          icon(path),
        ),
      );
      byId("rub").before(
        html("div", { id, class: "swatches options", role: "group", "aria-label": label }, ...buttons),
      );
    }
    byId("words").addEventListener("focus", () => requestAnimationFrame(() => this.#uncoverField()));
    // Undo and colleagues restyle the selection too.
    editor.board.addEventListener("picture", (event) => {
      if (![.../** @type {CustomEvent} */ (event).detail].some((key) => editor.selected.has(key))) return;
      this.#request ||= requestAnimationFrame(() => this.show());
    });
    this.show();
  }

  show() {
    this.#request = 0;
    const { tool, selected } = this.#editor;
    const marks = this.#editor.marksOf(selected);
    for (const [name, { id, appliesTo, has }] of /** @type {[StyleName, Control][]} */ (Object.entries(CONTROLS))) {
      const some = marks.filter(appliesTo);
      byId(id).hidden = marks.length ? !some.length : !TOOLS[tool]?.styles?.includes(name);
      for (const button of byId(id).querySelectorAll("button")) {
        const value = this.#toolbar.choiceOf(button);
        const isOn = some.length ? some.every((shown) => has(shown, value)) : value === this.#next(name);
        button.setAttribute("aria-pressed", String(isOn));
      }
    }
    byId("selection-actions").hidden = marks.length === 0;
    write(byId("selected-count"), marks.length === 1 ? "One selected" : `${marks.length} selected`);
    one("#edit-words", HTMLButtonElement).disabled =
      marks.length !== 1 || !["text", "shape"].includes(marks[0]?.operation.kind ?? "");
  }

  /** Restyles these marks, as one undo step. @param {Set<string>} keys @param {StyleName} name @param {any} value */
  apply(keys, name, value) {
    const editor = this.#editor;
    const { appliesTo, has } = CONTROLS[name];
    const wanted = editor.marksOf(keys).filter((shown) => appliesTo(shown) && !has(shown, value));
    const marks = wanted.filter(({ operation }) => editor.mayChange(operation));
    if (marks.length < wanted.length && editor.canEdit) editor.say(LOCKED);
    if (marks.length && name === "route") reroute(editor, value);
    else if (marks.length) {
      editor.board.doAll(partsOf(marks).flatMap((part) => restyled(part, { [name]: value })));
      const grown = name === "letters" ? fitted(editor, keys) : [];
      if (grown.length) {
        editor.board.doAll(grown);
        editor.board.undoHistory.merge();
      }
    }
    this.show();
    this.uncover();
  }

  /** Chooses the next width, or the next text size where only that applies. @param {1 | -1} step */
  step(step) {
    const name = byId("widths").hidden && !byId("letters").hidden ? "letters" : "width";
    const buttons = [...byId(CONTROLS[name].id).querySelectorAll("button")];
    const values = buttons.map((button) => Number(this.#toolbar.choiceOf(button)));
    const pressed = values[buttons.findIndex((button) => button.getAttribute("aria-pressed") === "true")];
    const [text] =
      name === "letters" ? this.#editor.marksOf(this.#editor.selected).filter(CONTROLS.letters.appliesTo) : [];
    const now = pressed ?? (text ? lettersOf(text) : Number(this.#next(name)));
    const next = step > 0 ? values.find((value) => value > now) : values.findLast((value) => value < now);
    if (next) this.#toolbar.choose(name, next);
  }

  /** On a phone the panel opens over the lower part of the board. This moves the selection out from under it. */
  uncover() {
    const { stage, view, selected } = this.#editor;
    const box = byId("open-style").offsetParent && byId("style").offsetParent && stage.around(selected);
    if (!box) return;
    const floor = byId("style").offsetTop - GAP_PX;
    if (view.toCanvas(box.x1, box.y1)[1] <= floor) return;
    view.zoomBy(Math.min(Math.max(floor - TOP_PX, GAP_PX) / ((box.y1 - box.y0) * view.scale), 1));
    view.pan(0, floor - view.toCanvas(box.x1, box.y1)[1]);
    this.#editor.dispatchEvent(new Event("view"));
  }

  /** On a wide screen the panel lies over the left of the board. This moves the text field out from under it. */
  #uncoverField() {
    const [field, panel] = [byId("words").getBoundingClientRect(), byId("style").getBoundingClientRect()];
    const isCovered =
      field.left < panel.right && field.right > panel.left && field.top < panel.bottom && field.bottom > panel.top;
    if (!isCovered || byId("open-style").offsetParent) return;
    this.#editor.view.pan(panel.right + GAP_PX - field.left, 0);
    this.#editor.dispatchEvent(new Event("view"));
  }

  /** The value that the next mark gets. @param {StyleName} name */
  #next(name) {
    const { style, tool } = this.#editor;
    if (name === "fill" && tool === "note") return style.fill || NOTE_FILL;
    if (name === "letters") return style.letters || (tool === "text" ? fontSizeOf(style.width) : LABEL_SIZE);
    return style[name];
  }
}

/** @param {Shown} shown */
const lettersOf = ({ operation, size, features }) =>
  operation.kind === "text" ? size : features?.values.letters || LABEL_SIZE;
