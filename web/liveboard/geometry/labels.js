// Words in shapes, above frames and on lines: drawn as texts that have no mark of their own.

import { LINE_HEIGHT, layoutOf } from "./text_layout.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** The height of letters when none was set. */
export const LABEL_SIZE = 160;
/** Between the edge of a shape and its words. */
const MARGIN = 64;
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
  const { operation, features, color } = shown;
  if (!text || operation.kind !== "shape") return null;
  const { form, x0, y0, x1, y1 } = operation;
  const size = features?.values.letters || LABEL_SIZE;
  const isFrame = Boolean(features?.values.frame);
  const wide = Math.abs(x1 - x0);
  const share = form === "ellipse" ? ELLIPSE_SHARE : 1;
  const isLine = form === "line" || form === "arrow";
  // On a line they stand free.
  const width = isLine || isFrame ? 0 : Math.max(share * wide - 2 * MARGIN, 2 * size);
  /** @type {any} */
  const words = { kind: "text", form: "text", color, size, opacity: 100, fill: 0, text, width, isCentred: !isFrame, site: "", seq: 0, lamport: 0 };
  const { width: room, height } = layoutOf(words, size, measure);
  const x = isFrame ? Math.min(x0, x1) : (x0 + x1 - room) / 2;
  const y = isFrame ? Math.min(y0, y1) - size * LINE_HEIGHT : (y0 + y1 - height) / 2;
  const turn = features?.values.turn;
  return { ...shown, operation: { ...words, x, y }, size, opacity: 100, fill: isLine ? PAPER : null, removed: [], features: turn ? { ...features, words: "", values: { turn } } : null };
}
