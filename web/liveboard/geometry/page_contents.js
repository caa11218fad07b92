// Says which page each object belongs to.

import { keyOf } from "../core/operations.js";
import { grown, holds, meets, middleOf, united } from "./boxes.js";
import { areaOf, groupOf, withContents } from "./groups.js";
import { ownerAmong } from "./page_claims.js";
import { pagesOf, withParents } from "./page_order.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./scene.js").Scene} Scene */
/** @typedef {import("./page_order.js").Page} Page */
/** @typedef {{page: Page, isInMargin: boolean}} Home */

/**
 * The page of each object, by the object's key. An object belongs to the smallest frame that holds it, and a frame to itself.
 * The pages of a PDF also have a margin, which is as wide as the page. An object there belongs to the page that it lies beside.
 * A line that leaves its frame belongs to the page of its shapes. Other objects have no page.
 * @param {Scene} scene @param {Page[]} pages all pages, from `pagesOf` @returns {Map<string, Home>}
 */
export function homesOf(scene, pages) {
  /** @type {Map<string, Home>} */
  const homes = new Map();
  for (const [key, holders] of holdersOf(scene, pages)) {
    const page = innermost(/** @type {Shown} */ (scene.get(key)), holders);
    homes.set(key, { page, isInMargin: false });
  }
  // Where frames overlap, each one still keeps itself and its picture.
  for (const page of pages) {
    homes.set(page.key, { page, isInMargin: false });
    if (page.picture) homes.set(keyOf(page.picture.operation), { page, isInMargin: false });
  }
  const documents = documentsOf(pages);
  if (!documents.length) return homes;
  const outside = [...scene.marks()].filter((shown) => !homes.has(keyOf(shown.operation)));
  const isTied = (/** @type {Shown} */ shown) => !groupOf(shown) && shapesOf(shown, scene).length > 0;
  for (const keys of unitsOf(outside.filter((shown) => !isTied(shown)))) {
    const box = /** @type {Box} */ (united(keys.flatMap((key) => scene.boxOf(key) ?? [])));
    const rivals = pagesBeside(box, documents);
    if (!rivals.length) continue;
    const page = ownerAmong(/** @type {Shown} */ (scene.get(keys[0] ?? "")), rivals);
    for (const key of keys) homes.set(key, { page, isInMargin: true });
  }
  for (const line of outside.filter(isTied)) {
    const ends = shapesOf(line, scene).map((key) => withParents(homes.get(key)?.page).find((page) => page.document));
    const [page] = ends;
    if (page && ends.every((end) => end === page)) homes.set(keyOf(line.operation), { page, isInMargin: true });
  }
  return homes;
}

/** The keys of the objects that a line is tied to. @param {Shown} shown @param {Scene} scene */
export function shapesOf({ features }, scene) {
  const keys = [features?.start, features?.end].flatMap((anchor) => (anchor ? keyOf(anchor) : []));
  return keys.filter((key) => scene.get(key));
}

/**
 * Marks, with the contents of the frames among them. The page of a PDF brings its margin, and nothing of a page beneath it.
 * @param {Scene} scene @param {Iterable<string>} keys
 */
export function withBelongings(scene, keys) {
  const chosen = new Set(keys);
  if (![...chosen].some((key) => scene.get(key)?.features?.values.frame)) return chosen;
  const pages = pagesOf(scene);
  const sheets = new Set(pages.filter((page) => page.document && chosen.has(page.key)));
  const sheetKeys = new Set([...sheets].map((page) => page.key));
  const others = [...chosen].filter((key) => !sheetKeys.has(key));
  const all = withContents(scene, others);
  for (const [key, home] of sheets.size ? homesOf(scene, pages) : []) {
    if (withParents(home.page).some((page) => sheets.has(page))) all.add(key);
  }
  return all;
}

/** The pages whose frames hold each object, the smallest first. @param {Scene} scene @param {Page[]} pages */
function holdersOf(scene, pages) {
  /** @type {Map<string, Page[]>} */
  const holders = new Map();
  for (const page of pages.toSorted((one, other) => areaOf(one.box) - areaOf(other.box))) {
    for (const key of withContents(scene, [page.key])) {
      if (!holders.has(key)) holders.set(key, []);
      holders.get(key)?.push(page);
    }
  }
  return holders;
}

/** Pages of PDFs, and frames of one size, can lie on each other by accident. @param {Shown} shown @param {Page[]} holders the smallest first */
function innermost(shown, holders) {
  const smallest = /** @type {Page} */ (holders[0]);
  if (holders.length === 1) return smallest;
  const rivals = holders.filter((page) => {
    const areSheets = page.document && smallest.document && page.parent === smallest.parent;
    return areSheets || areaOf(page.box) === areaOf(smallest.box);
  });
  return ownerAmong(shown, rivals);
}

/** @param {Page[]} pages */
const documentsOf = (pages) => [...new Set(pages.flatMap((page) => (page.document ? [page.document] : [])))];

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

/** The page that has a box on it or in its margin, and else the smallest frame around its middle. @param {Box} box @param {Page[]} pages @returns {Page | undefined} */
export function pageAt(box, pages) {
  const [x, y] = middleOf(box);
  const around = pages.filter((page) => holds(page.box, { x0: x, y0: y, x1: x, y1: y }));
  const [smallest] = around.sort((one, other) => areaOf(one.box) - areaOf(other.box));
  const isOnPlainFrame = smallest && !withParents(smallest).some((page) => page.document);
  return isOnPlainFrame ? smallest : pagesBeside(box, documentsOf(pages))[0];
}

/**
 * In each PDF, only the page at the height of a box counts, however wide its neighbours are. The nearest of those
 * wins. There are several where pages lie on each other.
 * @param {Box} box @param {Page[][]} documents
 */
function pagesBeside(box, documents) {
  const [, y] = middleOf(box);
  const level = documents.flatMap((pages) => leastBy(pages, (page) => Math.max(page.box.y0 - y, 0, y - page.box.y1)));
  const near = level.filter((page) => isInMargin(box, page.box));
  return leastBy(near, (page) => distanceBetween(box, page.box));
}

/** @param {Page[]} pages @param {(page: Page) => number} measure */
function leastBy(pages, measure) {
  const least = Math.min(...pages.map(measure));
  return pages.filter((page) => measure(page) === least);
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
