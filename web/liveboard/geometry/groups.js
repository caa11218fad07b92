// Groups: marks that are selected together. A group has the name of the operation that made it. And frames, which take along
// what lies in them.

import { keyOf } from "../core/operations.js";

/** @param {import("../core/types.d.ts").Shown} shown */
export const groupOf = ({ features }) => (features?.values.group && features.by.group ? keyOf(features.by.group) : "");

/** Marks, and all that are in a group with one of them. @param {import("./scene.js").Scene} scene @param {Iterable<string>} keys */
export function withGroups(scene, keys) {
  const all = new Set(keys);
  const groups = new Set([...all].flatMap((key) => groupOf(/** @type {any} */ (scene.get(key))) || []));
  if (groups.size) for (const shown of scene.marks()) if (groups.has(groupOf(shown))) all.add(keyOf(shown.operation));
  return all;
}

/** Marks, and all that lie in the frames among them. @param {import("./scene.js").Scene} scene @param {Iterable<string>} keys */
export function withContents(scene, keys) {
  const all = new Set(keys);
  for (const key of [...all]) {
    const box = scene.get(key)?.features?.values.frame && scene.boxOf(key);
    if (box) for (const { operation, features } of scene.within(box)) if (!features?.values.locked) all.add(keyOf(operation));
  }
  return all;
}
