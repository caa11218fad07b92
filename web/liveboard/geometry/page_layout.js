// Finds the places for a new page and for two pages that change places. Each plan is tried on a copy of the frames,
// so a plan that is returned gives exactly the wanted order.

import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { holds, middleOf, united } from "./boxes.js";
import { moved } from "./extents.js";
import { overlap, pagesOf, withParents } from "./page_order.js";
import { ACROSS, areInLine, DOWN } from "./reading_order.js";
import { Scene } from "./scene.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./page_order.js").Page} Page */
/** @typedef {import("./reading_order.js").Axis} Axis */
/** @typedef {{scene: Scene, pages: Page[], homes: Map<string, import("./page_contents.js").Home>}} Layout */
/** The new box of each page that moves. The pages within it go along. @typedef {Map<Page, Box>} Plan */

export const PAGE_GAP_UNITS = 64 * UNITS_PER_PIXEL;

/** The pages with the same parent, in their order. @param {Page[]} pages @param {Page} page */
export const siblingsOf = (pages, page) => pages.filter((other) => other.parent === page.parent);

/** How far a plan moves a page; null if the page stays. @param {Plan} plan @param {Page | undefined} page */
export function shiftOf(plan, page) {
  for (const each of withParents(page)) {
    const box = plan.get(each);
    if (box) return { dx: box.x0 - each.box.x0, dy: box.y0 - each.box.y0 };
  }
  return null;
}

/**
 * Lets a page and its next sibling change places. Where their sizes allow it, no other page moves.
 * @param {Layout} layout @param {Page} earlier @param {Page} later @returns {Plan | null} null: there is no room
 */
export function planSwap(layout, earlier, later) {
  const wanted = siblingsOf(layout.pages, earlier);
  wanted.splice(wanted.indexOf(earlier), 2, later, earlier);
  const axes = axesAt(layout.pages, earlier);
  for (const axis of axes) {
    const plan = exchanged(earlier, later, axis);
    if (isFree(layout, plan) && givesOrder(layout, plan, wanted)) return plan;
  }
  for (const axis of axesAt(layout.pages, later)) {
    const plan = placedAfter(layout, earlier, later, axis);
    if (givesOrder(layout, plan, wanted)) return plan;
  }
  return null;
}

/**
 * Finds room for a new page behind another one.
 * @param {Layout} layout @param {Page} fresh is not on the board yet @param {Page} before @returns {Plan | null} null: there is no room
 */
export function planInsertion(layout, fresh, before) {
  const wanted = siblingsOf(layout.pages, before);
  wanted.splice(wanted.indexOf(before) + 1, 0, fresh);
  const withFresh = { ...layout, pages: [...layout.pages, fresh] };
  for (const axis of axesAt(layout.pages, before)) {
    const plan = placedAfter(layout, fresh, before, axis);
    if (givesOrder(withFresh, plan, wanted)) return plan;
  }
  return null;
}

/**
 * Makes room for a page that grows to the right or downwards, as a rotated page does.
 * @param {Layout} layout in which the page has its new box already @param {Page} page @param {Box} old its box before
 * @returns {Plan} for the pages that must move on
 */
export function planGrowth(layout, page, old) {
  const axis = lengthOf(page.box, DOWN) > lengthOf(old, DOWN) ? DOWN : ACROSS;
  const others = siblingsOf(layout.pages, page).filter((other) => other !== page);
  // A frame that reached down beside the next row would join that row.
  const row = axis === DOWN && !page.document ? others.filter((other) => areInLine(old, other.box, DOWN)) : [];
  const { x0, x1 } = /** @type {Box} */ (united([page.box, ...row.map((other) => other.box)]));
  const isReached = (/** @type {Box} */ box) => overlap(box.y0 >= old.y1 ? { ...page.box, x0, x1 } : page.box, box);
  const covered = others.filter((other) => isReached(other.box) && !overlap(old, other.box));
  const [next] = covered.toSorted((one, other) => one.box[axis.start] - other.box[axis.start]);
  if (!next) return new Map();
  if (axis === DOWN && page.document?.includes(next)) return placedAfter(layout, next, page, axis);
  // Whole rows and columns move together, so that their pages stay in line and in order.
  const isBeyond = (/** @type {Page} */ other) => middleOf(other.box)[axis === DOWN ? 1 : 0] > old[axis.end];
  const moving = new Set([...covered, ...others.filter(isBeyond)]);
  const gap = Math.min(Math.max(next.box[axis.start] - old[axis.end], 0), PAGE_GAP_UNITS);
  let by = page.box[axis.end] + gap - next.box[axis.start];
  for (;;) {
    /** @type {Plan} */
    const plan = new Map([...moving].map((each) => [each, startingAt(each.box, axis, each.box[axis.start] + by)]));
    const depths = [...plan.values()].flatMap((box) =>
      obstaclesIn(layout, box, moving).map((obstacle) => obstacle[axis.end] - box[axis.start]),
    );
    if (!depths.length) return plan;
    by += Math.ceil(Math.max(...depths)) + PAGE_GAP_UNITS;
  }
}

