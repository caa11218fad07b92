// Draws marks into a canvas: the one place that says how they look. Works in the page and in its worker.

import { extraStyle, natural } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";
import { alphaOf, edgeOf, hexOf } from "./colours.js";
import { boxOf, headOf, middleOf, rotationOf } from "../geometry/boxes.js";
import { authorOf, labelOf } from "../geometry/labels.js";
import { layoutOf, LINE_HEIGHT } from "../geometry/text_layout.js";
import { suitedTo } from "./shrinking.js";
import { drawStroke, traceStroke } from "./strokes.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Shape} Shape */
/** @typedef {import("../core/types.d.ts").Text} Text */
/** @typedef {import("../geometry/text_layout.js").Measure} Measure */
/** @typedef {import("../geometry/outline.js").Sink} Sink */
/** @typedef {CanvasRenderingContext2D | OffscreenCanvasRenderingContext2D} Context */
/** @typedef {{origin: [number, number], path: Path2D, heads: Path2D, isArea: boolean}} Traced */

const PATHS_MAX = 30_000;
const NOTE_CORNER = 48;
/** A note's edge lies within the note. Zoomed out, it stays one pixel wide, up to the width of the corner. */
export const NOTE_EDGE = 8;
/** Of dashed and of dotted lines: how much is drawn and how much is not, in widths of the line and units. */
const DASHES = [[], [3, 60], [0.01, 30]];

export class Painter {
  /** @type {Map<string, Traced>} */
  #paths = new Map();
  #measure;
  #imageOf;
  /** A number for each look of a mark: gestures and later operations give it other shapes. @type {WeakMap<Shown["operation"], number>} */
  #looks = new WeakMap();
  #nextLook = 1;

  /**
   * @param {string} font a list of families @param {Measure} measure
   * @param {(sha256: string) => ImageBitmap | undefined} imageOf what is there of an image
   */
  constructor(font, measure, imageOf) {
    this.font = font;
    this.#measure = measure;
    this.#imageOf = imageOf;
  }

