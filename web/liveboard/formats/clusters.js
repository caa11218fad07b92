// Finds the marks that lie close together, such as the strokes of a handwritten sentence.

import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { BoxIndex } from "../geometry/box_index.js";
import { grown } from "../geometry/boxes.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */

const GAP_MAX_UNITS = 48 * UNITS_PER_PIXEL;

/** @param {Shown[]} marks @param {import("../geometry/scene.js").Scene} scene has them @returns {Shown[][]} */
export function clustersOf(marks, scene) {
  const boxOf = (/** @type {string} */ key) => /** @type {Box} */ (scene.boxOf(key));
  const keys = marks.map(({ operation }) => keyOf(operation));
  const unvisited = new BoxIndex();
  for (const key of keys) unvisited.set(key, boxOf(key));
  const clusters = [];
  for (const first of keys) {
    if (!unvisited.get(first)) continue;
    unvisited.delete(first);
    const cluster = [first];
    // The loop also reaches the keys that it adds.
    for (const key of cluster) {
      for (const near of unvisited.meeting(grown(boxOf(key), GAP_MAX_UNITS))) {
        unvisited.delete(near);
        cluster.push(near);
      }
    }
    clusters.push(cluster.map((key) => /** @type {Shown} */ (scene.get(key))));
  }
  return clusters;
}
