// Ties between objects and their pages, and the moves that keep them true.

import { keyOf } from "../core/operations.js";
import { moved } from "../geometry/extents.js";
import { homesOf } from "../geometry/page_contents.js";
import { shiftApart } from "../geometry/page_layout.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/page_order.js").Page} Page */
/** @typedef {import("../geometry/scene.js").Scene} Scene */
/**
 * Where an object's page lay, and how far the object had been moved then. Once the page is gone, the tie `isOrphaned`,
 * and its box is where the page would lie beneath the object. `isReturning`: an unsaved Undo or Redo has brought the object back.
 * @typedef {{pageKey: string, box: Box, dx: number, dy: number, isOrphaned?: boolean, isReturning?: boolean}} Tie
 */
/** `cause`: what has happened to the object's page. @typedef {{shown: Shown, dx: number, dy: number, cause: "moved" | "gone" | "back"}} Move */

/** @param {Page} page */
export const isLockedPage = (page) => Boolean(page.document && page.frame.features?.values.locked);

/** @param {Shown} shown @param {Page} page @returns {Tie} */
export const tieOf = ({ dx, dy }, { key, box }) => ({ pageKey: key, box, dx, dy });

/** A line with two tied ends needs no moving. @param {Shown} shown */
export const followsItsShapes = ({ features }) => Boolean(features?.start && features.end);

/**
 * Brings the ties up to date with the pages.
 * @param {Map<string, Tie>} ties by the key of the object @param {Scene} scene @param {Page[]} pages
 * @returns {Move[]} what the objects must do. An object that has just lost its page is listed even if it can stay.
 */
export function settleTies(ties, scene, pages) {
  const boxes = new Map(pages.map((page) => [page.key, page.box]));
  const displaced = displacedPages(ties, scene, pages);
  /** @type {Move[]} */
  const moves = [];
  for (const [key, tie] of ties) {
    const shown = scene.get(key);
    if (!shown) continue;
    const isOrphaned = !boxes.has(tie.pageKey);
    const apart = displaced.has(tie.pageKey) ? shiftApart(tie.box, pages) : 0;
    const box = boxes.get(tie.pageKey) ?? moved(tie.box, apart, 0);
    const dx = box.x0 - tie.box.x0;
    const dy = box.y0 - tie.box.y0;
    const hasStayed = shown.dx === tie.dx && shown.dy === tie.dy;
    const hasFollowed = shown.dx === tie.dx + dx && shown.dy === tie.dy + dy;
    const hasKeptSize = box.x1 - tie.box.x1 === dx && box.y1 - tie.box.y1 === dy;
    // Somebody has put the object elsewhere on purpose, or has resized the page.
    if (!(hasStayed || hasFollowed) || !hasKeptSize) {
      ties.delete(key);
      continue;
    }
    const shift = hasFollowed ? { dx: 0, dy: 0 } : { dx, dy };
    if (isOrphaned && !tie.isOrphaned) moves.push({ shown, ...shift, cause: "gone" });
    else if (!hasFollowed) moves.push({ shown, ...shift, cause: tie.isOrphaned ? "back" : "moved" });
    ties.set(key, { ...tie, box, dx: tie.dx + dx, dy: tie.dy + dy, isOrphaned });
  }
  return moves;
}

/**
 * The keys of the pages that have just gone, and whose objects would now count as another page's,
 * or were set apart by the person who removed the page.
 * @param {Map<string, Tie>} ties @param {Scene} scene @param {Page[]} pages
 */
function displacedPages(ties, scene, pages) {
  const present = new Set(pages.map((page) => page.key));
  const left = [...ties].filter(([key, tie]) => !tie.isOrphaned && !present.has(tie.pageKey) && scene.get(key));
  if (!left.length || !pages.length) return new Set();
  const homes = homesOf(scene, pages);
  const displaced = left.filter(
    ([key, tie]) => homes.has(key) || scene.get(key)?.dx === tie.dx + shiftApart(tie.box, pages),
  );
  return new Set(displaced.map(([, tie]) => tie.pageKey));
}

/**
 * The ties of everything that lay on a page before that page moved or went.
 * @param {Scene} earlier @param {Page[]} pagesThen @param {(page: Page) => boolean} isConcerned
 */
export function tiesOn(earlier, pagesThen, isConcerned) {
  /** @type {Map<string, Tie>} */
  const ties = new Map();
  const homes = homesOf(earlier, pagesThen);
  for (const shown of earlier.marks()) {
    const key = keyOf(shown.operation);
    const home = homes.get(key)?.page;
    // A frame that somebody has drawn on a page goes with that page, and so do its contents.
    let page = home;
    while (page && !isConcerned(page)) page = page.parent;
    if (page && page.key !== key && page.picture !== shown && !followsItsShapes(shown))
      ties.set(key, tieOf(shown, page));
  }
  return ties;
}
