// Groups: marks that are selected together. A group has the name of the operation that made it. And frames, which take along
// what lies in them.

import { keyOf } from "../core/operations.js";
import { boxAround, cornersOf, grown, headOf, holds, middleOf, rotationOf, turned, united, upright } from "./boxes.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./scene.js").Scene} Scene */

/** @param {import("../core/types.d.ts").Shown} shown */
export const groupOf = ({ features }) => (features?.values.group && features.by.group ? keyOf(features.by.group) : "");

/** Marks, and all that are in a group with one of them. @param {import("./scene.js").Scene} scene @param {Iterable<string>} keys */
export function withGroups(scene, keys) {
  const all = new Set(keys);
  const groups = new Set([...all].flatMap((key) => groupOf(/** @type {any} */ (scene.get(key))) || []));
  if (groups.size) for (const shown of scene.marks()) if (groups.has(groupOf(shown))) all.add(keyOf(shown.operation));
  return all;
}

/** Marks, and all that lie in the frames among them, locked or not. @param {import("./scene.js").Scene} scene @param {Iterable<string>} keys */
export function withContents(scene, keys) {
  const all = new Set(keys);
  // The loop also reaches the frames that it adds.
  for (const key of all) {
    const frame = scene.get(key);
    if (frame?.features?.values.frame) for (const inner of contentsOf(frame, scene)) all.add(inner);
  }
  return all;
}

/** A locked image, such as a page of a PDF, is paper to work on. @param {Shown} shown */
export const isPage = ({ operation, features }) => operation.kind === "image" && Boolean(features?.values.locked);

/** @param {Box} box */
export const areaOf = ({ x0, y0, x1, y1 }) => (x1 - x0) * (y1 - y0);

/** The keys of the marks and groups whose middle is in a frame. A background, or a long line across it, is not in it. @param {Shown} frame @param {Scene} scene */
function contentsOf(frame, scene) {
  const [outer, sides] = [outerOf(frame, scene), upright(frame, scene.measure)];
  const isIn = (/** @type {Box} */ box) => {
    const [x, y] = turned(middleOf(box), middleOf(sides), -rotationOf(frame));
    const isSmall = areaOf(box) <= areaOf(outer) && box.x1 - box.x0 < 2 * (outer.x1 - outer.x0) && box.y1 - box.y0 < 2 * (outer.y1 - outer.y0);
    return isSmall && holds(grown(sides, holds(outer, box) ? 0 : -frame.size), { x0: x, y0: y, x1: x, y1: y });
  };
  const [near, found] = [scene.in(outer), /** @type {Set<string>} */ (new Set())];
  /** @type {Set<string>} */
  const groups = new Set();
  for (const shown of near) {
    const box = outerOf(shown, scene);
    const { start, end, values } = shown.features ?? {};
    const sticksOut = !holds(outer, box);
    const isNeighbour = values?.frame && 2 * areaOf(box) > areaOf(outer);
    // A line that leads out of the frame stays connected to its shapes.
    const leadsOut = [start, end].some((anchor) => anchor && !isIn(scene.boxOf(keyOf(anchor)) ?? box));
    if (!isIn(box) || (sticksOut && (isNeighbour || leadsOut))) continue;
    found.add(keyOf(shown.operation));
    if (groupOf(shown)) groups.add(groupOf(shown));
    // A note or a picture takes along what is drawn on it.
    if (sticksOut && (shown.fill || shown.operation.kind === "image")) for (const { operation } of scene.within(box)) found.add(keyOf(operation));
  }
  for (const group of groups) {
    const members = groupsIn(scene).get(group) ?? [];
    if (isIn(/** @type {Box} */ (united(members.map((shown) => outerOf(shown, scene)))))) for (const { operation } of members) found.add(keyOf(operation));
  }
  return found;
}

/** @type {WeakMap<Scene, {version: number, groups: Map<string, Shown[]>}>} */
const knownGroups = new WeakMap();

/** The members of each group. Every page of a PDF is a group, so one pass serves all pages. @param {Scene} scene */
function groupsIn(scene) {
  const known = knownGroups.get(scene);
  if (known?.version === scene.version) return known.groups;
  /** @type {Map<string, Shown[]>} */
  const groups = new Map();
  for (const shown of scene.marks()) {
    const group = groupOf(shown);
    if (!groups.has(group)) groups.set(group, []);
    groups.get(group)?.push(shown);
  }
  knownGroups.set(scene, { version: scene.version, groups });
  return groups;
}

/** A mark's box without its label, and without the room for arrowheads. @param {import("../core/types.d.ts").Shown} shown @param {import("./scene.js").Scene} scene */
function outerOf(shown, { measure }) {
  const box = upright(shown, measure);
  const { operation, features, size } = shown;
  const hasHeads = operation.kind === "shape" && (operation.form === "arrow" || features?.values.heads);
  return boxAround(cornersOf(hasHeads ? grown(box, -headOf(size)) : box, rotationOf(shown)));
}