/**
 * Where a further PDF starts: to the right of everything, with room for the margins of both. It then follows the PDFs that are there.
 * @param {Scene} scene @param {Page[]} pages @param {number} width of the new PDF's widest page
 * @returns {import("./boxes.js").Point | null} null: the board has no PDF
 */
export function placeForDocument(scene, pages, width) {
  const top = pages.findLast((page) => page.document)?.document?.[0];
  const { bounds } = scene;
  if (!top || !bounds) return null;
  const margins = pages.filter((page) => page.document).map(({ box }) => box.x1 + lengthOf(box, ACROSS));
  return [Math.max(bounds.x1, ...margins) + PAGE_GAP_UNITS + width, top.box.y0];
}

/**
 * How far the objects of a page that is gone move across, to lie left of all pages and their margins.
 * Every screen finds the same place.
 * @param {Box} box of that page @param {Page[]} pages at least one
 */
export function shiftApart(box, pages) {
  const left = Math.min(...pages.map((page) => page.box.x0 - lengthOf(page.box, ACROSS)));
  return left - PAGE_GAP_UNITS - lengthOf(box, ACROSS) - box.x1;
}

/** Both axes, and first the one along which the order runs at a page. @param {Page[]} pages @param {Page} page */
function axesAt(pages, page) {
  const others = siblingsOf(pages, page).filter((other) => other !== page);
  const isInRow = !others.length || others.some((other) => areInLine(page.box, other.box, DOWN));
  return isInRow && !page.document ? [ACROSS, DOWN] : [DOWN, ACROSS];
}

/** @param {Axis} axis */
const crossOf = (axis) => (axis === DOWN ? ACROSS : DOWN);

/** @param {Box} box @param {Axis} axis */
const lengthOf = (box, { start, end }) => box[end] - box[start];

/** @param {Box} box @param {Axis} axis @param {number} start */
function startingAt(box, axis, start) {
  const by = start - box[axis.start];
  return axis === DOWN ? moved(box, 0, by) : moved(box, by, 0);
}

/** A box of the same size in the upper left corner of another. @param {Box} box @param {Box} other */
const inCornerOf = (box, other) => moved(box, other.x0 - box.x0, other.y0 - box.y0);

/** The two pages together start and end where they did. @param {Page} earlier @param {Page} later @param {Axis} axis @returns {Plan} */
function exchanged(earlier, later, axis) {
  // Within one row or column they keep their alignment.
  const isInLine = areInLine(earlier.box, later.box, crossOf(axis)) && earlier.document === later.document;
  const first = isInLine ? later.box : inCornerOf(later.box, earlier.box);
  const second = isInLine ? earlier.box : inCornerOf(earlier.box, later.box);
  return new Map([
    [later, startingAt(first, axis, earlier.box[axis.start])],
    [earlier, startingAt(second, axis, later.box[axis.end] - lengthOf(second, axis))],
  ]);
}

/**
 * Puts a page behind another one, and pushes the rest of that row or column on. The pages pass over whatever is in
 * their way. They also pass over the gap of a deleted page, because Undo may bring that page back.
 * @param {Layout} layout @param {Page} page @param {Page} before @param {Axis} axis @returns {Plan}
 */
