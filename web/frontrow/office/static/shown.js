// The hidden field `shown`, in which a form tells the host the stored values that its user has seen (`app/edits.py`).

/** @typedef {import("/assets/form-fields.js").Field} Field */

/** Differs from every stored value. So the host saves the field only if it has that value already, or else asks. */
const UNSEEN = "(unseen)";

/**
 * The changes of stored values among a form's typed fields. A form with `data-acts` does more than save, and has none.
 * @param {HTMLFormElement} form
 * @param {Field[]} typed
 */
export function editsAmong(form, typed) {
  if (form.hasAttribute("data-acts") || form.querySelector("[name=agreed]") !== null) return [];
  const shown = read(form);
  const isEditor = [...form.elements].some((each) => Object.hasOwn(shown, each.getAttribute("name") ?? ""));
  return isEditor ? typed : [];
}

/** @param {Field} field */
export function markUnseen({ form, name }) {
  const shown = form ? read(form) : {};
  if (!Object.hasOwn(shown, name)) return;
  const bytes = new TextEncoder().encode(JSON.stringify({ ...shown, [name]: UNSEEN }));
  const text = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
  form?.querySelector("[name=shown]")?.setAttribute("value", text.replaceAll("+", "-").replaceAll("/", "_"));
}

/** @param {HTMLFormElement} form @returns {Record<string, string>} */
function read(form) {
  const text = form.querySelector("[name=shown]")?.getAttribute("value");
  if (!text) return {};
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  return JSON.parse(new TextDecoder().decode(Uint8Array.from(binary, (each) => each.charCodeAt(0))));
}
