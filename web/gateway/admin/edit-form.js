// Reads the form of a key or a team, and saves only what its user has changed. The form's `data-shown` has the values
// that the host rendered. If somebody else has changed one of the same fields, the form shows both values and asks.

import { html, one } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { listOf } from "./admin.js";

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Field */
/** @typedef {{field: string, mine: unknown, stored: unknown}} Conflict */

/** @type {Record<string, string>} */
const WHEN_EMPTY = {
  models: "all",
  tools: "none",
  provider_objects: "none",
  team: "none",
  member_groups: "none",
  lead_groups: "none",
};

// A restored entry replaces the value that its user saw, which may be older than the rendered one.
document.addEventListener("overtaken", (event) => {
  const field = /** @type {Field} */ (event.target);
  const { form, type, dataset } = field;
  if (form?.dataset.shown === undefined) return;
  const seen = valueIn({ type, value: /** @type {CustomEvent} */ (event).detail, dataset });
  const shown = JSON.parse(form.dataset.shown);
  shown[field.name] = seen ?? (type === "textarea" ? [] : null);
  form.dataset.shown = JSON.stringify(shown);
});

/** The values of the fields that are not empty. @param {HTMLFormElement} form */
export function filledIn(form) {
  const filled = fieldsOf(form).filter((field) => valueIn(field) !== null);
  return Object.fromEntries(filled.map((field) => [field.name, valueIn(field)]));
}

/**
 * @param {HTMLFormElement} form
 * @param {string} url
 * @returns {Promise<{data: any} | null>} null if nothing was saved, and the form asks which values to keep
 */
export async function saveEdit(form, url) {
  const shown = JSON.parse(form.dataset.shown ?? "{}");
  /** @type {Record<string, any>} */
  const body = { shown: {} };
  for (const field of fieldsOf(form).filter(isTouched)) {
    body[field.name] = valueIn(field);
    body.shown[field.name] = shown[field.name];
  }
  // An amount and its period are one limit, so the host compares both.
  for (const holder of ["", "customer_", "member_"]) {
    const pair = [`${holder}budget_usd`, `${holder}budget_period`];
    if (pair.some((name) => name in body)) for (const name of pair) body.shown[name] = shown[name];
  }
  try {
    return await requestJson(url, { method: "PATCH", body });
  } catch (error) {
    if (!(error instanceof Problem) || error.type !== "edit-conflict") throw error;
    ask(form, error.body.conflicts);
    return null;
  }
}

/** @param {HTMLFormElement} form */
function fieldsOf(form) {
  return /** @type {Field[]} */ ([...form.querySelectorAll("input:not([name=name], [type=radio]), select, textarea")]);
}

/** @param {Pick<Field, "type" | "value" | "dataset">} field @returns {unknown} null when it is empty */
function valueIn({ type, value, dataset }) {
  if (value.trim() === "") return null;
  if (type === "textarea") return listOf(value);
  // The field's `pattern` lets a comma pass only before one or two decimals.
  return dataset.number === undefined ? value.trim() : Number(value.replace(",", "."));
}

/** @param {Field} field */
function isTouched(field) {
  // After a conflict, going back to the rendered value is a change too.
  if (field.dataset.decided !== undefined) return true;
  if (field instanceof HTMLSelectElement) return !field.selectedOptions[0]?.defaultSelected;
  return field.value !== field.defaultValue;
}

/** @param {HTMLFormElement} form @param {Conflict[]} conflicts */
function ask(form, conflicts) {
  const place = one("[data-conflicts]", HTMLElement, form);
  const words = "Nothing was saved, because somebody else has changed the same limits. Choose the values, then save.";
  place.replaceChildren(html("p", { role: "alert" }, words), ...conflicts.map((each) => questionFor(form, each)));
  place.hidden = false;
  place.focus();
}

/** @param {HTMLFormElement} form @param {Conflict} conflict */
function questionFor(form, conflict) {
  const field = /** @type {Field} */ (form.elements.namedItem(conflict.field));
  const label = field.closest("label")?.firstChild?.textContent?.trim() ?? field.name;
  const mine = html("input", { type: "radio", name: `keep-${field.name}`, required: true });
  const theirs = html("input", { type: "radio", name: `keep-${field.name}`, required: true });
  const myWords = html("span", {});
  const theirText = textOf(conflict.stored);
  let myText = "";
  const readMine = () => {
    myText = field.value;
    myWords.textContent = `Use mine: ${inWords(field, myText)}`;
  };
  readMine();
  mine.onchange = () => decide(form, field, conflict, myText);
  theirs.onchange = () => decide(form, field, conflict, theirText);
  // The user may also type a third value, such as both lists together.
  field.oninput = () => {
    readMine();
    mine.click();
  };
  return html(
    "fieldset",
    {},
    html("legend", {}, label),
    html("label", {}, theirs, html("span", {}, `Keep theirs: ${inWords(field, theirText)}`)),
    html("label", {}, mine, myWords),
  );
}

/**
 * Puts the chosen text into its field. The user has now seen the stored value, so the next save compares with that.
 * @param {HTMLFormElement} form @param {Field} field @param {Conflict} conflict @param {string} text
 */
function decide(form, field, conflict, text) {
  const shown = JSON.parse(form.dataset.shown ?? "{}");
  shown[field.name] = conflict.stored;
  form.dataset.shown = JSON.stringify(shown);
  field.dataset.decided = "";
  // The other person may have chosen a team that is newer than this page.
  if (field instanceof HTMLSelectElement && ![...field.options].some((option) => option.value === text)) {
    field.add(new Option(text, text));
  }
  if (field.value !== text) field.value = text;
}

/** @param {unknown} value */
function textOf(value) {
  return Array.isArray(value) ? value.join("\n") : String(value ?? "");
}

/** @param {Field} field @param {string} text */
function inWords(field, text) {
  return text.trim() || WHEN_EMPTY[field.name] || "no limit";
}
