// Asks for the admin token, and trades it for a session. The browser keeps the session's cookie, and never the token.

import { html, whileDisabled } from "./dom.js";
import { wantsAdmin } from "./fetch.js";

export const SIGN_IN = "/-/admin/sign-in";
const ANSWER_MS = 15_000;

/**
 * Asks for the token until it is right, or the user gives up.
 * @returns {Promise<boolean>} whether the browser is now signed in as the administrator
 */
export function askForToken() {
  if (typeof document === "undefined") return Promise.resolve(false);
  const field = html("input", { id: "admin-token", type: "password", autocomplete: "current-password", required: true });
  const note = html("p", { class: "small", role: "alert" });
  const submit = html("button", { class: "button button-primary" }, "Use token");
  const cancel = html("button", { class: "button", type: "button" }, "Cancel");
  const hint = html("p", { class: "small" }, "This is for administrators. ", html("code", {}, "quartet admin token"), " prints the token.");
  const form = html("form", { class: "stack" }, html("label", { for: "admin-token" }, "Admin token"), field, note, hint, html("p", { class: "dialog-answers" }, submit, cancel));
  const dialog = html("dialog", { class: "dialog", "aria-label": "Admin token" }, form);
  cancel.addEventListener("click", () => dialog.close());
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    note.textContent = "";
    note.textContent = await whileDisabled(submit, () => beginSession(field.value.trim()));
    if (note.textContent === "") dialog.close("signed-in");
    else field.select();
  });
  document.body.append(dialog);
  dialog.showModal();
  return new Promise((resolve) => {
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "signed-in");
    });
  });
}

/**
 * @param {string} token
 * @returns {Promise<string>} why the host has begun no session, or "" if it has
 */
async function beginSession(token) {
  // A header carries bytes, and `fetch` takes each byte as one character.
  const bytes = String.fromCharCode(...new TextEncoder().encode(token));
  const headers = { "content-type": "application/json", "x-admin-token": bytes };
  try {
    const response = await fetch(SIGN_IN, { method: "POST", headers, body: "{}", signal: AbortSignal.timeout(ANSWER_MS) });
    if (response.ok) return "";
    if (wantsAdmin(response)) return "Wrong token.";
    const problem = await response.json();
    return `The host refused this: ${problem.detail}`;
  } catch {
    return "The host does not answer. Try again.";
  }
}
