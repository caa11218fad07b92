// Cells of a spreadsheet as boxes with words, in rows and columns.

import { COORDINATE_MAX } from "../core/operations.js";
import { LINE_HEIGHT } from "../geometry/text_layout.js";

/** @typedef {import("../core/types.d.ts").Mark} Mark */

export const CELLS_MAX = 2000;
const MARGIN = 128;
const LINE = 8;

/** The rows of a text with as many tabs in each line, but perhaps the last; null when it is no table. @param {string} text */
export function rowsOf(text) {
  /** @type {string[][]} */
  const rows = [[]];
  // Spreadsheets quote a cell that contains a line break or a tab.
  for (const [, quoted, plain = "", end] of `${text.replace(/\n+$/, "")}\n`.matchAll(/(?:"((?:[^"]|"")*)"|([^\t\n]*))([\t\n])/g)) {
    rows.at(-1)?.push(quoted === undefined ? plain : /[\n\t"]/.test(quoted) ? quoted.replaceAll('""', '"') : `"${quoted}"`);
    if (end === "\n") rows.push([]);
  }
  rows.pop();
  const [first = [], ...others] = rows;
  const wide = first.length;
  const isTable = others.every(({ length }, at) => length === wide || (at === others.length - 1 && length < wide));
  // A single line that begins with a tab is indented.
  if (!isTable || wide < 2 || (!others.length && !first[0]) || rows.length * wide > CELLS_MAX) return null;
  return rows.map((row) => [...row, ...Array(wide - row.length).fill("")]);
}

/**
 * Each column is as wide as its longest cell.
 * @param {string[][]} rows @param {{color: number, size: number}} style `size` is the height of letters @param {import("../geometry/text_layout.js").Measure} measure @returns {Mark[]}
 */
export function tableOf(rows, { color, size }, measure) {
  const widths = (rows[0] ?? []).map((_, column) => Math.ceil(Math.max(...rows.flatMap((row) => (row[column] ?? "").split("\n")).map((line) => measure(line, size)), size) + 2 * MARGIN));
  let y = 0;
  return rows.flatMap((row) => {
    const high = Math.round(size * (2 + LINE_HEIGHT * (Math.max(...row.map((text) => text.split("\n").length)) - 1)));
    y += high;
    let x = 0;
    return row.map((text, column) => {
      const [x0, y0] = [x, y - high];
      x += widths[column] ?? 0;
      /** @type {Mark} */
      const box = { kind: "shape", form: "rectangle", color, size: LINE, opacity: 100, fill: 0, x0, y0, x1: Math.min(x, COORDINATE_MAX), y1: y0 + high };
      return { ...box, set: { groupName: "table", ...(text && { words: text, letters: size }) } };
    });
  });
}
