// Reads and writes the fields of a form, whatever their type. A ticked box has the text "yes".

/** @typedef {HTMLInputElement | HTMLSelectElement | HTMLTextAreaElement} Field */

/** The fields that a user fills in. @param {HTMLFormElement} form */
export function fieldsOf(form) {
  const fields = /** @type {Field[]} */ ([...form.elements].filter((each) => each.matches("input, select, textarea")));
  return fields.filter((field) => field.name !== "" && field.type !== "hidden" && !field.disabled);
}

/** @param {Field} field @returns {field is HTMLInputElement & {type: "checkbox" | "radio"}} */
function isTick(field) {
  return field.type === "checkbox" || field.type === "radio";
}

/** Tells a field from the others of its form. @param {Field} field */
export function keyOf(field) {
  return isTick(field) ? `${field.name}=${field.value}` : field.name;
}

/** @param {Field} field */
export function textOf(field) {
  if (isTick(field)) return field.checked ? "yes" : "";
  return field.value;
}

/** The text that the host has put into the field. @param {Field} field */
export function renderedTextOf(field) {
  if (isTick(field)) return field.defaultChecked ? "yes" : "";
  if (field instanceof HTMLSelectElement) {
    const option = [...field.options].find((each) => each.defaultSelected) ?? field.options[0];
    return option?.value ?? "";
  }
  if (field.type === "file") return "";
  // A field respells what it is given, for example a colour in capitals.
  const twin = /** @type {HTMLInputElement} */ (field.cloneNode());
  twin.value = field.defaultValue;
  return twin.value;
}

/** Fills a field as a user would, so that the page's scripts notice. @param {Field} field @param {string} text */
export function fill(field, text) {
  if (isTick(field)) field.checked = text !== "";
  else field.value = text;
  field.dispatchEvent(new Event("input", { bubbles: true }));
  field.dispatchEvent(new Event("change", { bubbles: true }));
}

/** The field's name for a reader. @param {Field} field */
export function labelOf(field) {
  const parts = [...(field.labels?.[0]?.childNodes ?? [])].filter((part) => !part.contains(field));
  const label = field.getAttribute("aria-label") ?? parts.map((part) => part.textContent).join("");
  return label.trim() || field.name;
}
