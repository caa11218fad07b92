// Lays out the labels of shapes, frames and lines.

import { extraStyle, natural, ownValue } from "../client/attachments.js";
import { boxOfPoints, isOpenLine, pairsOf, pointsOf } from "./shapes.js";
import { LINE_HEIGHT, layoutOf } from "./text_layout.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** The height of letters when none was set. */
export const LABEL_SIZE = 160;
/** Between the edge of a shape and its words. */
export const MARGIN = 40;
/** The share of an ellipse's width that a line of words may take. */
const ELLIPSE_SHARE = 0.72;
/** Words on a line hide it behind them. */
const PAPER = 0xffffff + 1;

/**
 * The words of a mark that is no text, as a text in its middle; null when it has none.
 * @param {Shown} shown @param {import("./text_layout.js").Measure} measure @param {string} [text] other words
 * @returns {Shown | null}
 */
export function labelOf(shown, measure, text = shown.features?.words ?? "") {
  const { operation, features } = shown;
  if (!text || operation.kind !== "shape") return null;
  const isLine = isOpenLine(shown);
  const points = pairsOf(pointsOf(shown));
  // A line's label is on its middle bend or segment.
  const { x0, y0, x1, y1 } = boxOfPoints((isLine ? points.slice((points.length - 1) >> 1, (points.length >> 1) + 1) : points).flat());
  const size = features?.values.letters || LABEL_SIZE;
  const isFrame = Boolean(features?.values.frame);
  const { align = isFrame ? "left" : "center", valign, labelColor = shown.color, labelPaper } = extraStyle(shown);
  const color = natural(labelColor) & 0xffffff;
  const share = operation.form === "rectangle" ? 1 : ELLIPSE_SHARE;
  const width = isLine || isFrame ? 0 : Math.max(share * (x1 - x0) - 2 * MARGIN, 2 * size);
  /** @type {any} */
  const words = { kind: "text", form: "text", color, size, opacity: 100, fill: 0, text, width, align, site: "", seq: 0, lamport: 0 };
  const { width: room, height } = layoutOf(words, size, measure);
  const turn = features?.values.turn ?? 0;
  const offset = (valign === "top" ? -1 : valign === "bottom" ? 1 : 0) * Math.max((y1 - y0 - height) / 2 - MARGIN, 0);
  const angle = (turn * Math.PI) / 18_000;
  // A frame's title stays upright above the rotated frame.
  const [cos, sin] = [Math.abs(Math.cos(angle)), Math.abs(Math.sin(angle))];
  const left = (x0 + x1 - (x1 - x0) * cos - (y1 - y0) * sin) / 2;
  const top = (y0 + y1 - (x1 - x0) * sin - (y1 - y0) * cos) / 2;
  const x = isFrame ? left : (x0 + x1 - room) / 2 - offset * Math.sin(angle);
  const y = isFrame ? top - size * LINE_HEIGHT : (y0 + y1 - height) / 2 + offset * Math.cos(angle);
  return { ...shown, operation: { ...words, x, y }, color, size, opacity: 100, fill: isLine ? Math.min(natural(labelPaper) || PAPER, PAPER) : null, removed: [], features: features && turn && !isFrame ? { ...features, words: "", values: { turn } } : null };
}

/** The name in the lower margin of a note. @param {Shown} shown */
export const authorOf = (shown) => ("form" in shown.operation && shown.operation.form === "note" && ownValue(shown, "author")?.slice(0, 24)) || "";
