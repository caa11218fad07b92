// Puts what an Undo or Redo has brought back on the page that it lay on, wherever that page is now.

import { keyOf } from "../core/operations.js";
import { middleOf } from "../geometry/boxes.js";
import { formerPagesOf, placeOf } from "../geometry/former_pages.js";
import { withParents } from "../geometry/page_order.js";
import { followsItsShapes } from "./page_ties.js";
import { despiteFreeze, mayChangeMark, operationsOf } from "./reviving.js";
import { rotating } from "./transforms.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/page_order.js").Page} Page */
/** @typedef {import("./editor_state.js").EditorState} EditorState */

/** The marks that are new in a scene, or at another place. @param {Shown[]} before @param {import("../geometry/scene.js").Scene} scene */
export function displacedSince(before, scene) {
  const earlier = new Map(before.map((shown) => [keyOf(shown.operation), shown]));
  return [...scene.marks()].filter((shown) => {
    const old = earlier.get(keyOf(shown.operation));
    return old !== shown && (!old || placeOf(old) !== placeOf(shown));
  });
}

/**
 * Moves and rotates objects as far as their pages have moved and rotated without them. This is no undo step.
 * @param {EditorState} editor @param {Shown[]} returned all that one Undo or Redo has brought back or moved
 * @param {Page[]} pages of today
 * @returns {Map<string, Page>} by the object's key: its page of today, or as it was if the page is gone
 */
export function returnToPages(editor, returned, pages) {
  const { board, stage } = editor;
  /** @type {Map<string, Page>} */
  const homes = new Map();
  const objects = returned.filter((shown) => !followsItsShapes(shown) && mayChangeMark(board, shown.operation));
  if (!objects.length || !pages.length) return homes;
  const returnedKeys = new Set(returned.map(({ operation }) => keyOf(operation)));
  const today = new Map(pages.map((page) => [page.key, page]));
  /** The keys of the objects, by their page as it was. @type {Map<Page, string[]>} */
  const keysByPage = new Map();
  for (const [key, home] of formerPagesOf(operationsOf(board), objects, stage.measure)) {
    // Where the same step has placed a page too, that step knows where the page's objects belong.
    const page = withParents(home).find((each) => !returnedKeys.has(each.key));
    if (!page) continue;
    homes.set(key, today.get(page.key) ?? page);
    if (!keysByPage.get(page)?.push(key)) keysByPage.set(page, [key]);
  }
  for (const [then, keys] of keysByPage) {
    const now = today.get(then.key);
    if (now) despiteFreeze(board, () => follow(editor, keys, then, now));
  }
  return homes;
}

/** @param {EditorState} editor @param {string[]} keys @param {Page} then @param {Page} now */
function follow(editor, keys, then, now) {
  const dx = now.frame.dx - then.frame.dx;
  const dy = now.frame.dy - then.frame.dy;
  if (dx || dy) editor.board.adjust(editor.placing(editor.marksOf(keys).map((shown) => ({ shown, dx, dy }))));
  const turn = (now.frame.features?.values.turn ?? 0) - (then.frame.features?.values.turn ?? 0);
  if (turn) editor.board.adjust(rotating(editor, editor.marksOf(keys), middleOf(now.box), turn));
}
