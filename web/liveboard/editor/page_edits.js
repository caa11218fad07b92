// Moves, inserts, deletes and rotates pages. Each edit is one undo step, and passes over the locks of a PDF's pages.

import { withSettings } from "../client/settings.js";
import { COORDINATE_MAX, keyOf, partsOf } from "../core/operations.js";
import { middleOf } from "../geometry/boxes.js";
import { withGroups } from "../geometry/groups.js";
import { CLAIM, claimantOf } from "../geometry/page_claims.js";
import { homesOf } from "../geometry/page_contents.js";
import { planGrowth, planInsertion, planSwap, shiftOf, siblingsOf } from "../geometry/page_layout.js";
import { BLANK_PAGE, overlap, pagesOf, withParents } from "../geometry/page_order.js";
import { areInLine, DOWN } from "../geometry/reading_order.js";
import { draftOf } from "./editor_state.js";
import { QUARTER_TURN, rotating } from "./transforms.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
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
  doPageEdit(editor, placing(editor, layout, plan));
  const now = pagesOf(layout.scene).find((each) => each.key === key);
  editor.say(`Page ${page.number} is now page ${now?.number}.${wordsOnStrays(editor, layout)}`);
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
  const [made = ""] = doPageEdit(editor, [...withSettings([frame], board.replica), ...placing(editor, layout, plan)]);
  editor.say(`Inserted a blank page after page ${before.number}.${wordsOnStrays(editor, layout)}`);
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
  /** @type {Body[]} */
  const erasing = partsOf(targets).map((part) => ({ kind: "erase", targets: part }));
  doPageEdit(editor, [...editor.stage.bindings.released(gone, layout.scene), ...erasing]);
  const count = gone.size - (page.picture ? 2 : 1);
  const along = count ? ` with ${count} ${count === 1 ? "object" : "objects"}` : "";
  editor.say(`Deleted page ${page.number}${along}. Undo brings it back.`);
}

/**
 * Rotates a page with its contents by 90°. It stays in its row and its column, and the pages that it would cover move on.
 * @param {EditorState} editor @param {string} key of its frame
 */
export function rotatePage(editor, key) {
  const layout = layoutOf(editor);
  const page = pageIn(layout, key);
  const old = page.box;
  const width = old.x1 - old.x0;
  const height = old.y1 - old.y0;
  const boxAt = (/** @type {number} */ y0) => ({ x0: old.x0, y0, x1: old.x0 + height, y1: y0 + width });
  const inLine = boxAt(old.y0 + Math.round(alignmentOf(page, layout.pages) * (height - width)));
  // Only later pages make room, so the page must not grow into the row above.
  const isInTheWay = (/** @type {Page} */ other) => other.box.y1 <= old.y0 && overlap(inLine, other.box);
  page.box = siblingsOf(layout.pages, page).some(isInTheWay) ? boxAt(old.y0) : inLine;
  const drop = page.box.y0 - old.y0;
  const plan = planGrowth(layout, page, old);
  if (!isOnBoard(plan)) return editor.say(NO_ROOM);
  const belongings = [...layout.homes].filter(([, home]) => withParents(home.page).includes(page));
  const contents = editor.marksOf(belongings.flatMap(([each, home]) => (home.isInMargin ? [] : each)));
  const margin = editor.marksOf(belongings.flatMap(([each, home]) => (home.isInMargin ? each : [])));
  /** About this point, a quarter turn takes the old box to the new one. @type {import("../geometry/boxes.js").Point} */
  const pivot = [old.x0 + (height - drop) / 2, old.y0 + (height + drop) / 2];
  const turning = rotating(editor, contents, pivot, QUARTER_TURN);
  const beside = editor.placing(marginMoves(editor, margin, old, page.box));
  doPageEdit(editor, [...placing(editor, layout, plan), ...turning, ...beside]);
  if (plan.size) editor.say("The following pages have moved on to make room.");
}

