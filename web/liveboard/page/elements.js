// The parts of the board's page, by their ids.

import { one } from "/assets/dom.js";

/** @param {string} id */
export const byId = (id) => one(`#${id}`, HTMLElement);

/** A field to write in, to choose from, or to slide. @param {string} id */
export const fieldById = (id) => one(`#${id}`, HTMLInputElement);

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
