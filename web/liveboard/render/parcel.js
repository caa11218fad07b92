// Packs marks for the tile worker. Copying a message takes time per object, so plain strokes travel as one array of numbers.

import { keyOf } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {Shown & {operation: import("../core/types.d.ts").Stroke}} ShownStroke */
/** @typedef {{sites: string[], heads: Float64Array, points: Int32Array, pressures: Uint8Array}} Parcel */

/** Numbers per stroke in `heads`. */
const HEAD = 9;

/** Whether a mark is a decoded stroke that was at most moved or restyled. @param {Shown} shown @returns {shown is ShownStroke} */
export function isPlainStroke(shown) {
  const { operation, features, removed } = shown;
  return operation.kind === "stroke" && operation.points instanceof Int32Array && !features && !removed.length;
}

/** @param {ShownStroke[]} strokes @returns {Parcel} */
export function pack(strokes) {
  const count = strokes.reduce((sum, { operation }) => sum + operation.points.length / 2, 0);
  const heads = new Float64Array(HEAD * strokes.length);
  const [points, pressures] = [new Int32Array(2 * count), new Uint8Array(count)];
  let first = 0;
  strokes.forEach(({ operation, dx, dy, color, size, opacity }, at) => {
    points.set(operation.points, 2 * first);
    if (operation.pressures) pressures.set(operation.pressures, first);
    first += operation.points.length / 2;
    heads.set(
      [operation.seq, operation.lamport, first, operation.pressures ? 1 : 0, dx, dy, color, size, opacity],
      HEAD * at,
    );
  });
  return { sites: strokes.map(({ operation }) => operation.site), heads, points, pressures };
}

/** The strokes by key, with all that drawing them needs. @param {Parcel} parcel @returns {[string, ShownStroke][]} */
export function unpack({ sites, heads, points, pressures }) {
  let first = 0;
  return sites.map((site, at) => {
    const [seq, lamport, end, hasPressures, dx, dy, color, size, opacity] = /** @type {any} */ (
      heads.subarray(HEAD * at, HEAD * (at + 1))
    );
    /** @type {ShownStroke["operation"]} */
    const operation = {
      kind: "stroke",
      tool: "pen",
      site,
      seq,
      lamport,
      color,
      size,
      opacity,
      points: points.subarray(2 * first, 2 * end),
      pressures: hasPressures ? pressures.subarray(first, end) : null,
    };
    first = end;
    return [keyOf(operation), { operation, dx, dy, color, size, opacity, fill: null, removed: [], features: null }];
  });
}
