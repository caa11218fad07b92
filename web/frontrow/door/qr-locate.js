// Finds a ticket's QR code in a grey picture and reads its modules (ISO/IEC 18004). All tickets are of version 4.

export const SIZE = 33;
/** The centres of the top left finder pattern and of the alignment pattern, and the distance between finders, in modules. */
const [FINDER, ALIGNMENT, SPAN] = [3, 26, 26];
const CANDIDATES_MAX = 5;
const ALIGNMENTS_MAX = 4;
const HITS_MIN = 4;

/** @typedef {{x: number, y: number}} Point */
/** @typedef {Point & {hits: number, module: number}} Finder */
/** @typedef {(x: number, y: number) => boolean} IsDark */

/**
 * @typedef {object} Sighting three finder patterns in the corners of a square
 * @property {boolean} isClear whether they are too distinct to be chance, so that they belong to a code of some size
 * @property {IsDark[]} grids the plausible ways to lay a ticket's grid over them. Each says whether the module in a column and row is dark.
 */

/**
 * Everything in the picture that may be a dark code on a light ground.
 * @param {ArrayLike<number>} grey
 * @param {number} width
 * @returns {Generator<Sighting>}
 */
export function* sightings(grey, width) {
  const height = grey.length / width;
  const isDark = threshold(grey, width, height);
  const found = finders(isDark, width, height);
  for (const corner of found) {
    for (const right of found) {
      for (const below of found) {
        const [u, v] = [minus(right, corner), minus(below, corner)];
        const [across, down] = [Math.hypot(u.x, u.y), Math.hypot(v.x, v.y)];
        const isSquare = cross(u, v) > 0.85 * across * down && Math.max(across, down) < 1.5 * Math.min(across, down);
        if (isSquare) yield { isClear: [corner, right, below].every(isDistinct), grids: aligned(isDark, corner, u, v) };
      }
    }
  }
}

/**
 * A finder's centre is three modules high, and each line of pixels through it is a hit. Print and noise give few hits.
 * @param {Finder} finder
 */
function isDistinct({ hits, module }) {
  return hits >= Math.max(module, HITS_MIN);
}

/**
 * A pixel is dark when it is darker than its surroundings, so shadows do no harm.
 * @param {ArrayLike<number>} grey @param {number} width @param {number} height
 * @returns {IsDark}
 */
function threshold(grey, width, height) {
  const sums = new Uint32Array((width + 1) * (height + 1));
  const sum = (/** @type {number} */ x, /** @type {number} */ y) => sums[y * (width + 1) + x] ?? 0;
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) sums[(y + 1) * (width + 1) + x + 1] = (grey[y * width + x] ?? 0) + sum(x, y + 1) + sum(x + 1, y) - sum(x, y);
  }
  const reach = Math.ceil(Math.max(width, height) / 16);
  const dark = new Uint8Array(width * height);
  for (let y = 0; y < height; y++) {
    const [top, bottom] = [Math.max(y - reach, 0), Math.min(y + reach, height)];
    for (let x = 0; x < width; x++) {
      const left = Math.max(x - reach, 0);
      const right = Math.min(x + reach, width);
      const mean = (sum(right, bottom) - sum(left, bottom) - sum(right, top) + sum(left, top)) / ((right - left) * (bottom - top));
      dark[y * width + x] = Number((grey[y * width + x] ?? 0) < 0.92 * mean);
    }
  }
  return (x, y) => x >= 0 && x < width && dark[Math.floor(y) * width + Math.floor(x)] === 1;
}

/**
 * The places along a line where dark and light runs have the lengths 1:1:3:1:1.
 * @param {(at: number) => boolean} isDark @param {number} from @param {number} to
 */
function crossings(isDark, from, to) {
  const found = [];
  const runs = [];
  let [start, wasDark] = [from, false];
  for (let at = from; at <= to; at++) {
    if (isDark(at) === wasDark) continue;
    runs.push(at - start);
    if (wasDark && runs.length > 5) {
      const five = runs.slice(-5);
      const module = five.reduce((a, b) => a + b) / 7;
      if (five.every((run, nth) => (nth === 2 ? Math.abs(run / module - 3) < 1 : Math.abs(run / module - 1) < 0.6))) found.push({ centre: at - 3.5 * module, module });
    }
    [start, wasDark] = [at, !wasDark];
  }
  return found;
}

/**
 * The likeliest centres of finder patterns.
 * @param {IsDark} isDark @param {number} width @param {number} height
 */
function finders(isDark, width, height) {
  /** @type {Finder[]} */
  const found = [];
  for (let row = 0; row < height; row++) {
    for (const { centre: x, module } of crossings((at) => isDark(at, row), 0, width)) {
      const reach = Math.ceil(8 * module);
      const y = crossings((at) => isDark(x, at), row - reach, row + reach).find(({ centre }) => Math.abs(centre - row) < 2 * module)?.centre;
      if (y === undefined) continue;
      const same = found.find((each) => Math.hypot(each.x - x, each.y - y) < 2 * module);
      if (same === undefined) found.push({ x, y, hits: 1, module });
      else {
        same.hits += 1;
        same.x += (x - same.x) / same.hits;
        same.y += (y - same.y) / same.hits;
      }
    }
  }
  return found.sort((a, b) => b.hits - a.hits).slice(0, CANDIDATES_MAX);
}

/**
 * Three finders leave the tilt of the ticket open. These are the grids whose tilt fits the fixed patterns best.
 * @param {IsDark} isDark @param {Point} corner @param {Point} u to the right finder @param {Point} v to the lower one
 */
function aligned(isDark, corner, u, v) {
  const tilts = Array.from({ length: 31 }, (_, step) => (step - 15) / 60);
  const tried = tilts.flatMap((g) =>
    tilts.map((h) => {
      /** @type {IsDark} */
      const grid = (column, row) => {
        const s = (column - FINDER) / SPAN;
        const t = (row - FINDER) / SPAN;
        const depth = 1 + g * s + h * t;
        return isDark(corner.x + ((1 + g) * s * u.x + (1 + h) * t * v.x) / depth, corner.y + ((1 + g) * s * u.y + (1 + h) * t * v.y) / depth);
      };
      return { grid, score: fit(grid) };
    }),
  );
  return tried.sort((a, b) => b.score - a.score).slice(0, ALIGNMENTS_MAX).map(({ grid }) => grid);
}

/**
 * How many samples of the alignment and timing patterns are right. Sampling off centre rewards a centred grid.
 * @param {IsDark} grid
 */
function fit(grid) {
  let score = 0;
  for (const off of [-0.3, 0.3]) {
    for (let dy = -2; dy <= 2; dy++) {
      for (let dx = -2; dx <= 2; dx++) score += Number(grid(ALIGNMENT + dx + off, ALIGNMENT + dy + off) === (Math.max(Math.abs(dx), Math.abs(dy)) !== 1));
    }
    for (let at = 8; at < SIZE - 8; at++) score += Number(grid(at + off, 6) === (at % 2 === 0)) + Number(grid(6, at + off) === (at % 2 === 0));
  }
  return score;
}

const minus = (/** @type {Point} */ a, /** @type {Point} */ b) => ({ x: a.x - b.x, y: a.y - b.y });
const cross = (/** @type {Point} */ a, /** @type {Point} */ b) => a.x * b.y - a.y * b.x;
