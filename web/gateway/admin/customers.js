// Sets and removes the exception of one customer. The host renders the table: after each change it is fetched anew.

import { one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { attemptOnce, drafts, show, tell } from "./admin.js";

/** @typedef {number | string | null} Exception null if the customer has none */

/** The exceptions that a conflict has told the user about, since the table was last shown. @type {Map<string, Exception>} */
const told = new Map();

/** @param {Element} row @returns {{name: string, exception: Exception}} */
function customerIn(row) {
  return JSON.parse(row.getAttribute("data-customer") ?? "{}");
}

/** The exception that the user knows of. @param {string} name */
function seenFor(name) {
  if (told.has(name)) return told.get(name);
  const customers = [...document.querySelectorAll("[data-customer]")].map(customerIn);
  return customers.find((each) => each.name === name)?.exception ?? null;
}

/** @param {string} name @param {Exception} exception @returns {Promise<string | null>} null after a conflict, else a warning or "" */
async function change(name, exception) {
  const { key } = one("#set-exception", HTMLFormElement).dataset;
  const body = {
    customer_exceptions: { [name]: exception },
    shown: { customer_exceptions: { [name]: seenFor(name) } },
  };
  try {
    const { data } = await requestJson(`/api/gateway/keys/${key}`, { method: "PATCH", body });
    return data.warning ?? "";
  } catch (error) {
    if (!(error instanceof Problem) || error.type !== "edit-conflict") throw error;
    const [stored] = Object.values(error.body.conflicts[0].stored);
    told.set(name, /** @type {Exception} */ (stored));
    tell(
      `Nothing was saved, because this customer's exception is now ${stored ?? "removed"}. Press the button again to replace it.`,
    ).focus();
    return null;
  }
}

/** @param {string} words */
async function showAgain(words) {
  told.clear();
  await show(location.href);
  tell(words).focus();
}

/** @param {HTMLFormElement} form */
async function set(form) {
  const entries = new FormData(form);
  // The field's `pattern` lets a comma pass only before one or two decimals.
  const usd = String(entries.get("usd")).trim().replace(",", ".");
  const exception = usd === "" ? "unlimited" : [usd, entries.get("period")].filter(Boolean).join("/");
  const warning = await change(String(entries.get("customer")).trim(), exception);
  if (warning === null) return;
  drafts.close(form);
  await showAgain(`Saved the exception. ${warning}`);
}

/** @param {Element} row */
async function remove(row) {
  const warning = await change(customerIn(row).name, null);
  if (warning !== null) await showAgain(`Removed the exception. ${warning}`);
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.id !== "set-exception") return;
  event.preventDefault();
  attemptOnce(form, () => set(form));
});
document.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("[data-remove-exception]") : null;
  const row = button?.closest("tr");
  if (button instanceof HTMLButtonElement && row) attemptOnce(button, () => remove(row));
});
