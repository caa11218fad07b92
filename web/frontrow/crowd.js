// The crowd as geometry: each buyer is a dot that goes from the left through Redis and Postgres to a seat. Pure.
//
// The run records how many buyers have come how far at each moment. Which dot stands for whom is random.

import { verdictTimes } from "./timeline.js";

/** Where the start ends and the two walls stand, as shares of the width. picture.css has the same columns. */
export const [START, REDIS, POSTGRES] = [0.24, 0.54, 0.84];
/** More dots would be too small to see, and slow to draw. */
const DOTS_MAX = 5000;
const PITCH_MAX = 16;
const ROW_HEIGHT = Math.sqrt(3) / 2;

/** @typedef {{x: number, y: number}} Spot */
/**
 * What became of one buyer. A moment that has not come is Infinity.
 * @typedef {object} Fate
 * @property {"start" | "redis" | "postgres"} layer how far the buyer came
 * @property {number} place in the heap before that layer
 * @property {number} seat -1 for none
 * @property {number} redis_ms when Redis stopped the buyer, or the buyer passed it
 * @property {number} verdict_ms
 */

/**
 * One fate per buyer, in the order in which they leave. Buyers who pass Redis first get Postgres's first verdicts.
 * @param {readonly import("./timeline.js").Point[]} points
 * @param {number} buyers
 * @returns {Fate[]} of a large crowd, all winners and one in `buyersPerDot` of the others
 */
export function fatesOf(points, buyers) {
  const verdicts = [
    ...Array.from(verdictTimes(points, "booked"), (verdict_ms, seat) => ({ seat, verdict_ms })),
    ...Array.from(verdictTimes(points, "stopped_at_postgres"), (verdict_ms) => ({ seat: -1, verdict_ms })),
  ].sort((a, b) => a.verdict_ms - b.verdict_ms);
  /** @type {Fate[]} */
  const fates = [];
  for (const [place, redis_ms] of verdictTimes(points, "passed_redis").entries()) {
    const { seat = -1, verdict_ms = Infinity } = verdicts[place] ?? {};
    fates.push({ layer: "postgres", place, seat, redis_ms, verdict_ms });
  }
  for (const [place, at_ms] of verdictTimes(points, "stopped_at_redis").entries()) {
    fates.push({ layer: "redis", place, seat: -1, redis_ms: at_ms, verdict_ms: at_ms });
  }
  fates.sort((a, b) => a.redis_ms - b.redis_ms);
  while (fates.length < buyers) fates.push({ layer: "start", place: fates.length, seat: -1, redis_ms: Infinity, verdict_ms: Infinity });
  const per = buyersPerDot(buyers);
  return fates.filter(({ place, seat }) => seat >= 0 || place % per === 0).map((fate) => ({ ...fate, place: Math.floor(fate.place / per) }));
}

/** @param {number} buyers */
export function buyersPerDot(buyers) {
  return Math.ceil(buyers / DOTS_MAX);
}

/**
 * Where buyers can stand: at the start, and in a heap before a wall. The heap's spots count from the wall's gate.
 * @param {number} buyers
 * @param {number} width
 * @param {number} height
 * @param {() => number} random
 * @returns {{start: Spot[], heap: Spot[], pitch: number}}
 */
export function standingRoom(buyers, width, height, random) {
  const [across, up] = [START * width * 0.45, height * 0.45];
  const pitch = Math.min(PITCH_MAX, width / 40, Math.sqrt((Math.PI * across * up) / (buyers * ROW_HEIGHT)));
  /** @type {Spot[]} */
  const grid = [];
  const rows = Math.floor((height - pitch) / 2 / (pitch * ROW_HEIGHT));
  for (let row = -rows; row <= rows; row += 1) {
    for (let x = row % 2 === 0 ? pitch : pitch * 1.5; x < (REDIS - START) * width; x += pitch) {
      grid.push({ x: x + (random() - 0.5) * pitch * 0.25, y: (row + (random() - 0.5) * 0.25) * pitch * ROW_HEIGHT });
    }
  }
  const first = (/** @type {Spot[]} */ spots, /** @type {(spot: Spot) => number} */ rank) =>
    spots
      .map((spot) => ({ x: spot.x, y: spot.y, rank: rank(spot) }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, buyers);
  const around = (/** @type {number} */ middle, /** @type {number} */ radius) => first(grid, ({ x, y }) => Math.hypot((x - middle) / radius, y / up) * (1 + random() * 0.08));
  return {
    start: first(around((START * width) / 2, across), ({ x }) => random() * across - x),
    heap: around(0, 2 * across).map(({ x, y }) => ({ x: -x - 2, y })),
    pitch,
  };
}

/**
 * A spot on the way between two others, slow at both ends.
 * @param {Spot} from
 * @param {Spot} to
 * @param {number} share
 * @returns {Spot}
 */
export function between(from, to, share) {
  if (!(share > 0)) return from;
  if (share >= 1) return to;
  const eased = share * share * (3 - 2 * share);
  return { x: from.x + (to.x - from.x) * eased, y: from.y + (to.y - from.y) * eased };
}

/**
 * Where the seats are: rows of the same length, centred, in a box of that width and height.
 * @param {number} seats
 * @param {number} width
 * @param {number} height
 * @returns {{x: Float32Array, y: Float32Array, size: number}} centres from the box's top left corner
 */
export function seatPlaces(seats, width, height) {
  const largest = Math.min(height * 0.3, 44);
  const columns = Math.max(1, Math.round(Math.sqrt((seats * width) / height)));
  const rows = Math.ceil(seats / columns);
  const pitch = Math.min(width / columns, height / rows, largest * 1.3);
  const x = new Float32Array(seats);
  const y = new Float32Array(seats);
  for (let seat = 0; seat < seats; seat += 1) {
    const row = Math.floor(seat / columns);
    const inRow = Math.min(columns, seats - row * columns);
    x[seat] = width / 2 + ((seat % columns) - (inRow - 1) / 2) * pitch;
    y[seat] = height / 2 + (row - (rows - 1) / 2) * pitch;
  }
  return { x, y, size: Math.min(pitch * 0.74, largest) };
}