  /**
   * Draws one mark where a canvas of `scale` pixels a unit has the board's origin at (left, top).
   * @param {Context} context @param {Shown} shown
   * @param {{scale: number, left: number, top: number}} to
   * @param {number} [strength] 0 to 1
   */
  draw(context, shown, { scale, left, top }, strength = 1) {
    const { operation, color, size, opacity, fill } = shown;
    const origin = originOf(operation);
    // Relative to its own origin: far from the board's, a canvas would run out of digits.
    const x = left + (origin[0] + shown.dx) * scale;
    const y = top + (origin[1] + shown.dy) * scale;
    context.setTransform(scale, 0, 0, scale, x, y);
    this.#turn(context, shown);
    context.globalAlpha = (opacity / 100) * strength;
    if (operation.kind === "image") return this.#image(context, operation, scale);
    const ink = hexOf(color);
    if (operation.kind === "stroke" && !shown.features && !fill) return drawStroke(context, operation, shown, ink, scale);
    const { align, noOutline, evenOdd, fillOpacity } = extraStyle(shown);
    if (operation.kind === "text") return this.#text(context, { align, ...operation }, shown, ink, scale);
    const { path, heads, isArea } = this.#traced(shown);
    if (fill) {
      context.fillStyle = hexOf(fill - 1) + alphaOf(shown, fillOpacity);
      context.fill(path, evenOdd ? "evenodd" : "nonzero");
    }
    if (isArea) {
      context.fillStyle = ink;
      context.fill(path);
    } else if (!noOutline || color !== operation.color) {
      context.strokeStyle = ink;
      context.lineWidth = size;
      context.lineCap = context.lineJoin = "round";
      context.setLineDash(dashOf(shown));
      context.stroke(path);
      context.setLineDash([]);
      if (shown.features?.values.dash) context.stroke(heads);
    }
    const inner = labelOf(shown, this.#measure);
    if (inner) this.draw(context, inner, { scale, left, top }, strength);
  }

  /** @param {Context} context @param {Shown} shown */
  #turn(context, shown) {
    const turn = rotationOf(shown);
    if (!turn) return;
    const [x, y] = middleOf(boxOf({ ...shown, features: shown.features && { ...shown.features, words: "", values: {} } }, this.#measure));
    const [originX, originY] = originOf(shown.operation);
    context.translate(x - shown.dx - originX, y - shown.dy - originY);
    context.rotate(turn);
    context.translate(originX + shown.dx - x, originY + shown.dy - y);
  }

  /** @param {Context} context @param {Text & {align: unknown}} text @param {Shown} shown @param {string} ink @param {number} scale */
  #text(context, text, shown, ink, scale) {
    const { size, fill } = shown;
    const { lines, places, margin, width, height } = layoutOf(text, size, this.#measure);
    if (fill) {
      context.fillStyle = hexOf(fill - 1);
      context.beginPath();
      context.roundRect(0, 0, width, height, text.form === "note" ? NOTE_CORNER : 0);
      context.fill();
    }
    if (fill && text.form === "note") {
      const edge = Math.min(Math.max(NOTE_EDGE, 1 / scale), NOTE_CORNER);
      context.strokeStyle = edgeOf(fill - 1);
      context.lineWidth = edge;
      context.beginPath();
      context.roundRect(edge / 2, edge / 2, width - edge, height - edge, NOTE_CORNER - edge / 2);
      context.stroke();
    }
    context.fillStyle = ink;
    context.font = `${size}px ${this.font}`;
    context.textBaseline = "alphabetic";
    context.textAlign = "left";
    places.forEach(({ x, direction }, at) => {
      const line = lines[at];
      if (!line) return;
      context.direction = direction;
      context.fillText(line, x, margin + size * (1.02 + LINE_HEIGHT * at));
    });
    const author = authorOf(shown);
    if (!author) return;
    context.font = `${size * 0.55}px ${this.font}`;
    context.direction = "ltr";
    context.fillText(author, margin, height - size * 0.35, width - 2 * margin);
  }

  /** @param {Context} context @param {import("../core/types.d.ts").Image} image @param {number} scale */
  #image(context, { sha256, width, height }, scale) {
    const bitmap = this.#imageOf(sha256);
    if (bitmap) {
      context.imageSmoothingQuality = "high";
      context.drawImage(suitedTo(bitmap, width * scale, height * scale), 0, 0, width, height);
      return;
    }
    // Its frame, while it is on its way.
    context.strokeStyle = "#888";
    context.lineWidth = 8;
    context.strokeRect(0, 0, width, height);
  }

  /** @param {Shown} shown */
  #traced(shown) {
    const { operation, size, removed } = shown;
    const name = operation.seq ? `${keyOf(operation)}/${size}/${removed.join()}/${this.#lookOf(operation)}` : "";
    const known = this.#paths.get(name);
    if (known) return known;
    const [path, heads] = [new Path2D(), new Path2D()];
    const traced = { path, heads, ...trace(path, shown, heads) };
    if (this.#paths.size > PATHS_MAX) this.#paths.clear();
    // What is in a hand has no name yet, and changes.
    if (name) this.#paths.set(name, traced);
    return traced;
  }

  /** @param {Shown["operation"]} operation */
  #lookOf(operation) {
    const look = this.#looks.get(operation) ?? this.#nextLook++;
    this.#looks.set(operation, look);
    return look;
  }
}

/**
 * Writes the shape of a mark, relative to its origin.
 * @param {Sink} sink @param {Shown} shown @param {Sink} [solid] takes the heads of a dashed line, which are drawn whole
 * @returns {{origin: [number, number], isArea: boolean}} `isArea`: to be filled with its colour, not lined
 */
export function trace(sink, shown, solid = sink) {
  const { operation } = shown;
  const origin = originOf(operation);
  if (operation.kind === "shape") traceShape(sink, operation, shown, shown.features?.values.dash ? solid : sink);
  if (operation.kind !== "stroke") return { origin, isArea: false };
  traceStroke(sink, operation, shown);
  return { origin, isArea: operation.pressures !== null };
}

