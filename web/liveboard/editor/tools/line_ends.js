// Dragging one end of a selected line. The end binds to the shape that it is dropped on.

import { keyOf } from "../../core/operations.js";
import { isOpenLine, pointsOf } from "../../geometry/shapes.js";
import { anchorAt } from "../anchoring.js";

/** @typedef {import("../../core/types.d.ts").Shown} Shown */

/** The start and the end on the board; null unless the mark is an unrotated line. @param {Shown} shown @returns {[number, number][] | null} */
export function endsOf(shown) {
  const { operation: line, features, dx, dy } = shown;
  if (line.kind !== "shape" || !isOpenLine(shown) || features?.values.turn) return null;
  return [[line.x0 + dx, line.y0 + dy], [line.x1 + dx, line.y1 + dy]];
}

/** @param {Shown} shown @param {number} end 0 for the start, 1 for the end @param {{x: number, y: number}} to @returns {Shown} */
export function withEndAt(shown, end, to) {
  const { operation, features } = shown;
  const [x, y] = [to.x - shown.dx, to.y - shown.dy];
  const points = features?.points ? Array.from(features.points).toSpliced(end ? -2 : 0, 2, x, y) : null;
  return { ...shown, operation: { ...operation, ...(end ? { x1: x, y1: y } : { x0: x, y0: y }) }, features: features && { ...features, points } };
}

/** @param {import("../../render/stage.js").Stage} stage @param {Shown} shown from `withEndAt` @param {number} end @returns {import("../../core/types.d.ts").Body[]} */
export function dropEnd(stage, shown, end) {
  const { operation: { site, seq }, features } = shown;
  const targets = [{ site, seq }];
  const anchor = anchorAt(stage, ...(endsOf(shown)?.[end] ?? [0, 0]));
  const other = end ? features?.start : features?.end;
  return [
    { kind: "reshape", targets, points: pointsOf(shown), pressures: null },
    { kind: "bind", targets, ends: end + 1, anchor: anchor && other && keyOf(anchor) === keyOf(other) ? null : anchor },
  ];
}
