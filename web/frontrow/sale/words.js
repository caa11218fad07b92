// The sentences of a buyer's page in the buyer's language. Pure where there is no page: then they are English.

/** @type {Record<string, string>} by their English; the page brings them along when it is not English */
const words = typeof document === "undefined" ? {} : JSON.parse(document.querySelector("[data-words]")?.getAttribute("data-words") ?? "{}");

/**
 * A sentence in the page's language. Each one stands in `plugins/frontrow/translations/`.
 * @param {string} english names in braces are replaced by their values
 * @param {Record<string, string | number>} [values]
 * @returns {string}
 */
export function say(english, values = {}) {
  return (words[english] ?? english).replace(/\{(\w+)\}/g, (whole, name) => String(values[name] ?? whole));
}

const counts = new Intl.NumberFormat(typeof document === "undefined" ? "en" : document.documentElement.lang || "en");

/**
 * A count in the page's language.
 * @param {unknown} value
 */
export function count(value) {
  return typeof value === "number" ? counts.format(value) : "–";
}
