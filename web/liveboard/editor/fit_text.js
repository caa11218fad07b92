// Grows shapes until they hold their labels. Texts and notes need no operation: their layout sets their height.

import { bounded, COORDINATE_MAX } from "../core/operations.js";
import { middleOf, rotationOf, turned } from "../geometry/boxes.js";
import { labelOf, MARGIN } from "../geometry/labels.js";
import { boxOfPoints, isOpenLine, pointsOf } from "../geometry/shapes.js";
import { LINE_HEIGHT, layoutOf } from "../geometry/text_layout.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Text} Text */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/text_layout.js").Measure} Measure */

/** An ellipse or a diamond tries widths that differ by this factor. */
const GROWTH = 1.1;
/** It widens rather than cut a word, up to lines of this many letter heights. */
const WORD_SIZES_MAX = 8;

/**
 * The operations that grow these marks to hold their labels.
 * @param {import("./editor_state.js").EditorState} editor @param {Iterable<string>} keys
 * @param {Shown} [earlier] the one mark before the typing began
 * @returns {import("../core/types.d.ts").Body[]}
 */
export function fitted(editor, keys, earlier) {
  const { scene, measure } = editor.stage;
  return [...keys].flatMap((key) => {
    const shown = scene.get(key);
    const box = shown && editor.mayChange(shown.operation) && boxFor(shown, measure, shown.features?.words, earlier);
    if (!box) return [];
    const { site, seq } = shown.operation;
    return { kind: "resize", targets: [{ site, seq, box: [box.x0, box.y0, box.x1, box.y1] }] };
  });
}

/**
 * The box, before any move, that a shape needs for a label; null if the shape is large enough.
 * A rectangle keeps its upper edge. Other shapes keep their middle, and take the size with the least `costOf`.
 * @param {Shown} shown @param {Measure} measure @param {string} [text]
 * @param {Shown} [earlier] has the least size. Otherwise every line break on the way would leave a diamond larger.
 * @returns {Box | null}
 */
export function boxFor(shown, measure, text = shown.features?.words ?? "", earlier = shown) {
  const { operation, features } = shown;
  if (!text || operation.kind !== "shape" || isOpenLine(shown) || features?.values.frame) return null;
  const box = boxOfPoints(pointsOf(shown));
  const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
  /** @param {number} wide */
  const layoutIn = (wide) => {
    // Without its points, a polygon would be a line. Its label is as wide as that of an ellipse.
    const form = operation.form === "line" || operation.form === "arrow" ? "ellipse" : operation.form;
    const plain = features && { ...features, points: null };
    /** @type {Shown} */
    const trial = { ...shown, operation: { ...operation, form, x0: 0, y0: 0, x1: wide, y1: 0 }, features: plain };
    const { operation: label, size } = /** @type {Shown} */ (labelOf(trial, measure, text));
    return { size, ...layoutOf(/** @type {Text} */ (label), size, measure) };
  };
  const middle = middleOf(box);
  if (operation.form === "rectangle") {
    const layout = layoutIn(width);
    const wide = Math.max(width, layout.width + 2 * MARGIN);
    const high = Math.max(height, Math.ceil(layout.height + 2 * MARGIN));
    if (wide === width && high === height) return null;
    return around(turned([middle[0], middle[1] + (high - height) / 2], middle, rotationOf(shown)), wide, high);
  }
  // The outline is |x|^power + |y|^power = 1. Every polygon counts as a diamond.
  const power = operation.form === "ellipse" ? 2 : 1;
  /** @param {number} wide */
  const needs = (wide) => {
    const { lines, starts, size, width: room } = layoutIn(wide);
    const high = lines.reduce((most, line, at) => {
      const reach = (Math.abs(2 * at + 1 - lines.length) + 1) * size * LINE_HEIGHT;
      return Math.max(most, reach / Math.max(1 - (measure(line, size) / wide) ** power, 0) ** (1 / power));
    }, 0);
    const cutsWord = room < WORD_SIZES_MAX * size && starts.some((start) => /\S/.test(text[start - 1] ?? ""));
    return { high: Math.ceil(high), cutsWord };
  };
  if (needs(width).high <= height) return null;
  const least = boxOfPoints(pointsOf(earlier));
  const lowest = least.y1 - least.y0;
  let best = { wide: COORDINATE_MAX, high: COORDINATE_MAX };
  // Even a rectangle that the letters fill would cost least at this width.
  const { size } = layoutIn(width);
  const narrowest = Math.floor(Math.sqrt(2 * measure(text, size) * size * LINE_HEIGHT));
  let wide = Math.max(least.x1 - least.x0, MARGIN, narrowest);
  for (; costOf(wide, lowest) < costOf(best.wide, best.high); wide = Math.ceil(wide * GROWTH)) {
    const { high, cutsWord } = needs(wide);
    if (!cutsWord && costOf(wide, Math.max(high, lowest)) < costOf(best.wide, best.high))
      best = { wide, high: Math.max(high, lowest) };
  }
  return around(middle, best.wide, best.high);
}

/** @param {[number, number]} middle @param {number} width @param {number} height @returns {Box} */
function around([x, y], width, height) {
  const [x0, y0] = [bounded(x - width / 2), bounded(y - height / 2)];
  return { x0, y0, x1: bounded(x0 + Math.ceil(width)), y1: bounded(y0 + Math.ceil(height)) };
}

/** Height counts double, so shapes stay wider than high. @param {number} width @param {number} height */
const costOf = (width, height) => width + 2 * height;
