// Draws strokes straight into a canvas, with as much detail as its scale can show. Tracing a stroke again takes less time
// than keeping its Path2D.

import { radiusOf, runsOf, traceLine, traceOutline } from "../geometry/outline.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Stroke} Stroke */
/** @typedef {import("../geometry/outline.js").Sink} Sink */
/** @typedef {import("./painter.js").Context} Context */

/** A stroke thinner than a pixel skips the points that are nearer than this to the last one drawn. */
const THIN_STEP_PX = 2;
/** A curve that is this near to a straight line is drawn as one. */
const FLAT_PX = 0.2;

/**
 * Writes the shape of a stroke, relative to its first point.
 * @param {Sink} sink @param {Stroke} stroke @param {Shown} shown
 * @param {number} [step] in units. With it, the shape is the middle line, through points that are at least so far apart.
 */
export function traceStroke(sink, { points, pressures }, { size, removed }, step = 0) {
  for (const [first, end] of runsOf(points.length / 2, removed)) {
    /** @type {import("../geometry/outline.js").Point[]} */
    const run = [];
    const radii = [];
    for (let at = first; at < end; at += 1) {
      const x = Number(points[2 * at]) - Number(points[0]);
      const y = Number(points[2 * at + 1]) - Number(points[1]);
      const last = run.at(-1);
      if (last && at < end - 1 && Math.abs(x - last[0]) + Math.abs(y - last[1]) < step) continue;
      run.push([x, y]);
      if (pressures && !step) radii.push(radiusOf(size, Number(pressures[at])));
    }
    if (radii.length) traceOutline(sink, run, radii);
    else traceLine(sink, run);
  }
}

/**
 * Draws a solid stroke. One thinner than a pixel is drawn as a line of even width, which is several times faster.
 * @param {Context} context has its origin at the stroke's first point
 * @param {Stroke} stroke @param {Shown} shown @param {string} ink @param {number} scale pixels per unit
 */
export function drawStroke(context, stroke, shown, ink, scale) {
  const { pressures } = stroke;
  const isThin = shown.size * scale < 1;
  context.beginPath();
  traceStroke(new Flattener(context, FLAT_PX / scale), stroke, shown, isThin ? THIN_STEP_PX / scale : 0);
  if (pressures && !isThin) {
    context.fillStyle = ink;
    context.fill();
    return;
  }
  let pressed = 0;
  for (let at = 0; pressures && at < pressures.length; at += 1) pressed += Number(pressures[at]);
  context.strokeStyle = ink;
  context.lineWidth = pressures ? 2 * radiusOf(shown.size, pressed / pressures.length) : shown.size;
  context.lineCap = context.lineJoin = "round";
  context.stroke();
}

/** Passes a path on, with straight lines for its flat curves. */
class Flattener {
  #sink;
  #tolerance;
  #x = 0;
  #y = 0;

  /** @param {Sink} sink @param {number} tolerance in units */
  constructor(sink, tolerance) {
    this.#sink = sink;
    this.#tolerance = tolerance;
  }

  /** @param {number} x @param {number} y */
  moveTo(x, y) {
    this.#sink.moveTo(x, y);
    this.#x = x;
    this.#y = y;
  }

  /** @param {number} x @param {number} y */
  lineTo(x, y) {
    this.#sink.lineTo(x, y);
    this.#x = x;
    this.#y = y;
  }

  /** @param {number} cx @param {number} cy @param {number} x @param {number} y */
  quadraticCurveTo(cx, cy, x, y) {
    // The middle of a curve is a quarter of this vector away from the middle of its chord.
    const apart = (this.#x - 2 * cx + x) ** 2 + (this.#y - 2 * cy + y) ** 2;
    if (apart < (4 * this.#tolerance) ** 2) this.#sink.lineTo(x, y);
    else this.#sink.quadraticCurveTo(cx, cy, x, y);
    this.#x = x;
    this.#y = y;
  }

  closePath() {
    this.#sink.closePath();
  }
}