/** What the shape of a mark is relative to. @param {Shown["operation"]} operation @returns {[number, number]} */
function originOf(operation) {
  if (operation.kind === "shape") return [operation.x0, operation.y0];
  return operation.kind === "stroke" ? [Number(operation.points[0]), Number(operation.points[1])] : [operation.x, operation.y];
}

/** Lengths that a line is drawn and left out, in units; none: it is whole. @param {Shown} shown */
export function dashOf({ size, features }) {
  const [drawn, open] = DASHES[features?.values.dash ?? 0] ?? [];
  return drawn && open ? [drawn * size, open + 2 * size] : [];
}

/** @param {Sink} sink @param {Shape} shape @param {Shown} shown @param {Sink} tips takes the heads */
function traceShape(sink, { form, x0, y0, x1, y1 }, shown, tips) {
  const { size, features } = shown;
  const [width, height] = [x1 - x0, y1 - y0];
  const radius = Math.min(natural(extraStyle(shown).radius), width / 2, height / 2);
  if (form === "rectangle" && radius > 0) {
    sink.moveTo(radius, 0);
    for (const [x, y, dx, dy] of /** @type {const} */ ([[width, 0, radius, 0], [width, height, 0, radius], [0, height, -radius, 0], [0, 0, 0, -radius]])) {
      sink.lineTo(x - dx, y - dy);
      sink.quadraticCurveTo(x, y, x - dy, y + dx);
    }
    sink.closePath();
  } else if (form === "rectangle") {
    sink.moveTo(0, 0);
    sink.lineTo(width, 0);
    sink.lineTo(width, height);
    sink.lineTo(0, height);
    sink.closePath();
  } else if (form === "ellipse") {
    traceEllipse(sink, width / 2, height / 2);
  } else {
    const bends = features?.points ?? [x0, y0, x1, y1];
    /** @type {[number, number][]} */
    const points = Array.from({ length: bends.length / 2 }, (_, at) => [Number(bends[2 * at]) - x0, Number(bends[2 * at + 1]) - y0]);
    points.forEach((point, at) => (at ? sink.lineTo(...point) : sink.moveTo(...point)));
    const heads = features?.values.heads ?? (form === "arrow" ? 2 : 0);
    if (heads & 2) traceHead(tips, points, size);
    if (heads & 1) traceHead(tips, points.toReversed(), size);
  }
}

/** The head of an arrow, at the end of its last part. @param {Sink} sink @param {[number, number][]} points @param {number} size */
function traceHead(sink, points, size) {
  const [toX, toY] = points.at(-1) ?? [0, 0];
  // The last segment of a curve is shorter than the head.
  const [fromX, fromY] = points.findLast(([x, y], at) => !at || 0.6 * Math.hypot(toX - x, toY - y) >= headOf(size)) ?? [0, 0];
  const turn = Math.atan2(toY - fromY, toX - fromX);
  const head = Math.min(headOf(size), 0.6 * Math.hypot(toX - fromX, toY - fromY));
  if (head === 0) return;
  for (const side of [-2.62, 2.62]) {
    sink.moveTo(toX, toY);
    sink.lineTo(toX + head * Math.cos(turn + side), toY + head * Math.sin(turn + side));
  }
}

/** Sixteen curves: as near to an ellipse as a screen can show. @param {Sink} sink @param {number} rx @param {number} ry */
function traceEllipse(sink, rx, ry) {
  const step = Math.PI / 8;
  const out = 1 / Math.cos(step / 2);
  sink.moveTo(2 * rx, ry);
  for (let at = 1; at <= 16; at += 1) {
    const [control, end] = [(at - 0.5) * step, at * step];
    sink.quadraticCurveTo(
      rx + rx * out * Math.cos(control),
      ry + ry * out * Math.sin(control),
      rx + rx * Math.cos(end),
      ry + ry * Math.sin(end),
    );
  }
  sink.closePath();
}
