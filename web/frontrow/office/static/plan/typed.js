// Reads the amounts and numbers that are typed into the plan editor. What could mean two things is not read. Pure.

const AMOUNT = /^(\d{1,12})(?:[.,](\d{1,3}))?$/;
const WHOLE = /^\d+$/;
// Three decimals could be a thousands separator.
const DECIMAL = /^-?\d+([.,]\d{1,2})?$/;

/**
 * An amount in the currency's smallest unit, by the same rule as the office's other forms.
 * @param {string} text
 * @param {number} decimals of the currency
 * @returns {number | null} null if the text is no such amount
 */
export function amountOf(text, decimals) {
  const [, units, fraction = ""] = AMOUNT.exec(text.trim()) ?? [];
  if (units === undefined || fraction.length > decimals) return null;
  return Number(units + fraction.padEnd(decimals, "0"));
}

/**
 * @param {string} text
 * @param {{least: number, most: number, isWhole: boolean}} rule
 * @returns {number | null} null if the text is no number that fits the rule
 */
export function numberOf(text, { least, most, isWhole }) {
  const typed = text.trim();
  if (!(isWhole ? WHOLE : DECIMAL).test(typed)) return null;
  const value = Number(typed.replace(",", "."));
  return value >= least && value <= most ? value : null;
}
