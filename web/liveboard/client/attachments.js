// Reads the values of `attach` operations. Any client may have written them, so no field is trusted.

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** A JSON value as an object; anything else is an empty one. @param {string} [value] @returns {Record<string, unknown>} */
export function fieldsOf(value) {
  try {
    return value ? Object(JSON.parse(value)) : {};
  } catch {
    return {};
  }
}

/** @param {unknown} value @returns {number} 0 unless it is a positive integer */
export const natural = (value) => (Number.isSafeInteger(value) ? Math.max(Number(value), 0) : 0);

/** Only a mark's own site can set its author and extra style. @param {Shown} shown @param {string} name */
export const ownValue = ({ operation, features }, name) => features?.said.findLast(({ key, site }) => key === name && site === operation.site)?.value;

/** @param {Shown} shown */
export const extraStyle = (shown) => fieldsOf(ownValue(shown, "style"));
