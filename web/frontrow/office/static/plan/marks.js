// Marks the fields of the plan editor whose text was refused, and says why below each.

import { html } from "/assets/dom.js";
import { numberOf } from "./typed.js";

/** @type {WeakMap<HTMLInputElement, HTMLElement>} */
const notes = new WeakMap();

/**
 * @param {HTMLInputElement} field
 * @param {string} fault a sentence, or "" to remove the mark
 * @returns {boolean} whether the field is free of faults
 */
export function mark(field, fault) {
  if ((notes.get(field)?.textContent ?? "") === fault) return fault === "";
  notes.get(field)?.remove();
  notes.delete(field);
  field.setAttribute("aria-invalid", String(fault !== ""));
  if (fault === "") return true;
  const note = html("span", { class: "field-error", role: "alert" }, fault);
  notes.set(field, note);
  field.parentElement?.append(note);
  return false;
}

/** @param {HTMLInputElement} field */
export function isMarked(field) {
  return notes.has(field);
}

/**
 * The name of a marked field, and what is wrong with it.
 * @param {HTMLInputElement} field
 */
export function faultOf(field) {
  const name = field.getAttribute("aria-label") ?? field.labels?.[0]?.textContent;
  return `${name} – ${notes.get(field)?.textContent}`;
}

/**
 * Opens the parts of the panel around a field, and puts the cursor into it.
 * @param {HTMLInputElement} field
 */
export function reveal(field) {
  for (const details of document.querySelectorAll("details")) {
    if (details.contains(field)) details.open = true;
  }
  field.focus();
}

/**
 * The number in a field, by the rule in its attributes. Marks the field if there is none.
 * @param {HTMLInputElement} field
 * @returns {number | null}
 */
export function readNumber(field) {
  const { least, most, whole, fault = "" } = field.dataset;
  const value = numberOf(field.value, { least: Number(least), most: Number(most), isWhole: whole !== undefined });
  mark(field, value === null ? fault : "");
  return value;
}