/** Where a frame is level with its row: 0 at the top, 0.5 in the middle, 1 at the bottom. @param {Page} page @param {Page[]} pages */
function alignmentOf(page, pages) {
  const row = siblingsOf(pages, page).filter((other) => other !== page && areInLine(page.box, other.box, DOWN));
  if (page.document || !row.length) return 0;
  const levelOf = (/** @type {Box} */ { y0, y1 }, /** @type {number} */ share) => y0 + share * (y1 - y0);
  const missOf = (/** @type {number} */ share) =>
    Math.min(...row.map((other) => Math.abs(levelOf(other.box, share) - levelOf(page.box, share))));
  return [0, 0.5, 1].reduce((best, share) => (missOf(share) < missOf(best) ? share : best));
}

/** Keeps the objects in a margin beside a page that changes its size. @param {EditorState} editor @param {import("../core/types.d.ts").Shown[]} margin @param {Box} old @param {Box} box */
function marginMoves({ stage }, margin, old, box) {
  const moves = margin.map((shown) => {
    const [x, y] = middleOf(/** @type {Box} */ (stage.around(withGroups(stage.scene, [keyOf(shown.operation)]))));
    const share = Math.min(Math.max((y - old.y0) / (old.y1 - old.y0), 0), 1);
    return { shown, dx: x > old.x1 ? box.x1 - old.x1 : 0, dy: Math.round(share * (box.y1 - old.y1)) };
  });
  return moves.filter(({ dx, dy }) => dx || dy);
}

/** Undo and Redo of such a step take along what is on its pages by then. @param {EditorState} editor @param {Body[]} bodies */
function doPageEdit({ board }, bodies) {
  const keys = board.doAll(bodies);
  const step = board.undoHistory.nextUndo;
  if (step) step.isPageEdit = true;
  return keys;
}

/** What lay far above or below its page is at the height of another page once that comes next to it. @param {EditorState} editor @param {Layout} before */
function wordsOnStrays(editor, before) {
  const { homes } = layoutOf(editor);
  const pagesNow = [...before.homes].flatMap(([key, { page }]) => {
    const now = homes.get(key)?.page;
    return now && now.key !== page.key ? now.number : [];
  });
  if (!pagesNow.length) return "";
  const numbers = new Intl.ListFormat("en-GB").format(new Set(pagesNow.map(String)));
  return ` Some objects from above or below a page now belong to page ${numbers} (${pagesNow.length}).`;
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
    return shift && shown ? [{ shown, page: home.page, ...shift }] : [];
  });
  return [...editor.placing(moves), ...claiming(editor, moves)];
}

/**
 * Somebody else may move another page to the same place at once. The claims then tell the two pages' objects apart.
 * @param {EditorState} editor @param {{shown: import("../core/types.d.ts").Shown, page: Page}[]} moves @returns {Body[]}
 */
function claiming(editor, moves) {
  /** @type {Map<Page, string[]>} */
  const claimed = new Map();
  for (const { shown, page } of moves) {
    if (!claimed.has(page)) claimed.set(page, []);
    // The claim on the frame says when the page has arrived.
    if (shown === page.frame || claimantOf(shown) !== page.key) claimed.get(page)?.push(keyOf(shown.operation));
  }
  return [...claimed].flatMap(([page, keys]) => {
    const value = JSON.stringify({ page: page.key });
    return partsOf(editor.idsOf(keys)).map((targets) => ({ kind: "attach", targets, key: CLAIM, value }));
  });
}

/** A blank page looks like the frame before it, and is locked among the pages of a PDF. @param {Box} box @param {Page} before @returns {import("../core/types.d.ts").Mark} */
function blankFrame(box, before) {
  const { color, size, opacity, features } = before.frame;
  const { letters, dash } = features?.values ?? {};
  const look = { ...(letters && { letters }), ...(dash && { dash }) };
  const set = { frame: 1, words: BLANK_PAGE, ...look, ...(before.document && { locked: 1 }) };
  return { kind: "shape", form: "rectangle", color, size, opacity, fill: 0, ...box, set };
}

/** The blank page as it will show, still on top of the page before it. @param {Page} before @returns {Page} */
function draftPage(before) {
  const { set = {}, ...body } = blankFrame(before.box, before);
  const features = { by: {}, values: set, words: BLANK_PAGE, points: null, start: null, end: null, said: [] };
  const frame = { ...draftOf(body), features };
  return { ...before, key: keyOf(frame.operation), frame, picture: undefined };
}
