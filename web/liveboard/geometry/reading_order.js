// Sorts boxes as a person reads them: row by row, and each row from left to right.

/** @typedef {import("./boxes.js").Box} Box */
/** `isDocument`: a column of a PDF's pages. @typedef {{box: Box, isDocument: boolean}} Block */
/** @typedef {{start: "x0" | "y0", end: "x1" | "y1"}} Axis */

/** @type {Axis} */
export const ACROSS = { start: "x0", end: "x1" };
/** @type {Axis} */
export const DOWN = { start: "y0", end: "y1" };

/**
 * Blocks that start at the same point keep their given order.
 * @template {Block} T @param {T[]} blocks @returns {T[]}
 */
export function inReadingOrder(blocks) {
  if (blocks.length < 2) return blocks;
  const rows = rowsOf(blocks);
  if (rows.length > 1) return rows.flatMap(inReadingOrder);
  const columns = bandsOf(blocks, ACROSS);
  if (columns.length === 1) return alongTheirSpread(blocks);
  return withGridsJoined(columns).flatMap(inReadingOrder);
}

/**
 * All documents share one row, so that they keep their order when one of them loses its first pages.
 * @template {Block} T @param {T[]} blocks
 */
function rowsOf(blocks) {
  const rows = bandsOf(blocks, DOWN);
  const hasDocument = rows.map((row) => row.some((block) => block.isDocument));
  const first = hasDocument.indexOf(true);
  const last = hasDocument.lastIndexOf(true);
  if (first === last) return rows;
  const shared = rows.slice(first, last + 1).flat();
  return [...rows.slice(0, first), shared, ...rows.slice(last + 1)];
}

/** Rows or columns. A block joins a band if it is in line with one of its blocks. @template {Block} T @param {T[]} blocks @param {Axis} axis */
function bandsOf(blocks, axis) {
  /** @type {T[][]} */
  const bands = [];
  for (const block of sortedAlong(blocks, axis)) {
    const band = bands.at(-1);
    if (band?.findLast((other) => areInLine(block.box, other.box, axis))) band.push(block);
    else bands.push([block]);
  }
  return bands;
}

/** Whether two boxes share more than half of the shorter one's length. @param {Box} one @param {Box} other @param {Axis} axis */
export function areInLine(one, other, { start, end }) {
  const shared = Math.min(one[end], other[end]) - Math.max(one[start], other[start]);
  const shorter = Math.min(one[end] - one[start], other[end] - other[start]);
  return 2 * shared > shorter;
}

/**
 * A grid beside a tall block is still read row by row. So neighbouring columns become one part wherever they form
 * several rows without the rest. The nearest ones join first, so that something far away takes no column from a grid.
 * @template {Block} T @param {T[][]} columns together they form one row
 */
function withGridsJoined(columns) {
  const parts = [...columns];
  while (parts.length > 2) {
    const nearestFirst = pairsOf(parts).sort((one, other) => one.gap - other.gap);
    const pair = nearestFirst.find(({ joined }) => rowsOf(joined).length > 1);
    if (!pair) break;
    parts.splice(pair.at, 2, pair.joined);
  }
  return parts;
}

/** Each part together with the next one. @template {Block} T @param {T[][]} parts from left to right */
function pairsOf(parts) {
  return parts.slice(1).map((right, at) => {
    const left = parts[at] ?? [];
    const gap = Math.min(...right.map(({ box }) => box.x0)) - Math.max(...left.map(({ box }) => box.x1));
    return { at, gap, joined: [...left, ...right] };
  });
}

/** Blocks that overlap like a fan of cards are read in the fan's direction. @template {Block} T @param {T[]} blocks */
function alongTheirSpread(blocks) {
  const spreadOf = (/** @type {Axis} */ { start }) => {
    const starts = blocks.map(({ box }) => box[start]);
    return Math.max(...starts) - Math.min(...starts);
  };
  return sortedAlong(blocks, spreadOf(ACROSS) > spreadOf(DOWN) ? ACROSS : DOWN);
}

/** @template {Block} T @param {T[]} blocks @param {Axis} axis */
function sortedAlong(blocks, { start }) {
  return blocks.toSorted(
    ({ box: one }, { box: other }) => one[start] - other[start] || one.y0 - other.y0 || one.x0 - other.x0,
  );
}
