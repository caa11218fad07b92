// The order of a board's pages. Every frame is a page, and the order follows from where the frames lie.
// It uses no measure of text, so screens with different fonts agree.

import { compareRanks } from "../core/features.js";
import { byName, keyOf } from "../core/operations.js";
import { boxAround, cornersOf, grown, holds, meets, middleOf, rotationOf, united, upright } from "./boxes.js";
import { areaOf, groupOf } from "./groups.js";
import { inReadingOrder } from "./reading_order.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./boxes.js").Box} Box */
/** @typedef {import("./scene.js").Scene} Scene */
/**
 * @typedef {object} Page
 * @property {string} key of the frame
 * @property {Shown} frame
 * @property {Box} box around the turned frame, without its label and its line's width
 * @property {number} number in the order, from 1
 * @property {Shown | undefined} picture the page of a PDF that fills the frame
 * @property {Page | undefined} parent the page that this one lies in
 * @property {Page[] | undefined} document the pages of its PDF's column, with the blank ones; a plain frame has none
 */

/** The label of an inserted page. */
export const BLANK_PAGE = "Blank page";
/** Edges that differ by at most two pixels are the same edge. */
const SAME_UNITS = 16;

/** The frames in the order of their pages. @param {Scene} scene */
export const framesOf = (scene) => pagesOf(scene).map((page) => page.frame);

/** The pages in their order. The pages within a page follow it. @param {Scene} scene @returns {Page[]} */
export function pagesOf(scene) {
  const frames = [...scene.marks()].filter((shown) => shown.features?.values.frame);
  const pages = frames.map((frame) => pageOf(frame, scene));
  givePictures(pages, scene);
  // The ids decide only between frames that lie exactly on each other.
  pages.sort((one, other) => areaOf(other.box) - areaOf(one.box) || byName(one.frame.operation, other.frame.operation));
  const byKey = new Map(pages.map((page) => [page.key, page]));
  /** @type {Map<Page | undefined, Page[]>} */
  const children = new Map();
  for (const page of pages) {
    const near = marksAtMiddle(page.box, scene).flatMap((shown) => byKey.get(keyOf(shown.operation)) ?? []);
    page.parent = parentOf(page, near);
    if (!children.has(page.parent)) children.set(page.parent, []);
    children.get(page.parent)?.push(page);
  }
  /** @param {Page | undefined} parent @returns {Page[]} */
  const pagesIn = (parent) => sorted(children.get(parent) ?? []).flatMap((page) => [page, ...pagesIn(page)]);
  const ordered = pagesIn(undefined);
  for (const [at, page] of ordered.entries()) page.number = at + 1;
  return ordered;
}

/** A label such as "Page 3" stays with its page. This returns it if the page has another number, and else "". @param {Page} page */
export function differingLabelOf({ frame, number }) {
  const label = frame.features?.words.trim() ?? "";
  const counted = /^(?:Page|Slide) (\d+)$/.exec(label);
  return counted && Number(counted[1]) !== number ? label : "";
}

/** The label, and both numbers where they differ. @param {Page} page */
export function nameOf(page) {
  const differing = differingLabelOf(page);
  if (differing) return `${differing.split(" ")[0]} ${page.number} (labelled “${differing}”)`;
  return page.frame.features?.words.trim() || `Frame ${page.number}`;
}

/** A page and the pages that it lies in. @param {Page | undefined} page @returns {Page[]} */
export const withParents = (page) => (page ? [page, ...withParents(page.parent)] : []);

/** Whether two boxes share more than an edge. @param {Box} one @param {Box} other */
export const overlap = (one, other) => meets(grown(one, -SAME_UNITS), other);

/** The first earlier page on which a page lies, other than those that hold it. @param {Page} page @param {Page[]} pages */
export function coveredBy(page, pages) {
  return pages.find(
    (other) => other.number < page.number && other.parent === page.parent && overlap(other.box, page.box),
  );
}

/** @param {Shown} frame @param {Scene} scene @returns {Page} */
function pageOf(frame, scene) {
  const box = edgesOf(frame, scene);
  return {
    key: keyOf(frame.operation),
    frame,
    box,
    number: 0,
    picture: undefined,
    parent: undefined,
    document: undefined,
  };
}

/**
 * A page's picture fills its frame, and is grouped with it or else locked. No picture serves two pages that lie on each other.
 * @param {Page[]} pages @param {Scene} scene
 */
