// Creates, edits, rotates, pauses, settles and deletes keys and teams. The host renders the tables: after each change they are fetched anew.

import "/assets/components/copy-text.js";
import { one } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { attempt, drafts, follow, show } from "./admin.js";
import { filledIn, saveEdit } from "./edit-form.js";

const API = "/api/gateway";

/**
 * @param {HTMLFormElement} form
 * @param {string} name
 * @returns {Promise<{data: any} | null>} null if the form has a question for its user
 */
function send(form, name) {
  const path = encodeURIComponent(name);
  switch (form.dataset.save) {
    case "new-key":
      return requestJson(`${API}/keys`, { method: "POST", body: { name, ...filledIn(form) } });
    case "new-team":
      return requestJson(`${API}/teams/${path}`, { method: "PUT", body: filledIn(form), headers: { "if-none-match": "*" } });
    case "rotate":
      return requestJson(`${API}/keys/${path}/rotate`, { method: "POST", body: filledIn(form) });
    case "settle":
      return requestJson(`${API}/${form.dataset.kind}/${path}/settle`, { method: "POST", body: filledIn(form) });
    default:
      return saveEdit(form, `${API}/${form.dataset.save}s/${path}`);
  }
}

/** @param {HTMLFormElement} form */
async function save(form) {
  const name = one("[name=name]", HTMLInputElement, form).value.trim();
  const answer = await send(form, name);
  if (answer === null) return;
  drafts.close(form);
  const { data } = answer;
  const made = one("[data-made]", HTMLElement);
  const hasSecret = ["new-key", "rotate"].includes(String(form.dataset.save));
  if (hasSecret) {
    one("[data-name]", HTMLElement, made).textContent = data.name;
    one("pre", HTMLElement, made).textContent = data.key;
    made.hidden = false;
  }
  const done = form.dataset.save === "settle" ? "Settled" : "Saved";
  const saved = tell([hasSecret ? "" : `${done} ${name}.`, data.warning ?? ""].join(" ").trim());
  history.replaceState(null, "", location.pathname);
  await show(location.href);
  (hasSecret ? made : saved).focus();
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
    const { data } = await requestJson(String(button.dataset.deleteUrl), { method: "DELETE" });
    tell(data?.warning ?? "");
    await show(location.href);
  });
}

/** @param {HTMLElement} button */
function act(button) {
  void attempt(async () => {
    await requestJson(String(button.dataset.actionUrl), { method: String(button.dataset.method) });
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
  if (button?.dataset.actionUrl !== undefined) act(button);
  if (button?.dataset.editUrl !== undefined) {
    tell("");
    // Only Cancel is inside a form.
    if (button.form) drafts.close(button.form);
    follow(button.dataset.editUrl);
  }
});
document.addEventListener("content", () => {
  const field = document.querySelector(".editing label > *");
  if (field instanceof HTMLElement) field.focus();
});
