// Finds the page that an object lay on when it was at its present place before. Undo and Redo bring objects back to
// such a place, and their page may have moved since.

import { compare, keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { homesOf, pageAt } from "./page_contents.js";
import { pagesOf } from "./page_order.js";
import { Scene } from "./scene.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./page_order.js").Page} Page */

/** Equal for two looks of a mark that lie at the same place. @param {Shown} shown */
export function placeOf({ dx, dy, features }) {
  return JSON.stringify([dx, dy, features?.by.box, features?.by.points, features?.values.turn ?? 0]);
}

/**
 * Replays the board, and notes each object's page just before the object was first deleted or moved away from its present place.
 * Later stays do not count, because a Restore shows deleted objects for an instant, wherever their pages are by then.
 * @param {Operation[]} operations of the whole board @param {Shown[]} objects as they are now
 * @param {import("./text_layout.js").Measure} measure
 * @returns {Map<string, Page>} by the object's key: its page as that was then. An object that had no page is missing.
 */
export function formerPagesOf(operations, objects, measure) {
  /** @type {Map<string, Page>} */
  const found = new Map();
  /** The place of each object whose page is not found yet. */
  const sought = new Map(objects.map((shown) => [keyOf(shown.operation), placeOf(shown)]));
  /** For the objects that lie at that place: the pages as they were when the object came there. @type {Map<string, Page[]>} */
  const stays = new Map();
  const picture = new Picture();
  const scene = new Scene(measure);
  /** @type {Page[] | null} */
  let pages = null;
  /** @param {string} key */
  const isAtItsPlace = (key) => {
    const shown = picture.get(key);
    return shown !== undefined && placeOf(shown) === sought.get(key);
  };
  for (const operation of concerning(operations, new Set(sought.keys()))) {
    const changed = [...picture.add(operation)];
    const leaving = changed.filter((key) => stays.has(key) && !isAtItsPlace(key));
    const homes = leaving.length ? homesOf(scene, pagesOf(scene)) : null;
    for (const key of leaving) {
      const home = homes?.get(key)?.page;
      const isPage = home?.key === key || home?.picture === scene.get(key);
      const moved = picture.get(key);
      const followed = !isPage && moved && pageThatLeft(moved, scene, stays.get(key) ?? []);
      const page = followed || home;
      stays.delete(key);
      if (!page) continue;
      found.set(key, page);
      sought.delete(key);
    }
    if (!sought.size) break;
    for (const key of changed) {
      if (isPartOfPage(scene.get(key)) || isPartOfPage(picture.get(key))) pages = null;
      scene.put(key, picture.get(key));
    }
    for (const key of changed.filter((each) => !stays.has(each) && isAtItsPlace(each))) {
      pages ??= pagesOf(scene);
      stays.set(key, pages);
    }
  }
  return found;
}

/** @param {Shown | undefined} shown */
const isPartOfPage = (shown) => shown?.features?.values.frame || shown?.operation.kind === "image";

/**
 * The page that an object came to, if the object now moves in order to follow that page, or because that page is gone.
 * The page that lies beneath the object for the moment is then not its own.
 * @param {Shown} moved the object after its move @param {Scene} scene before that move @param {Page[]} pagesThen
 */
function pageThatLeft(moved, scene, pagesThen) {
  const key = keyOf(moved.operation);
  const page = pageAt(/** @type {import("./boxes.js").Box} */ (scene.boxOf(key)), pagesThen);
  const frame = page && scene.get(page.key);
  if (!page || !frame) return page;
  const before = /** @type {Shown} */ (scene.get(key));
  const dx = frame.dx - page.frame.dx;
  const dy = frame.dy - page.frame.dy;
  return (dx || dy) && moved.dx === before.dx + dx && moved.dy === before.dy + dy ? page : undefined;
}

/** The operations on some objects, on frames and on the pictures of pages, in the board's order. @param {Operation[]} operations @param {Set<string>} objects keys */
function concerning(operations, objects) {
  const keys = new Set(objects);
  for (const operation of operations) {
    if (operation.kind === "image") keys.add(keyOf(operation));
    if (operation.kind !== "arrange" || !operation.frame) continue;
    for (const target of operation.targets) keys.add(keyOf(target));
  }
  const needed = operations.filter((operation) => {
    if ("targets" in operation) return operation.targets.some((target) => keys.has(keyOf(target)));
    return operation.kind === "visibility" || operation.kind === "clear" || keys.has(keyOf(operation));
  });
  return needed.sort(compare);
}
