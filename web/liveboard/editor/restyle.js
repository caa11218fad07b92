// Applies a style to each kind of mark.

import { idOf } from "../core/operations.js";
import { isOpenLine } from "../geometry/shapes.js";
import { lineSizeOf } from "./editor_state.js";
import { fontSizeOf } from "./new_text.js";
import { HIGHLIGHTER_WIDTHS } from "./tools/ink.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {{color?: number, width?: number, fill?: number, letters?: number, dash?: number, heads?: number}} Wish width in pixels at zoom 1, letters in units */

export { HIGHLIGHTER_WIDTHS };

/** The size that a mark takes of a width. @param {Shown} shown @param {number} width in pixels */
export function sizeOf({ operation }, width) {
  if (operation.kind === "text") return fontSizeOf(width);
  const size = lineSizeOf({ width });
  return operation.kind === "stroke" && operation.tool === "highlighter" ? HIGHLIGHTER_WIDTHS * size : size;
}

/**
 * The operations that restyle marks as wished: as few as there are sizes among them. Images have no style.
 * @param {Shown[]} marks sorted as targets are
 * @param {Wish} wish either `letters`, or `dash` and `heads`, or any of the others
 * @returns {Body[]}
 */
export function restyled(marks, { color, width, fill, letters, ...values }) {
  if (Object.keys(values).length) return [{ kind: "arrange", targets: marks.map(idOf), ...values }];
  if (letters) {
    const [texts, labels] = [true, false].map((isText) => marks.filter(({ operation }) => (operation.kind === "text") === isText).map(idOf));
    /** @type {Body[]} */
    const bodies = texts?.length ? [{ kind: "restyle", targets: texts, size: letters }] : [];
    return labels?.length ? [...bodies, { kind: "arrange", targets: labels, letters }] : bodies;
  }
  /** @type {Map<number, Shown[]>} */
  const groups = new Map();
  for (const shown of marks) {
    if (shown.operation.kind === "image" || (fill !== undefined && !isFillable(shown))) continue;
    const size = width === undefined ? 0 : sizeOf(shown, width);
    if (!groups.get(size)?.push(shown)) groups.set(size, [shown]);
  }
  return [...groups].map(([size, group]) => ({
    kind: "restyle",
    targets: group.map(idOf),
    ...(color !== undefined && { color }),
    ...(size && { size }),
    ...(fill !== undefined && { fill }),
  }));
}

/** @param {Shown} shown whether it has an area to fill */
export const isFillable = (shown) => shown.operation.kind === "text" || (shown.operation.kind === "shape" && !isOpenLine(shown));