function givePictures(pages, scene) {
  /** @type {Set<Shown | undefined>} */
  const taken = new Set();
  /** @param {Page} page @param {(picture: Shown) => unknown} isSuitable */
  const give = (page, isSuitable) => {
    const free = marksAtMiddle(page.box, scene).filter(
      (shown) => shown.operation.kind === "image" && !taken.has(shown),
    );
    page.picture = free.find((shown) => isSuitable(shown) && fills(shown, page.box, scene));
    taken.add(page.picture);
  };
  const lowestFirst = pages.toSorted((one, other) => compareRanks(one.frame, other.frame));
  for (const page of lowestFirst) {
    const group = groupOf(page.frame);
    if (group) give(page, (picture) => groupOf(picture) === group);
  }
  for (const page of lowestFirst) {
    if (!page.picture) give(page, (picture) => picture.features?.values.locked);
  }
}

/** Whole units, because browsers differ in the last digits of a sine. @param {Shown} shown @param {Scene} scene @returns {Box} */
function edgesOf(shown, scene) {
  const sides = upright({ ...shown, size: 0 }, scene.measure);
  const { x0, y0, x1, y1 } = boxAround(cornersOf(sides, rotationOf(shown)));
  return { x0: Math.round(x0), y0: Math.round(y0), x1: Math.round(x1), y1: Math.round(y1) };
}

/** @param {Box} box @param {Scene} scene */
function marksAtMiddle(box, scene) {
  const [x, y] = middleOf(box);
  return scene.in({ x0: x, y0: y, x1: x, y1: y });
}

/** @param {Shown} shown @param {Box} outer @param {Scene} scene */
function fills(shown, outer, scene) {
  const inner = edgesOf(shown, scene);
  return holds(grown(outer, SAME_UNITS), inner) && holds(grown(inner, SAME_UNITS), outer);
}

/**
 * The smallest larger frame that holds the page. A page of half its size may stick out. The pages of a PDF only overlap.
 * @param {Page} page @param {Page[]} near
 */
function parentOf(page, near) {
  const { box } = page;
  const [x, y] = middleOf(box);
  const middle = { x0: x, y0: y, x1: x, y1: y };
  const around = near.filter((other) => {
    if (areaOf(other.box) <= areaOf(box) || (isSheet(page) && isSheet(other))) return false;
    return holds(other.box, 2 * areaOf(box) <= areaOf(other.box) ? middle : box);
  });
  around.sort(
    (one, other) => areaOf(one.box) - areaOf(other.box) || byName(one.frame.operation, other.frame.operation),
  );
  return around[0];
}

/** Pages with the same parent. A PDF's column is read to its end before whatever lies beside it. @param {Page[]} pages */
function sorted(pages) {
  const documents = documentsAmong(pages);
  for (const document of documents) for (const page of document) page.document = document;
  const singles = pages.filter((page) => !page.document).map((page) => [page]);
  const blocks = [...documents, ...singles].map((members) => ({
    members,
    box: /** @type {Box} */ (united(members.map((page) => page.box))),
    isDocument: Boolean(members[0]?.document),
  }));
  return inReadingOrder(blocks).flatMap((block) => block.members);
}

/** The columns of PDF pages, each from top to bottom. Deleted pages leave gaps, so the distances do not count. @param {Page[]} pages */
function documentsAmong(pages) {
  const sheets = pages.filter(isSheet).sort((one, other) => one.box.x0 - other.box.x0);
  /** @type {Page[][]} */
  const columns = [];
  for (const sheet of sheets) {
    const column = columns.at(-1);
    if (column?.findLast((other) => shareColumn(sheet.box, other.box))) column.push(sheet);
    else columns.push([sheet]);
  }
  const documents = columns.map((column) => [...column]);
  for (const page of pages.filter((each) => !isSheet(each))) {
    const at = columns.findIndex((column) => continuesColumn(page.box, column));
    documents[at]?.push(page);
  }
  return documents.map((document) => document.sort((one, other) => one.box.y0 - other.box.y0));
}

/** A page of a PDF, or a blank page that was inserted into a PDF. @param {Page} page */
function isSheet({ picture, frame: { features } }) {
  return Boolean(picture || (features?.values.locked && features.words === BLANK_PAGE));
}

/** @param {Box} box */
const widthOf = (box) => box.x1 - box.x0;

/** The pages of a PDF differ in width, and share their left edge. @param {Box} one @param {Box} other */
function shareColumn(one, other) {
  return 2 * Math.abs(one.x0 - other.x0) < Math.min(widthOf(one), widthOf(other));
}

/** A plain frame belongs to a PDF if it lies between its pages, or has the left and right edge of one. @param {Box} box @param {Page[]} column */
function continuesColumn(box, column) {
  const inLine = column.map((page) => page.box).filter((other) => shareColumn(box, other));
  const isBetween = inLine.some((other) => other.y0 < box.y0) && inLine.some((other) => other.y0 > box.y0);
  const hasSameEdges = (/** @type {Box} */ other) =>
    Math.abs(other.x0 - box.x0) + Math.abs(other.x1 - box.x1) <= SAME_UNITS;
  return isBetween || inLine.some(hasSameEdges);
}
