// Creates, edits, rotates, pauses, settles and deletes keys and teams. The host renders the tables: after each change they are fetched anew.

import "/assets/components/copy-text.js";
import { confirmed } from "/assets/confirm.js";
import { html, one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { attemptOnce, drafts, follow, show, tell } from "./admin.js";
import { filledIn, saveEdit } from "./edit-form.js";

const API = "/api/gateway";
const FINAL = "You cannot undo this.";
/**
 * What the buttons do. A step with `warning` asks first. "NAME" stands for the name of the key or team.
 * @type {Record<string, {method: string, done: string, question?: string, warning?: string, verb?: string}>}
 */
const STEPS = {
  pause: { method: "POST", done: "Paused the key NAME." },
  resume: { method: "POST", done: "Resumed the key NAME." },
  overlap: {
    method: "DELETE",
    question: "Stop the old secret of NAME?",
    warning: `The gateway refuses the old secret from now on. ${FINAL}`,
    verb: "Stop the old secret",
    done: "The old secret of NAME no longer works.",
  },
  "delete-key": {
    method: "DELETE",
    question: "Revoke the key NAME?",
    warning: `The gateway refuses its clients from now on. ${FINAL}`,
    verb: "Revoke for good",
    done: "Revoked the key NAME.",
  },
  "delete-team": {
    method: "DELETE",
    question: "Delete the team NAME?",
    warning: `Its budget and limits are deleted with it. ${FINAL}`,
    verb: "Delete for good",
    done: "Deleted the team NAME.",
  },
  "delete-stored": {
    method: "DELETE",
    question: "Delete the stored NAME?",
    warning: `The one in the configuration stays. ${FINAL}`,
    verb: "Delete for good",
    done: "Deleted the stored NAME.",
  },
};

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
  const hasSecret = ["new-key", "rotate"].includes(String(form.dataset.save));
  tell("");
  const answer = await send(form, name).catch(async (error) => {
    if (hasSecret && isUnanswered(error)) await reportLostSecret(form, name);
    throw error;
  });
  if (answer === null) return;
  drafts.close(form);
  const { data } = answer;
  const made = one("[data-made]", HTMLElement);
  if (hasSecret) {
    one("[data-name]", HTMLElement, made).textContent = data.name;
    one("pre", HTMLElement, made).textContent = data.key;
    made.hidden = false;
  }
  const done = form.dataset.save === "settle" ? "Settled" : "Saved";
  const saved = tell([hasSecret ? "" : `${done} ${name}.`, data.warning ?? ""].join(" "));
  history.replaceState(null, "", addressWithoutForm());
  await show(location.href);
  (hasSecret ? made : saved).focus();
}

/** The address of the same rows, with no form open. */
function addressWithoutForm() {
  const address = new URL(location.href);
  for (const name of ["key", "team", "settle", "before"]) address.searchParams.delete(name);
  return address;
}

/** Whether the host may have done what the request asked for. @param {unknown} error */
const isUnanswered = (error) => error instanceof Problem && error.kind !== "http";

/** Shows the key if the host has made it, and says how to get a secret. @param {HTMLFormElement} form @param {string} name */
async function reportLostSecret(form, name) {
  const isNew = form.dataset.save === "new-key";
  if (!isNew) withdrawSecret(name);
  const what = isNew ? `If the table lists the key ${name}, the host has created it` : `The host may have rotated ${name}`;
  const saved = tell(`No answer came. ${what}, and its new secret is lost.`);
  const address = `/gateway/keys/${encodeURIComponent(name)}`;
  saved.append(" ", isNew ? html("a", { href: address }, "Rotate it to get a secret.") : "Rotate it again.");
  // While the host is away, the form says so.
  await show(location.href, { keepsUnfolded: true }).catch(() => {});
}

/** Stops offering a secret that no longer works. @param {string} name of its key */
function withdrawSecret(name) {
  const made = one("[data-made]", HTMLElement);
  if (one("[data-name]", HTMLElement, made).textContent !== name) return;
  made.hidden = true;
  one("pre", HTMLElement, made).textContent = "";
}

/** @param {HTMLElement} button */
async function act({ dataset: { step = "", name = "", actionUrl = "" } }) {
  const named = (/** @type {string} */ words) => words.replace("NAME", () => name);
  const { method, done, question = "", warning, verb = "" } = /** @type {typeof STEPS[string]} */ (STEPS[step]);
  if (warning && !(await confirmed(named(question), warning, verb))) return;
  tell("");
  const { data } = await requestJson(actionUrl, { method });
  if (step === "delete-key") withdrawSecret(name);
  const saved = tell(`${named(done)} ${data?.warning ?? ""}`);
  await show(location.href);
  if (method === "DELETE") saved.focus();
}

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form.dataset.save === undefined) return;
  event.preventDefault();
  attemptOnce(form, () => save(form));
});
document.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("button") : null;
  if (button?.dataset.step !== undefined) attemptOnce(button, () => act(button));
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
