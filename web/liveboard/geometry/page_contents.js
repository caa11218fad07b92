// Says which page each object belongs to.

import { keyOf } from "../core/operations.js";
import { grown, meets, middleOf, united } from "./boxes.js";
import { areaOf, groupOf, withContents } from "./groups.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./page_order.js").Page} Page */
/** @typedef {{page: Page, isInMargin: boolean}} Home */

/**
 * The page of each object, by the object's key. An object belongs to the smallest frame that holds it, and a frame to itself.
 * The pages of a PDF also have a margin, which is as wide as the page. An object there belongs to the nearest page.
 * Other objects have no page.
 * @param {Scene} scene @param {Page[]} pages all pages, from `pagesOf` @returns {Map<string, Home>}
 */
export function homesOf(scene, pages) {
  /** @type {Map<string, Home>} */
  const homes = new Map();
  for (const page of pages.toSorted((one, other) => areaOf(other.box) - areaOf(one.box))) {
    for (const key of withContents(scene, [page.key])) homes.set(key, { page, isInMargin: false });
  }
  // Where frames overlap, each one still keeps itself and its picture.
  for (const page of pages) {
    homes.set(page.key, { page, isInMargin: false });
    if (page.picture) homes.set(keyOf(page.picture.operation), { page, isInMargin: false });
  }
  const withMargin = pages.filter((page) => page.document);
  if (!withMargin.length) return homes;
  const outside = [...scene.marks()].filter((shown) => !homes.has(keyOf(shown.operation)));
  for (const keys of unitsOf(outside)) {
    const box = /** @type {Box} */ (united(keys.flatMap((key) => scene.boxOf(key) ?? [])));
    const page = nearestPage(box, withMargin);
    if (page) for (const key of keys) homes.set(key, { page, isInMargin: true });
  }
  return homes;
}

/** The keys of each group and of each single mark. @param {Shown[]} marks */
function unitsOf(marks) {
  /** @type {Map<string, string[]>} */
  const units = new Map();
  for (const shown of marks) {
    const key = keyOf(shown.operation);
    const name = groupOf(shown) || key;
    if (!units.has(name)) units.set(name, []);
    units.get(name)?.push(key);
  }
  return units.values();
}

/** The nearest page that has a box on it or in its margin. @param {Box} box @param {Page[]} pages */
export function nearestPage(box, pages) {
  /** @type {Page | undefined} */
  let nearest;
  for (const page of pages) {
    if (!isInMargin(box, page.box)) continue;
    if (!nearest || distanceBetween(box, page.box) < distanceBetween(box, nearest.box)) nearest = page;
  }
  return nearest;
}

/** A background, or a line along several pages, is too large for a margin. @param {Box} box @param {Box} page */
function isInMargin(box, page) {
  const width = page.x1 - page.x0;
  const height = page.y1 - page.y0;
  const isSmall = box.x1 - box.x0 < 3 * width && box.y1 - box.y0 < 2 * height;
  return isSmall && meets(grown(page, width), box);
}

/** From the middle of a box to the nearest point of a page. @param {Box} box @param {Box} page */
export function distanceBetween(box, page) {
  const [x, y] = middleOf(box);
  const across = Math.max(page.x0 - x, 0, x - page.x1);
  const down = Math.max(page.y0 - y, 0, y - page.y1);
  return Math.sqrt(across * across + down * down);
}
