// Where the seats of a row are: along a line or an arc, turned, wider, with aisles. Pure.

/** @typedef {{x: number, y: number}} Point in metres */

const GAP = 1.75;
/** An order that is this much longer than the one along the row is not that of neighbours. */
const DETOUR = 1.2;

/**
 * Rows of points behind each other, the first one from `start` to `end`, the others further from the stage.
 * @param {{start: Point, end: Point, stage: Point, seat_m: number, rows: number, row_m: number, bend: number}} wanted `bend`: how far the middle of a row lies behind its ends
 * @returns {Point[][]}
 */
export function drawnRows({ start, end, stage, seat_m, rows, row_m, bend }) {
  const length = distance(start, end);
  const count = Math.floor(length / seat_m + 1e-6) + 1;
  const along = length ? { x: (end.x - start.x) / length, y: (end.y - start.y) / length } : { x: 1, y: 0 };
  const last = { x: start.x + along.x * seat_m * (count - 1), y: start.y + along.y * seat_m * (count - 1) };
  const back = backwards(start, last, stage, along);
  return Array.from({ length: rows }, (_, row) => {
    const [from, to] = [start, last].map((point) => ({ x: point.x + back.x * row_m * row, y: point.y + back.y * row_m * row }));
    return Array.from({ length: count }, (_, seat) => onArc(/** @type {Point} */ (from), /** @type {Point} */ (to), bend, seat / Math.max(count - 1, 1), back));
  });
}

/**
 * New rows, moved behind the seats that they would cover. Rows that cover none stay where they are.
 * @param {Point[][]} rows
 * @param {Point[]} seats
 * @param {{stage: Point, seat_m: number, row_m: number}} hall
 * @returns {Point[][]}
 */
export function clearOf(rows, seats, { stage, seat_m, row_m }) {
  const points = rows.flat();
  const away = middleOf(points).y < stage.y ? -1 : 1;
  const [left, right] = rangeOf(points.map(({ x }) => x));
  const [front, back] = rangeOf(points.map(({ y }) => y * away));
  const room = 0.9 * Math.min(seat_m, row_m);
  const depths = seats.filter(({ x }) => x > left - room && x < right + room).map(({ y }) => y * away);
  if (!depths.some((depth) => depth > front - room && depth < back + room)) return rows;
  const shift = (rangeOf(depths)[1] + row_m - front) * away;
  return rows.map((row) => row.map(({ x, y }) => ({ x, y: y + shift })));
}

/**
 * The seats of a row from one end to the other, as the audience sees them from left to right when it looks at the stage.
 * The given order stays unless it goes to and fro: a row may be a circle.
 * @template {Point} Seat
 * @param {Seat[]} row
 * @param {Point} stage
 * @returns {Seat[]}
 */
export function leftToRight(row, stage) {
  const [one, other] = ends(row);
  if (!one || !other || one === other) return [...row];
  const share = (/** @type {Point} */ seat) => (seat.x - one.x) * (other.x - one.x) + (seat.y - one.y) * (other.y - one.y);
  const along = row.toSorted((a, b) => share(a) - share(b));
  const ordered = path(row) <= DETOUR * path(along) ? [...row] : along;
  const [from, to] = [/** @type {Seat} */ (ordered[0]), /** @type {Seat} */ (ordered.at(-1))];
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
  const turn = (stage.x - middle.x) * (to.y - from.y) - (stage.y - middle.y) * (to.x - from.x);
  return turn < 0 ? ordered.reverse() : ordered;
}

/**
 * How many seats of an ordered row are left of its middle aisle: of the widest gap, or of the middle when there is none.
 * @param {Point[]} row
 */
export function leftOfMiddle(row) {
  const steps = row.slice(1).map((seat, at) => distance(seat, /** @type {Point} */ (row[at])));
  const usual = steps.toSorted((a, b) => a - b)[Math.floor(steps.length / 2)] ?? 0;
  const widest = Math.max(...steps, 0);
  return widest > GAP * usual ? steps.indexOf(widest) + 1 : Math.ceil(row.length / 2);
}

/**
 * Lays the seats of an ordered row along an arc between its ends; they keep their distances, and so the aisles.
 * @param {Point[]} row changed
 * @param {number} bend in metres, away from the stage
 * @param {Point} stage
 */
export function bendRow(row, bend, stage) {
  const [from, to] = [row[0], row.at(-1)].map((seat) => ({ x: seat?.x ?? 0, y: seat?.y ?? 0 }));
  const length = path(row);
  if (!from || !to || length === 0) return;
  const steps = row.map((seat, at) => (at ? distance(seat, /** @type {Point} */ (row[at - 1])) : 0));
  const wide = distance(from, to);
  const back = backwards(from, to, stage, { x: (to.x - from.x) / wide, y: (to.y - from.y) / wide });
  let gone = 0;
  row.forEach((seat, at) => {
    gone += steps[at] ?? 0;
    Object.assign(seat, onArc(from, to, bend, gone / length, back));
  });
}

