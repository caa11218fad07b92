// Says where the text of a mark lies on the board and on the canvas, and lays a text field over it.

import { extraStyle } from "../client/attachments.js";
import { wordsOf } from "../client/links.js";
import { rotationOf, turned } from "../geometry/boxes.js";
import { labelOf } from "../geometry/labels.js";
import { LINE_HEIGHT, layoutOf } from "../geometry/text_layout.js";
import { hexOf } from "../render/colours.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Text} Text */
/** @typedef {NonNullable<ReturnType<typeof textBoxOf>>} TextBox */

/** Browsers enlarge smaller fonts, and iOS zooms in on them. A smaller field is scaled down instead. */
const FONT_PX_MIN = 16;
/** Room for the caret after the longest line, and for rounding. */
const CARET_PX = 2;
const EDGE_PX = 12;
/** Smaller letters are hard to read. */
const READABLE_PX = 12;
/** The bars at the top and the bottom of a phone. */
const BAR_PX = 64;

/**
 * The layout of a mark's text or label. `corner` is its upper left corner on the board, after the rotation by `turn` radians.
 * @param {Shown} shown @param {import("../geometry/text_layout.js").Measure} measure @param {string} [text] instead of its own
 */
export function textBoxOf(shown, measure, text = wordsOf(shown)) {
  const label = shown.operation.kind === "text" ? shown : labelOf(shown, measure, text || " ");
  if (!label) return null;
  const { size, dx, dy, color, fill } = label;
  const body = { align: extraStyle(label).align, .../** @type {Text} */ (label.operation), text };
  const layout = layoutOf(body, size, measure);
  const [x, y, turn] = [body.x + dx, body.y + dy, rotationOf(label)];
  const corner = turned([x, y], [x + layout.width / 2, y + layout.height / 2], turn);
  return { ...layout, text, size, color, fill, corner, turn, align: body.align, isWrapped: body.width > 0 };
}

/**
 * Gives an element the font and the width of a text box, so that the browser sets its text in the same place.
 * @param {HTMLElement} element @param {TextBox} box @param {number} scale CSS pixels per unit
 */
export function setType({ style }, { size, width, margin, align, isWrapped }, scale) {
  style.fontSize = `${size * scale}px`;
  style.lineHeight = String(LINE_HEIGHT);
  // The canvas does not round the widths of letters either.
  style.textRendering = "geometricPrecision";
  style.tabSize = "1";
  // Firefox has stricter rules for Japanese by default.
  style.lineBreak = "normal";
  style.textAlign = align === "center" || align === "right" ? align : "start";
  style.whiteSpace = isWrapped ? "pre-wrap" : "pre";
  style.padding = `${margin * scale}px`;
  style.width = `${width * scale + (isWrapped ? 0 : CARET_PX)}px`;
}

/** CSS pixels per unit in a field, before its transform. @param {TextBox} box @param {number} scale of the view */
export const fieldScaleOf = ({ size }, scale) => Math.max(scale, FONT_PX_MIN / size);

/**
 * @param {HTMLTextAreaElement} field @param {TextBox} box @param {import("./editor_state.js").EditorState} editor
 * @param {boolean} hasPaper whether the field paints the fill itself
 * @returns {number} the lines that the field needs
 */
export function placeField(field, box, { view }, hasPaper) {
  const { style } = field;
  const scale = fieldScaleOf(box, view.scale);
  const shrink = view.scale / scale;
  const [left, top] = view.toCanvas(...box.corner);
  setType(field, box, scale);
  style.left = `${left}px`;
  style.top = `${top}px`;
  style.transformOrigin = "0 0";
  style.transform = `rotate(${box.turn}rad) scale(${shrink})`;
  style.outlineWidth = `${CARET_PX / shrink}px`;
  style.color = hexOf(box.color);
  style.background = hasPaper && box.fill ? hexOf(box.fill - 1) : "none";
  style.height = `${box.height * scale}px`;
  // The browser may break lines elsewhere, such as after a hyphen.
  const height = field.scrollHeight;
  const isLonger = height > field.clientHeight + CARET_PX;
  if (isLonger) style.height = `${height}px`;
  field.scrollTo(0, 0);
  return isLonger ? Math.round((height / scale - 2 * box.margin) / (box.size * LINE_HEIGHT)) : box.lines.length;
}

/**
 * Zooms in on letters that are too small to read, and out of a note that is wider than the screen.
 * @param {Shown} mark @param {import("./editor_state.js").EditorState} editor
 */
export function zoomToText(mark, editor) {
  const { view, stage } = editor;
  const box = textBoxOf(mark, stage.measure);
  if (!box) return;
  const now = box.size * view.scale;
  const widest = box.isWrapped ? (box.size * (view.width - 2 * EDGE_PX)) / box.width : Infinity;
  const wanted = Math.max(Math.min(now < READABLE_PX ? FONT_PX_MIN : now, widest), READABLE_PX);
  if (wanted === now) return;
  view.zoomBy(wanted / now, ...view.toCanvas(box.corner[0] + box.width / 2, box.corner[1] + box.height / 2));
  editor.dispatchEvent(new Event("view"));
}

/**
 * Keeps the field on the screen, and above a phone's keyboard.
 * @param {HTMLTextAreaElement} field @param {import("./editor_state.js").EditorState} editor
 */
export function panToField(field, editor) {
  const frame = field.parentElement?.getBoundingClientRect();
  if (!frame) return;
  const { left, right, top, bottom } = field.getBoundingClientRect();
  const { offsetTop = 0, height = Infinity } = globalThis.visualViewport ?? {};
  const dx = shiftInto([left, right], [frame.left, frame.right], EDGE_PX);
  const dy = shiftInto(
    [top, bottom],
    [Math.max(frame.top, offsetTop), Math.min(frame.bottom, offsetTop + height)],
    BAR_PX,
  );
  if (!dx && !dy) return;
  editor.view.pan(dx, dy);
  editor.dispatchEvent(new Event("view"));
}

/** The browser follows the caret in a span that does not fit. @param {[number, number]} span @param {[number, number]} room @param {number} marginMax */
function shiftInto([start, end], [first, last], marginMax) {
  const margin = Math.min((last - first - (end - start)) / 2, marginMax);
  if (margin < 0) return 0;
  return start < first ? first + margin - start : end > last ? last - margin - end : 0;
}
