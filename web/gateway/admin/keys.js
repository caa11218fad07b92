// Creates, edits, settles and deletes keys and teams. The host renders the tables: after each change they are fetched anew.

import "/assets/components/copy-text.js";
import { one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { attempt, follow, listOf, show } from "./admin.js";

const API = "/api/gateway";
const LISTS = ["models", "tools"];

/** @typedef {HTMLInputElement | HTMLSelectElement} Field */

/**
 * @param {Field} field
 * @returns {unknown} null when it is empty
 */
function valueIn({ name, type, value }) {
  if (name.endsWith("_groups")) return listOf(value);
  if (value.trim() === "") return null;
  if (LISTS.includes(name)) return listOf(value);
  return type === "number" ? Number(value) : value.trim();
}

/** @param {Field} field */
function isChanged(field) {
  return field instanceof HTMLSelectElement ? !field.selectedOptions[0]?.defaultSelected : field.value !== field.defaultValue;
}

/**
 * The limits in some fields of a form.
 * @param {HTMLFormElement} form
 * @param {(field: Field) => boolean} isSent
 */
function limitsOf(form, isSent) {
  const fields = /** @type {Field[]} */ ([...form.querySelectorAll("input:not([name=name]), select")]);
  return Object.fromEntries(fields.filter(isSent).map((field) => [field.name, valueIn(field)]));
}

/**
 * @param {HTMLFormElement} form
 * @param {string} name
 */
function send(form, name) {
  const path = encodeURIComponent(name);
  const filled = limitsOf(form, (field) => (field.name.endsWith("_groups") ? isChanged(field) : valueIn(field) !== null));
  if (form.dataset.save === "new-key") return requestJson(`${API}/keys`, { method: "POST", body: { name, ...filled } });
  if (form.dataset.save === "settle") return requestJson(`${API}/${form.dataset.kind}/${path}/settle`, { method: "POST", body: filled });
  // Only changed fields go out, so that another administrator's changes stay.
  if (form.dataset.save === "key") return requestJson(`${API}/keys/${path}`, { method: "PATCH", body: limitsOf(form, isChanged) });
  if (listOf(form.dataset.taken ?? "").includes(name)) {
    throw new Problem({ kind: "http", status: 409, detail: `there is a team named ${name}: edit it, or choose another name` });
  }
  return requestJson(`${API}/teams/${path}`, { method: "PUT", body: filled });
}

/** @param {HTMLFormElement} form */
async function save(form) {
  const name = one("[name=name]", HTMLInputElement, form).value.trim();
  const { data } = await send(form, name);
  const made = one("[data-made]", HTMLElement);
  const isNewKey = form.dataset.save === "new-key";
  if (isNewKey) {
    one("[data-name]", HTMLElement, made).textContent = data.name;
    one("pre", HTMLElement, made).textContent = data.key;
    made.hidden = false;
  }
  const done = form.dataset.save === "settle" ? "Settled" : "Saved";
  const saved = tell([isNewKey ? "" : `${done} ${name}.`, data.warning ?? ""].join(" ").trim());
  history.replaceState(null, "", location.pathname);
  await show(location.href);
  (isNewKey ? made : saved).focus();
}

/** @param {string} words */
function tell(words) {
  const saved = one("[data-saved]", HTMLElement);
  saved.textContent = words;
  return saved;
}

/** @param {HTMLElement} button */
function remove(button) {
  if (button.dataset.armed === undefined) {
    // Its clients are refused from then on, and nobody can take that back.
    button.dataset.armed = "";
    button.textContent = "Sure?";
    return;
  }
  void attempt(async () => {
    await requestJson(String(button.dataset.deleteUrl), { method: "DELETE" });
    tell("");
    await show(location.href);
  });
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.dataset.save === undefined) return;
  event.preventDefault();
  void attempt(() => save(form), form);
});
document.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("button") : null;
  if (button?.dataset.deleteUrl !== undefined) remove(button);
  if (button?.dataset.editUrl !== undefined) {
    tell("");
    follow(button.dataset.editUrl);
  }
});
document.addEventListener("content", () => {
  const field = document.querySelector(".editing label > *");
  if (field instanceof HTMLElement) field.focus();
});
