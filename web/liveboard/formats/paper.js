// The size that an imported page had on paper. The board shows all pages about equally large, so it stores the size.

import { extraStyle } from "../client/attachments.js";
import { rotationOf } from "../geometry/boxes.js";

/** @typedef {import("../geometry/page_order.js").Page} Page */
/** In points, 72 per inch. @typedef {{width: number, height: number}} Size */
/** `isAssumed`: the board has no size for this page. @typedef {Size & {isAssumed: boolean}} Paper */

const A4 = { long: 841.89, short: 595.28 };
/** A4, Letter, Legal, and slides of 4:3, 16:9 and 16:10. */
const USUAL = [
  A4,
  { long: 792, short: 612 },
  { long: 1008, short: 612 },
  { long: 720, short: 540 },
  { long: 960, short: 540 },
  { long: 720, short: 450 },
];
/** Pages were rounded to whole pixels, and programs round A4 to whole points. */
const PROPORTION_TOLERANCE = 0.004;
/** The smallest side that a PDF can state with our digits, and the largest that `UserUnit` allows. */
const SIDE_MIN = 0.001;
const SIDE_MAX = 14_400 * 75_000;

/**
 * What the image of a page needs in its `set`. The size is a part of the attachment `style`.
 * @param {{width_pt: number, height_pt: number}} page as the host describes it
 * @returns {import("../core/types.d.ts").Settings}
 */
export function paperSettings({ width_pt, height_pt }) {
  return { attachments: [{ key: "style", value: JSON.stringify({ paper: [width_pt, height_pt] }) }] };
}

/** The paper of a page of a document, turned as the page is. @param {Page} page @returns {Paper} */
export function paperOf(page) {
  if (!page.picture) return paperOfBlank(page);
  const stored = storedSizeOf(page.picture);
  if (!stored) return assumedPaper(sizeOfBox(page.box));
  const isOnItsSide = Math.abs(Math.sin(rotationOf(page.picture))) > Math.SQRT1_2;
  if (isOnItsSide) return { width: stored.height, height: stored.width, isAssumed: false };
  return { ...stored, isAssumed: false };
}

/** A page without a picture has the scale of its neighbour: one of its shape if possible, and the earlier one. @param {Page} blank @returns {Paper} */
function paperOfBlank(blank) {
  const size = sizeOfBox(blank.box);
  const imported = (blank.document ?? []).filter((page) => page.picture);
  const alike = imported.filter(
    ({ box }) => sizeOfBox(box).width === size.width && sizeOfBox(box).height === size.height,
  );
  const candidates = alike.length ? alike : imported;
  const neighbour = candidates.findLast((page) => page.number < blank.number) ?? candidates[0];
  if (!neighbour) return assumedPaper(size);
  const paper = paperOf(neighbour);
  const other = sizeOfBox(neighbour.box);
  return {
    ...paper,
    width: paper.width * (size.width / other.width),
    height: paper.height * (size.height / other.height),
  };
}

/** @param {import("../geometry/boxes.js").Box} box @returns {Size} in units */
export const sizeOfBox = ({ x0, y0, x1, y1 }) => ({ width: x1 - x0, height: y1 - y0 });

/** Any client may have written the size. @param {import("../core/types.d.ts").Shown} image @returns {Size | null} */
export function storedSizeOf(image) {
  const { paper } = extraStyle(image);
  if (!Array.isArray(paper) || paper.length !== 2) return null;
  if (!paper.every((side) => typeof side === "number" && side >= SIDE_MIN && side <= SIDE_MAX)) return null;
  return { width: paper[0], height: paper[1] };
}

/** The usual paper with these proportions, else one with the area of A4. @param {Size} shape in any unit @returns {Paper} */
function assumedPaper({ width, height }) {
  const proportion = Math.max(width, height) / Math.min(width, height);
  const usual = USUAL.find(({ long, short }) => Math.abs(long / short / proportion - 1) < PROPORTION_TOLERANCE);
  const long = usual?.long ?? Math.sqrt(A4.long * A4.short * proportion);
  const short = usual?.short ?? long / proportion;
  if (width > height) return { width: long, height: short, isAssumed: true };
  return { width: short, height: long, isAssumed: true };
}
