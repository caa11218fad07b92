// The shape of strokes: a smooth line through their points, or with pressures the outline of a line that swells.

/**
 * What takes a path: a `Path2D`, or the text of an SVG.
 * @typedef {object} Sink
 * @property {(x: number, y: number) => void} moveTo
 * @property {(x: number, y: number) => void} lineTo
 * @property {(cx: number, cy: number, x: number, y: number) => void} quadraticCurveTo
 * @property {() => void} closePath
 */
/** @typedef {[x: number, y: number]} Point */

const CAP_STEPS = 6;
/** The x and y of each corner of the outline that is being traced. All outlines share it. @type {any} */
let corners = new Float64Array(1024);

/** Half the width where the pen pressed so hard; a mouse presses 128. @param {number} size @param {number} pressure 0 to 255 */
export const radiusOf = (size, pressure) => (size / 2) * (0.45 + (1.1 * pressure) / 255);

/**
 * The runs of points that are left of a stroke, as [first, end).
 * @param {number} count
 * @param {[start: number, length: number][]} removed ascending, not touching
 * @returns {[number, number][]}
 */
export function runsOf(count, removed) {
  /** @type {[number, number][]} */
  const runs = [];
  let first = 0;
  for (const [start, length] of [...removed, [count, 0]]) {
    if (Number(start) > first) runs.push([first, Number(start)]);
    first = Number(start) + Number(length);
  }
  return runs;
}

/**
 * A line through the points: curves from middle to middle, so that corners of the hand are none on the board.
 * @param {Sink} sink
 * @param {Point[]} points
 */
export function traceLine(sink, points) {
  const [first] = points;
  if (!first) return;
  sink.moveTo(...first);
  for (let at = 1; at + 1 < points.length; at += 1) {
    const point = pointOf(points, at);
    const next = pointOf(points, at + 1);
    sink.quadraticCurveTo(point[0], point[1], (point[0] + next[0]) / 2, (point[1] + next[1]) / 2);
  }
  // A dot is a line of no length, which round ends make visible.
  sink.lineTo(...pointOf(points, points.length - 1));
}

/**
 * The outline of a line of changing width, to be filled.
 * @param {Sink} sink
 * @param {Point[]} points
 * @param {number[]} radii one for each point
 */
export function traceOutline(sink, points, radii) {
  /** @type {Point[]} */
  let piece = [];
  /** @type {number[]} */
  let widths = [];
  points.forEach((point, at) => {
    const before = piece.at(-1);
    if (before && before[0] === point[0] && before[1] === point[1]) {
      widths[widths.length - 1] = Math.max(Number(widths.at(-1)), Number(radii[at]));
      return;
    }
    if (isSharp(piece.at(-2), before, point)) {
      // Round a sharp corner an outline would cross itself: two pieces with round ends meet there.
      closed(sink, piece, widths);
      piece = piece.slice(-1);
      widths = widths.slice(-1);
    }
    piece.push(point);
    widths.push(Number(radii[at]));
  });
  closed(sink, piece, widths);
}

/** @param {Point | undefined} one @param {Point | undefined} two @param {Point} three */
function isSharp(one, two, three) {
  if (!one || !two) return false;
  return (two[0] - one[0]) * (three[0] - two[0]) + (two[1] - one[1]) * (three[1] - two[1]) < 0;
}

/** @param {Sink} sink @param {Point[]} points @param {number[]} radii */
function closed(sink, points, radii) {
  const last = points.length - 1;
  // The corners go along the left side, around the end, back along the right side, and around the start.
  const half = last + CAP_STEPS;
  if (corners.length < 4 * half) corners = new Float64Array(8 * half);
  for (let at = 0; at <= last; at += 1) {
    const point = pointOf(points, at);
    const before = pointOf(points, Math.max(at - 1, 0));
    const after = pointOf(points, Math.min(at + 1, last));
    const dx = last ? after[0] - before[0] : 1;
    const dy = after[1] - before[1];
    const reach = Number(radii[at]) / (Math.sqrt(dx * dx + dy * dy) || 1);
    setCorner(at, point, -dy * reach, dx * reach);
    setCorner(half + last - at, point, dy * reach, -dx * reach);
    if (at === last) cap(last, point, -dy * reach, dx * reach);
    if (at === 0) cap(half + last, point, dy * reach, -dx * reach);
  }
  const end = 4 * half;
  sink.moveTo((corners[end - 2] + corners[0]) / 2, (corners[end - 1] + corners[1]) / 2);
  for (let at = 0; at < end; at += 2) {
    const x = corners[at];
    const y = corners[at + 1];
    const next = (at + 2) % end;
    sink.quadraticCurveTo(x, y, (x + corners[next]) / 2, (y + corners[next + 1]) / 2);
  }
  sink.closePath();
}

/** @param {number} at @param {Point} centre @param {number} dx @param {number} dy */
function setCorner(at, centre, dx, dy) {
  corners[2 * at] = centre[0] + dx;
  corners[2 * at + 1] = centre[1] + dy;
}

/** Sets the corners after `at` to half a circle, clockwise from (dx, dy). @param {number} at @param {Point} centre @param {number} dx @param {number} dy */
function cap(at, centre, dx, dy) {
  for (let step = 1; step < CAP_STEPS; step += 1) {
    const cos = Math.cos((-Math.PI * step) / CAP_STEPS);
    const sin = Math.sin((-Math.PI * step) / CAP_STEPS);
    setCorner(at + step, centre, dx * cos - dy * sin, dx * sin + dy * cos);
  }
}

/** @param {Point[]} points @param {number} at */
const pointOf = (points, at) => /** @type {Point} */ (points[at]);
