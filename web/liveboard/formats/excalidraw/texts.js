// Fits the texts of Excalidraw, which has other fonts, into the room that they had there. In pixels.

import { LINE_HEIGHT } from "../../geometry/text_layout.js";

/** Letters shrink at most to this share. Files that programs wrote often have wrong widths. */
const SHRINK_MIN = 0.85;
const PADDING = 5;
/** Excalidraw's number of the font that looks like the board's. */
export const SANS_SERIF = 2;

/** Excalidraw draws lines from the top, whatever height the file gives. @param {any} text */
export const heightOf = ({ text, lineHeight, fontSize, height }) =>
  String(text).split("\n").length * fontSize * lineHeight || height;

/**
 * The size of letters with which a text stays within a width and a height.
 * @param {any} text @param {number} width @param {number} height @param {import("../../geometry/text_layout.js").Measure} measure
 */
export function fittedSize({ text, font, fontSize = Number.parseFloat(font), fontFamily }, width, height, measure) {
  const lines = String(text).split("\n");
  const widest = lines.reduce((most, line) => Math.max(most, measure(line, fontSize)), 0);
  const share = Math.min(width / widest, (height + fontSize / 2) / (lines.length * fontSize * LINE_HEIGHT));
  // Rounding up would wrap the line after all.
  return fontFamily && share < 0.999 ? Math.floor(8 * fontSize * Math.max(share, SHRINK_MIN)) / 8 : fontSize;
}

/** The width that the board gives to a shape's label. @param {any} shape */
export const roomIn = ({ type, width }) => (type === "rectangle" ? 1 : 0.72) * width - 2 * PADDING;

/** Whether the file has a label far from where the board would put it. @param {any} label @param {any} shape */
export function isAstray(label, shape) {
  if (!label.lineHeight || shape.points || shape.angle || shape.customData?.liveboard) return false;
  const across = { left: 0, right: 1 }[String(label.textAlign)] ?? 0.5;
  const down = { top: 0, bottom: 1 }[String(label.verticalAlign)] ?? 0.5;
  const x = shape.x + (shape.width - roomIn(shape)) / 2 + across * (roomIn(shape) - label.width);
  const y = shape.y + PADDING + down * (shape.height - 2 * PADDING - heightOf(label));
  return Math.hypot(label.x - x, label.y - y) > 2 * label.fontSize;
}
