// The parts of the board's page, by their ids.

import { html, one } from "/assets/dom.js";

/** @type {Map<string, Promise<unknown>>} */
const styles = new Map();

/** @param {string} id */
export const byId = (id) => one(`#${id}`, HTMLElement);

/** A field to write in, to choose from, or to slide. @param {string} id */
export const fieldById = (id) => one(`#${id}`, HTMLInputElement);

/** Shows the board's name, on the board and on the browser's tab. @param {string} title */
export function showTitle(title) {
  byId("title").textContent = title;
  document.title = `${title} · Liveboard`;
}

/** Opens a dialog. Its button, Escape or a click outside closes it. @param {string} id */
export function showSheet(id) {
  const sheet = one(`#${id}`, HTMLDialogElement);
  sheet.querySelector("[data-close]")?.addEventListener("click", () => sheet.close(), { once: true });
  sheet.onclick = (event) => {
    if (event.target === sheet) sheet.close();
  };
  if (!sheet.open) sheet.showModal();
  return sheet;
}

/** Adds a style sheet, once. @param {URL} url */
export function loadStyle({ href }) {
  const loaded = styles.get(href) ?? new Promise((done) => {
    const link = html("link", { rel: "stylesheet", href });
    link.onload = done;
    link.onerror = () => done(styles.delete(href));
    document.head.append(link);
  });
  styles.set(href, loaded);
  return loaded;
}

/** Drawers and dialogs wait for this before they show. */
export const panelStyles = () => loadStyle(new URL("../styles/panels.css", import.meta.url));
/** A module, once its style sheet is there too. @template T @param {Promise<T>} module */
export const panel = async (module) => (await Promise.all([module, panelStyles()]))[0];
/** @template T @param {Promise<T>} module */
export const popup = async (module) => (await Promise.all([module, loadStyle(new URL("../styles/popups.css", import.meta.url))]))[0];

/**
 * Text that is typed while a field's script loads goes into that field, and not to the shortcuts. Until then it counts as unsaved.
 * @param {EventTarget} editor @param {Promise<unknown>} opening focuses the field
 */
export function typeAhead(editor, opening) {
  const early = html("input", { class: "visually-hidden", "aria-label": "Loading" });
  const tell = (/** @type {boolean} */ detail) => editor.dispatchEvent(new CustomEvent("writing", { detail }));
  const warn = (/** @type {Event} */ event) => early.value && event.preventDefault();
  // An existing text opens selected. A key that moves the caret first keeps the typing from replacing that text.
  let caretKey = "";
  early.onkeydown = ({ key }) => {
    if (!early.value && /^(Home|End|Arrow)/.test(key)) caretKey = key;
  };
  early.oninput = () => tell(true);
  addEventListener("beforeunload", warn);
  byId("above").before(early);
  early.focus({ preventScroll: true });
  void opening.finally(() => {
    removeEventListener("beforeunload", warn);
    tell(false);
    const field = document.activeElement;
    if (caretKey && field instanceof HTMLTextAreaElement) {
      const at = /Home|Left|Up/.test(caretKey) ? 0 : field.value.length;
      field.setSelectionRange(at, at);
    }
    if (field === early) byId("above").focus();
    else if (early.value) document.execCommand("insertText", false, early.value);
    early.remove();
  });
}
