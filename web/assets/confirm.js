// Asks before a step that cannot be undone.

import { button, html } from "./dom.js";

/**
 * Cancel has the focus, so a second Enter confirms nothing.
 * @param {string} question the heading
 * @param {string} words what will happen
 * @param {string} verb on the button that confirms
 * @param {{more?: Node[], cancel?: string}} [options] `more` is shown below the words
 * @returns {Promise<boolean>}
 */
export function confirmed(question, words, verb, { more = [], cancel = "Cancel" } = {}) {
  if (document.getElementById("confirming") !== null) return Promise.resolve(false);
  const names = { "aria-labelledby": "confirming-title", "aria-describedby": "confirming-words" };
  const dialog = html("dialog", { id: "confirming", class: "dialog stack", ...names });
  const no = button(cancel, () => dialog.close(), { class: "button", autofocus: true });
  const yes = button(verb, () => dialog.close("yes"), { class: "button button-primary", id: "confirming-yes" });
  dialog.append(
    html("h2", { id: "confirming-title" }, question),
    html("p", { id: "confirming-words" }, words),
    ...more,
    html("p", { class: "dialog-answers" }, no, yes),
  );
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "yes");
    });
  });
}
