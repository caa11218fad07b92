// Says how an exported file differs from the board.

/** @typedef {import("../formats/sheets.js").Sheet} Sheet */

const NUMBERS_MAX = 8;

/** Sentences on the sheets of a PDF. @param {Sheet[]} sheets */
export function notesOnSheets(sheets) {
  const numbersOf = (/** @type {Sheet["kind"]} */ kind) =>
    sheets.flatMap((sheet, at) => (sheet.kind === kind ? at + 1 : []));
  const shrunk = numbersOf("shrunk page");
  const extra = numbersOf("extra");
  const notes = [];
  if (shrunk.length) notes.push(`The content of ${named(shrunk)} is smaller, so that objects in the margin fit.`);
  if (extra.length) notes.push(`Objects that fit on no page are on the added ${named(extra)}.`);
  if (sheets.some(({ paper }) => paper?.isAssumed)) {
    notes.push("The board does not know the paper size of some pages, so they got a usual one.");
  }
  return notes;
}

/** @param {number[]} numbers of pages */
function named(numbers) {
  if (numbers.length === 1) return `page ${numbers[0]}`;
  const names = numbers.slice(0, NUMBERS_MAX).map(String);
  if (numbers.length > NUMBERS_MAX) names.push(`${numbers.length - NUMBERS_MAX} more`);
  return `pages ${new Intl.ListFormat("en-GB").format(names)}`;
}
