// Moves, inserts and deletes pages. Each edit is one undo step, and passes over the locks of a PDF's pages.

import { withSettings } from "../client/settings.js";
import { COORDINATE_MAX, keyOf, partsOf } from "../core/operations.js";
import { homesOf } from "../geometry/page_contents.js";
import { planInsertion, planSwap, shiftOf, siblingsOf, withParents } from "../geometry/page_layout.js";
import { BLANK_PAGE, pagesOf } from "../geometry/page_order.js";
import { draftOf } from "./editor_state.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/page_layout.js").Layout} Layout */
/** @typedef {import("../geometry/page_layout.js").Plan} Plan */
/** @typedef {import("../geometry/page_order.js").Page} Page */

export const PAGE_OUTLINE = { color: 0x7a756b, size: 8, opacity: 100, fill: 0 };
const NO_ROOM = "The frames around this page leave no room for that. Drag them apart first.";

/** Moves a page one place, with what is written on it and beside it. @param {EditorState} editor @param {string} key of its frame @param {1 | -1} step */
export function movePage(editor, key, step) {
  const layout = layoutOf(editor);
  const page = pageIn(layout, key);
  const siblings = siblingsOf(layout.pages, page);
  const other = siblings[siblings.indexOf(page) + step];
  if (!other) {
    const within = page.parent ? ` within page ${page.parent.number}` : "";
    return editor.say(`This is already the ${step > 0 ? "last" : "first"} page${within}.`);
  }
  const plan = step > 0 ? planSwap(layout, page, other) : planSwap(layout, other, page);
  if (!isOnBoard(plan)) return editor.say(NO_ROOM);
  editor.board.doAll(placing(editor, layout, plan));
  const now = pagesOf(layout.scene).find((each) => each.key === key);
  editor.say(`Page ${page.number} is now page ${now?.number}.`);
}

/**
 * Inserts a blank page of the same size behind a page.
 * @param {EditorState} editor @param {string} key of that page's frame @returns {string | null} the key of the new frame
 */
export function insertPage(editor, key) {
  const layout = layoutOf(editor);
  const before = pageIn(layout, key);
  const fresh = draftPage(before);
  const plan = planInsertion(layout, fresh, before);
  if (!isOnBoard(plan)) {
    editor.say(NO_ROOM);
    return null;
  }
  const frame = blankFrame(/** @type {Box} */ (plan.get(fresh)), before);
  const { board } = editor;
  const [made = ""] = board.doAll([...withSettings([frame], board.replica), ...placing(editor, layout, plan)]);
  editor.say(`Inserted a blank page after page ${before.number}.`);
  return made;
}

/** Deletes a page with what is on it and beside it. No other page moves, so its place stays free. @param {EditorState} editor @param {string} key of its frame */
export function deletePage(editor, key) {
  const layout = layoutOf(editor);
  const page = pageIn(layout, key);
  /** @type {Set<string>} */
  const gone = new Set();
  for (const [each, home] of layout.homes) {
    if (withParents(home.page).includes(page)) gone.add(each);
  }
  const targets = editor.idsOf(gone).map((id) => ({ ...id, ranges: [] }));
  /** @type {import("../core/types.d.ts").Body[]} */
  const erasing = partsOf(targets).map((part) => ({ kind: "erase", targets: part }));
  editor.board.doAll([...editor.stage.bindings.released(gone, layout.scene), ...erasing]);
  const count = gone.size - (page.picture ? 2 : 1);
  const along = count ? ` with ${count} ${count === 1 ? "object" : "objects"}` : "";
  editor.say(`Deleted page ${page.number}${along}. Undo brings it back.`);
}

/** @param {EditorState} editor @returns {Layout} */
function layoutOf({ stage: { scene } }) {
  const pages = pagesOf(scene);
  return { scene, pages, homes: homesOf(scene, pages) };
}

/** @param {Layout} layout @param {string} key */
function pageIn({ pages }, key) {
  const page = pages.find((each) => each.key === key);
  if (!page) throw new Error(`${key} is not a page`);
  return page;
}

/** @param {Plan | null} plan @returns {plan is Plan} */
function isOnBoard(plan) {
  if (!plan) return false;
  const edges = [...plan.values()].flatMap((box) => Object.values(box));
  return edges.every((edge) => Math.abs(edge) <= COORDINATE_MAX);
}

/** The operations of a plan. Arrows stay connected. @param {EditorState} editor @param {Layout} layout @param {Plan} plan */
function placing(editor, { scene, homes }, plan) {
  const moves = [...homes].flatMap(([key, home]) => {
    const shift = shiftOf(plan, home.page);
    const shown = scene.get(key);
    return shift && shown ? [{ shown, ...shift }] : [];
  });
  return editor.placing(moves);
}

/** A blank page is locked among the pages of a PDF. @param {Box} box @param {Page} before @returns {import("../core/types.d.ts").Mark} */
function blankFrame(box, before) {
  const set = { frame: 1, words: BLANK_PAGE, ...(before.document && { locked: 1 }) };
  return { kind: "shape", form: "rectangle", ...PAGE_OUTLINE, ...box, set };
}

/** The blank page as it will show, still on top of the page before it. @param {Page} before @returns {Page} */
function draftPage(before) {
  const { set = {}, ...body } = blankFrame(before.box, before);
  const features = { by: {}, values: set, words: BLANK_PAGE, points: null, start: null, end: null, said: [] };
  const frame = { ...draftOf(body), features };
  return { ...before, key: keyOf(frame.operation), frame, picture: undefined };
}