/**
 * How far the middle of an ordered row lies behind its ends.
 * @param {Point[]} row
 * @param {Point} stage
 */
export function bendOf(row, stage) {
  const [from, to, middle] = [row[0], row.at(-1), row[Math.floor(row.length / 2)]];
  if (!from || !to || !middle || row.length < 3) return 0;
  const wide = distance(from, to) || 1;
  const back = backwards(from, to, stage, { x: (to.x - from.x) / wide, y: (to.y - from.y) / wide });
  return (middle.x - from.x) * back.x + (middle.y - from.y) * back.y;
}

/**
 * @param {Point[]} points changed
 * @param {number} degrees clockwise
 */
export function turn(points, degrees) {
  const { x, y } = middleOf(points);
  const [sin, cos] = [Math.sin((degrees * Math.PI) / 180), Math.cos((degrees * Math.PI) / 180)];
  for (const point of points) {
    const [across, down] = [point.x - x, point.y - y];
    Object.assign(point, { x: x + across * cos - down * sin, y: y + across * sin + down * cos });
  }
}

/**
 * Pushes the seats of an ordered row apart after some of them.
 * @param {Point[]} row changed
 * @param {Set<Point>} after
 * @param {number} wide in metres
 */
export function openAisles(row, after, wide) {
  const before = row.map(({ x, y }) => ({ x, y }));
  let moved = { x: 0, y: 0 };
  row.forEach((seat, at) => {
    Object.assign(seat, { x: seat.x + moved.x, y: seat.y + moved.y });
    const [here, next] = [before[at], before[at + 1]];
    if (!after.has(seat) || !here || !next) return;
    const step = distance(here, next) || 1;
    moved = { x: moved.x + ((next.x - here.x) / step) * wide, y: moved.y + ((next.y - here.y) / step) * wide };
  });
}

/** @param {Point[]} points */
export function middleOf(points) {
  const [left, right] = rangeOf(points.map(({ x }) => x));
  const [top, bottom] = rangeOf(points.map(({ y }) => y));
  return points.length ? { x: (left + right) / 2, y: (top + bottom) / 2 } : { x: 0, y: 0 };
}

/**
 * @param {number[]} numbers
 * @returns {[number, number]} the least and the greatest
 */
function rangeOf(numbers) {
  return [numbers.reduce((a, b) => Math.min(a, b), Infinity), numbers.reduce((a, b) => Math.max(a, b), -Infinity)];
}

/**
 * @param {Point} a
 * @param {Point} b
 */
export function distance(a, b) {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

/** @param {Point[]} points */
function path(points) {
  return points.reduce((sum, point, at) => (at ? sum + distance(point, /** @type {Point} */ (points[at - 1])) : 0), 0);
}

/**
 * The two seats that are furthest from each other, nearly.
 * @template {Point} Seat
 * @param {Seat[]} row
 */
function ends(row) {
  const furthest = (/** @type {Seat | undefined} */ from) => row.reduce((best, seat) => (from && best && distance(seat, from) > distance(best, from) ? seat : best), row[0]);
  const one = furthest(row[0]);
  return [one, furthest(one)];
}

/**
 * The direction across a row that leads away from the stage.
 * @param {Point} from
 * @param {Point} to
 * @param {Point} stage
 * @param {Point} along of length 1
 */
function backwards(from, to, stage, along) {
  const across = { x: -along.y, y: along.x };
  const middle = { x: (from.x + to.x) / 2 - stage.x, y: (from.y + to.y) / 2 - stage.y };
  return across.x * middle.x + across.y * middle.y < 0 ? { x: along.y, y: -along.x } : across;
}

/**
 * @param {Point} from
 * @param {Point} to
 * @param {number} bend
 * @param {number} share of the way
 * @param {Point} back
 */
function onArc(from, to, bend, share, back) {
  const wide = distance(from, to);
  if (Math.abs(bend) < 1e-3 || wide < 1e-3) return { x: from.x + (to.x - from.x) * share, y: from.y + (to.y - from.y) * share };
  const angle = 2 * Math.atan((2 * bend) / wide);
  const radius = wide / 2 / Math.sin(angle);
  const at = (2 * share - 1) * angle;
  const [across, behind] = [radius * Math.sin(at) + wide / 2, radius * (Math.cos(at) - Math.cos(angle))];
  const along = { x: (to.x - from.x) / wide, y: (to.y - from.y) / wide };
  return { x: from.x + along.x * across + back.x * behind, y: from.y + along.y * across + back.y * behind };
}
