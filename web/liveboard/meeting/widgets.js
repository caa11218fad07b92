// The parts that comments, votes, the timer and templates share: panels, buttons, and the mark that they are about.

import { button, html } from "/assets/dom.js";
import { toHex } from "../core/bytes.js";
import { middleOf } from "../geometry/boxes.js";
import { recall, remember } from "../page/address.js";
import { describe, short } from "../page/describe.js";
import { byId, loadStyle, panelStyles } from "../page/elements.js";
import { isComposing } from "../page/shortcuts.js";

/** @typedef {import("../page/commands.js").App} App */

export const randomId = () => toHex(crypto.getRandomValues(new Uint8Array(8)));

/** Identifies this browser across tabs and reloads. Boards have no accounts, so it proves nothing. */
export const me = recall("liveboard-person") || randomId();
remember("liveboard-person", me);

/** Starts to load at once, so that an offline board has the styles. A panel waits for it before it shows. */
export const stylesLoaded = Promise.all([panelStyles(), loadStyle(new URL("../styles/meeting.css", import.meta.url))]);

/** A form with one field. @param {string} label @param {HTMLElement} field @param {string} verb @param {() => void} submit */
export function form(label, field, verb, submit) {
  const element = html("form", {}, html("label", { for: field.id }, label), field, html("button", { class: "button button-primary button-small" }, verb));
  element.onsubmit = (event) => {
    event.preventDefault();
    submit();
  };
  return element;
}

/**
 * A form with one field for a number. It is a text field, because browsers drop a comma that is typed into a number field.
 * @param {{label: string, id: string, verb: string, value: number, min: number, max: number}} about a `min` below 1 allows two decimals
 * @param {(value: number) => void} submit
 */
export function numberForm({ label, id, verb, value, min, max }, submit) {
  const hasDecimals = min < 1;
  const field = html("input", { id, type: "text", inputmode: hasDecimals ? "decimal" : "numeric", value, required: true });
  const pattern = hasDecimals ? /^\d*([.,]\d{1,2})?$/ : /^\d+$/;
  const wanted = hasDecimals ? `a number from ${min} to ${max}, with at most two decimals` : `a whole number from ${min} to ${max}`;
  field.oninput = () => field.setCustomValidity("");
  return form(label, field, verb, () => {
    const typed = field.value.normalize("NFKC").trim();
    const number = Number(typed.replace(",", "."));
    if (pattern.test(typed) && number >= min && number <= max) return submit(number);
    field.setCustomValidity(`Enter ${wanted}.`);
    field.reportValidity();
  });
}

/** A side panel. Opening one closes the others. @param {App} app @param {string} title @param {...Node} content */
export function panel({ frame }, title, ...content) {
  const close = () => {
    element.hidden = true;
    byId("above").focus();
  };
  const closer = button("Close", close);
  const element = html("aside", { class: "panel meeting-panel", "aria-label": title, tabindex: -1, hidden: true }, html("div", { class: "panel-head" }, html("h2", {}, title), closer), ...content);
  element.addEventListener("keydown", (event) => event.key === "Escape" && !isComposing(event) && close());
  frame.append(element);
  const open = () => {
    for (const other of frame.querySelectorAll(".meeting-panel")) other.toggleAttribute("hidden", other !== element);
    closer.focus();
  };
  return { element, open, close };
}

/** @type {WeakMap<HTMLElement, string>} */
const rendered = new WeakMap();

/** Rebuilds a list only when its state has changed, and keeps the focus in place. @param {HTMLElement} parent @param {unknown} state @param {() => Node[]} children */
export function render(parent, state, children) {
  const json = JSON.stringify(state);
  if (rendered.get(parent) === json) return;
  rendered.set(parent, json);
  const at = [...parent.querySelectorAll("button")].findIndex((each) => each === document.activeElement);
  parent.replaceChildren(...children());
  if (at >= 0) (parent.querySelectorAll("button")[at] ?? parent.closest("aside"))?.focus();
}

/** The key of the mark that was clicked or selected last; "" for none. @param {App} app */
export function currentMark({ editor }) {
  const [selected = ""] = editor.selected;
  return [editor.pointedAt, selected].find((key) => editor.stage.scene.get(key)) ?? "";
}

/** @param {App} app @param {string} key */
export function captionOf({ editor }, key) {
  const shown = editor.board.replica.picture.get(key);
  if (!shown) return "";
  return short(shown.operation.kind === "text" ? shown.operation.text : (shown.features?.words ?? "")) || describe(shown.operation);
}

/** A button that scrolls to a mark and makes it the current one. @param {App} app @param {string} key */
export function markLink(app, key) {
  const { editor, look } = app;
  return button(captionOf(app, key), () => {
    const box = editor.stage.scene.boxOf(key);
    if (box) editor.view.goTo(...middleOf(box));
    editor.select([]);
    editor.point(key);
    look(true);
  }, { class: "mark-link", dir: "auto" });
}