function placedAfter(layout, page, before, axis) {
  const line = before.document && axis === DOWN ? before.document : lineOf(layout.pages, before, axis);
  const following = line.slice(line.indexOf(before) + 1).filter((other) => other !== page);
  const gaps = gapsBetween([before, ...following], axis);
  const moving = new Set([page, ...following]);
  /** @type {Plan} */
  const plan = new Map();
  let end = before.box[axis.end];
  for (const each of moving) {
    const start = end + PAGE_GAP_UNITS;
    if (each !== page && each.box[axis.start] >= start) break;
    let box = startingAt(each === page ? inCornerOf(page.box, before.box) : each.box, axis, start);
    for (;;) {
      const blocking = [...gaps.filter((gap) => overlap(box, gap)), ...obstaclesIn(layout, box, moving)];
      if (!blocking.length) break;
      const beyond = blocking.reduce((most, other) => Math.max(most, other[axis.end]), -Infinity);
      box = startingAt(box, axis, Math.ceil(beyond) + PAGE_GAP_UNITS);
    }
    plan.set(each, box);
    end = box[axis.end];
  }
  return plan;
}

/** A page and the later siblings in its row or column. @param {Page[]} pages @param {Page} page @param {Axis} axis */
function lineOf(pages, page, axis) {
  const siblings = siblingsOf(pages, page);
  const line = [page];
  for (const later of siblings.slice(siblings.indexOf(page) + 1)) {
    const isInLine = line.some((other) => areInLine(later.box, other.box, crossOf(axis)));
    const isFurther = later.box[axis.start] >= page.box[axis.start];
    if (isInLine && isFurther) line.push(later);
  }
  return line;
}

/** The spaces between pages that are large enough to have held a page. @param {Page[]} line @param {Axis} axis @returns {Box[]} */
function gapsBetween(line, axis) {
  return line.flatMap(({ box }, at) => {
    const next = line[at + 1];
    if (!next) return [];
    const gap = {
      ...box,
      [axis.start]: box[axis.end] + PAGE_GAP_UNITS,
      [axis.end]: next.box[axis.start] - PAGE_GAP_UNITS,
    };
    return 4 * lengthOf(gap, axis) > lengthOf(box, axis) ? [gap] : [];
  });
}

/** The boxes of the objects that a page would cover or take over there. @param {Layout} layout @param {Box} box @param {Set<Page>} moving */
function obstaclesIn({ scene, homes }, box, moving) {
  return scene.in(box).flatMap((shown) => {
    const key = keyOf(shown.operation);
    const home = homes.get(key)?.page;
    if (withParents(home).some((page) => moving.has(page))) return [];
    const other = /** @type {Box} */ (scene.boxOf(key));
    if (home?.key === key) {
      const isAround = [...moving].some((page) => withParents(page).includes(home));
      return !isAround && overlap(box, home.box) ? [home.box] : [];
    }
    const [x, y] = middleOf(other);
    const isBackground = holds(other, box);
    const followsItsShapes = shown.features?.start && shown.features.end;
    return !isBackground && !followsItsShapes && holds(box, { x0: x, y0: y, x1: x, y1: y }) ? [other] : [];
  });
}

/** @param {Layout} layout @param {Plan} plan */
function isFree(layout, plan) {
  const moving = new Set(plan.keys());
  const boxes = [...plan.values()];
  const coversOwn = (/** @type {Box} */ box) => boxes.some((other) => other !== box && overlap(box, other));
  return boxes.every((box) => !coversOwn(box) && !obstaclesIn(layout, box, moving).length);
}

/** @param {Layout} layout @param {Plan} plan @param {Page[]} wanted siblings, in the order that they should have */
function givesOrder({ scene, pages }, plan, wanted) {
  const trial = new Scene(scene.measure);
  for (const page of pages) {
    const { dx, dy } = shiftOf(plan, page) ?? { dx: 0, dy: 0 };
    for (const shown of page.picture ? [page.frame, page.picture] : [page.frame]) {
      trial.put(keyOf(shown.operation), { ...shown, dx: shown.dx + dx, dy: shown.dy + dy });
    }
  }
  const parentKey = wanted[0]?.parent?.key;
  const found = pagesOf(trial).filter((page) => page.parent?.key === parentKey);
  return found.length === wanted.length && found.every((page, at) => page.key === wanted[at]?.key);
}
