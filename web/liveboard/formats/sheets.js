// Lays a board out on the sheets of a PDF. Every object is whole on at least one sheet, except a bare arrow between two pages.
// No browser needed.

import { compareRanks } from "../core/features.js";
import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { grown, holds, meets, united } from "../geometry/boxes.js";
import { areaOf, withContents } from "../geometry/groups.js";
import { homesOf, shapesOf } from "../geometry/page_contents.js";
import { BLANK_PAGE, overlap, withParents } from "../geometry/page_order.js";
import { clustersOf } from "./clusters.js";
import { paperOf, sizeOfBox } from "./paper.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/scene.js").Scene} Scene */
/** @typedef {import("../geometry/page_order.js").Page} Page */
/** @typedef {import("./paper.js").Paper} Paper */
/** Marks, the lowest first, on white within a box. @typedef {{box: Box, marks: Shown[]}} Layer */
/**
 * @typedef {object} Sheet
 * @property {"board" | "frame" | "page" | "shrunk page" | "extra"} kind
 * @property {Box} view the part of the board that the sheet shows
 * @property {Layer[]} layers later ones cover earlier ones
 * @property {Paper} [paper] without it, the sheet is as large as its view
 * @property {Shown[]} [cutLines] the arrows that lead from this page to another, and are whole on no sheet
 */

/** The white space around a drawing. */
const MARGIN_UNITS = 40 * UNITS_PER_PIXEL;
/** The white space between the edge of a sheet and an object that sticks out of its page. */
const CLEARANCE_UNITS = 8 * UNITS_PER_PIXEL;
/** A page shrinks at most to this share, to make room for its margin. */
const SHRINK_MIN = 0.5;
/** More scattered objects than fit on so many sheets share a single one. */
const EXTRA_SHEETS_MAX = 20;

/**
 * @param {Scene} scene what is exported @param {Page[]} allPages of the whole board
 * @param {boolean} isSelection
 * @returns {Sheet[]}
 */
export function sheetsOf(scene, allPages, isSelection) {
  const pages = allPages.filter((page) => scene.get(page.key));
  const layout = new Layout(scene, pages);
  if (pages.some((page) => page.document)) return layout.document();
  const frames = pages.map((page) => layout.frame(page));
  return isSelection && layout.isAllOnPages ? frames : [layout.board(), ...frames];
}

/**
 * What a PNG or SVG shows. A single page of a PDF has neither its frame nor white space around it.
 * @param {Scene} scene what is exported, not empty @param {Page[]} allPages of the whole board @returns {Layer}
 */
export function pictureOf(scene, allPages) {
  const pages = allPages.filter((page) => page.document && scene.get(page.key));
  const layout = new Layout(scene, pages);
  const [page] = pages;
  if (page && pages.length === 1) return layout.singlePage(page);
  return /** @type {Layer} */ (layout.board().layers[0]);
}

class Layout {
  #scene;
  #pages;
  /** @type {ReturnType<typeof homesOf>} */
  #homes;
  /** The frames that no sheet shows. @type {Set<Shown | undefined>} */
  #borders;
  /** The arrows without words that connect two pages of PDFs, with those pages. @type {Map<Shown, Page[]>} */
  #cutLines = new Map();

  /** @param {Scene} scene @param {Page[]} pages */
  constructor(scene, pages) {
    this.#scene = scene;
    this.#pages = pages;
    this.#homes = homesOf(scene, pages);
    this.#borders = new Set(pages.filter(hasOnlyBorder).map((page) => scene.get(page.key)));
    for (const shown of scene.marks()) {
      if (this.#homes.has(keyOf(shown.operation)) || shown.features?.words) continue;
      const homes = shapesOf(shown, scene).map((key) => this.#homes.get(key)?.page);
      const ends = homes.flatMap((home) => withParents(home).find((page) => page.document) ?? []);
      if (ends.length === 2) this.#cutLines.set(shown, ends);
    }
  }

  get isAllOnPages() {
    return this.#pages.length > 0 && [...this.#scene.marks()].every((shown) => this.#homes.has(keyOf(shown.operation)));
  }

  /** @returns {Sheet} */
  board() {
    const marks = [...this.#scene.marks()].sort(compareRanks);
    const view = grown(this.#around(marks), MARGIN_UNITS);
    return { kind: "board", view, layers: [{ box: view, marks }] };
  }

  /** A frame that somebody drew keeps its outline and its name. @param {Page} page @returns {Sheet} */
  frame(page) {
    const keys = withContents(this.#scene, [page.key]);
    const view = grown(this.#around([...keys].flatMap((key) => this.#scene.get(key) ?? [])), MARGIN_UNITS);
    const isShown = (/** @type {Shown} */ shown) => {
      const key = keyOf(shown.operation);
      if (this.#borders.has(shown) || this.#isOfPageBeneath(shown, page)) return false;
      if (keys.has(key) || !this.#homes.has(key)) return true;
      return !shown.features?.values.frame && meets(this.#boxOf(shown), page.box);
    };
    return { kind: "frame", view, layers: [{ box: view, marks: this.#scene.in(view).filter(isShown) }] };
  }

  /** @param {Page} page @returns {Layer} */
  singlePage(page) {
    const marks = [...this.#scene.marks()].filter((shown) => !this.#borders.has(shown)).sort(compareRanks);
    const outside = marks.filter((shown) => this.#sticksOut(shown, page));
    return { box: outside.length ? joined(page.box, this.#withClearance(outside)) : page.box, marks };
  }

  /** Each page with what belongs to it, then the objects that belong to no page. @returns {Sheet[]} */
  document() {
    /** @type {Map<Page | undefined, Shown[]>} */
    const belongings = new Map([undefined, ...this.#pages].map((page) => [page, []]));
    const isOnItsFrame = new Set(
      this.#pages.flatMap((page) => (page.document ? [] : [...withContents(this.#scene, [page.key])])),
    );
    for (const shown of this.#scene.marks()) {
      const key = keyOf(shown.operation);
      const page = this.#homes.get(key)?.page;
      if (this.#borders.has(shown) || this.#cutLines.has(shown)) continue;
      if (page?.document) belongings.get(page)?.push(shown);
      else if (!isOnItsFrame.has(key)) belongings.get(undefined)?.push(shown);
    }
    const sheets = this.#pages.flatMap((page) =>
      page.document ? this.#page(page, belongings.get(page) ?? []) : this.frame(page),
    );
    const last = /** @type {Page} */ (this.#pages.findLast((page) => page.document));
    return [...sheets, ...this.#extras(clustersOf(belongings.get(undefined) ?? [], this.#scene), last)];
  }

  /** The page's sheet, and further ones for what does not fit on it. @param {Page} page @param {Shown[]} own @returns {Sheet[]} */
  #page(page, own) {
    const outside = own.filter((shown) => this.#sticksOut(shown, page));
    const shareWith = (/** @type {Shown[]} */ marks, box = page.box) =>
      shareOf(joined(box, this.#withClearance(marks)), page.box);
    const nearestFirst = clustersOf(outside, this.#scene)
      .map((marks) => ({ marks, share: shareWith(marks) }))
      .sort((one, other) => other.share - one.share);
    let view = page.box;
    const fitting = [];
    const left = [];
    for (const { marks } of nearestFirst) {
      if (shareWith(marks, view) < SHRINK_MIN) {
        left.push(marks);
        continue;
      }
      fitting.push(marks);
      view = joined(view, this.#withClearance(marks));
    }
    const margin = fitting.flat().sort(compareRanks);
    const layers = margin.length ? [{ box: this.#withClearance(margin), marks: margin }] : [];
    layers.push(this.#face(page));
    const cutLines = [...this.#cutLines].filter(([, ends]) => ends.includes(page)).map(([line]) => line);
    /** @type {Sheet} */
    const sheet = { kind: margin.length ? "shrunk page" : "page", view, layers, paper: paperOf(page), cutLines };
    return [sheet, ...this.#extras(left, page)];
  }

  /** What the board shows within a page's edges, without other pages that overlap it. @param {Page} page @returns {Layer} */
  #face(page) {
    const marks = this.#scene.in(page.box).filter((shown) => {
      const isOnlyPassing = this.#cutLines.get(shown)?.includes(page) === false;
      return !this.#borders.has(shown) && !isOnlyPassing && !this.#isOfPageBeneath(shown, page);
    });
    return { box: page.box, marks };
  }

  /** Whether an object belongs to another page that lies on or beneath this one by accident. @param {Shown} shown @param {Page} page */
  #isOfPageBeneath(shown, page) {
    const home = this.#homes.get(keyOf(shown.operation))?.page;
    if (!home || home === page) return false;
    if (page.document && home.picture === shown) return true;
    const areAlike = Boolean(home.document && page.document) || areaOf(home.box) === areaOf(page.box);
    return areAlike && home.parent === page.parent && overlap(home.box, page.box);
  }

  /** Sheets of a page's size for objects that do not fit on it. @param {Shown[][]} clusters @param {Page} page @returns {Sheet[]} */
  #extras(clusters, page) {
    return this.#packed(clusters, page.box).map((marks) => {
      const box = this.#withClearance(marks);
      const layers = [{ box, marks: marks.sort(compareRanks) }];
      // An object that reaches onto the page makes sense only with the page.
      const isOnPage = marks.some((shown) => meets(this.#boxOf(shown), page.box));
      if (isOnPage) layers.push(this.#face(page));
      const view = isOnPage ? joined(box, page.box) : atLeast(box, page.box);
      return { kind: "extra", view, layers, paper: paperOf(page) };
    });
  }

  /** Joins clusters from top to bottom, as long as they stay readable on one sheet. @param {Shown[][]} clusters @param {Box} size */
  #packed(clusters, size) {
    const parts = clusters.map((marks) => ({ marks, box: this.#withClearance(marks) }));
    parts.sort((one, other) => one.box.y0 - other.box.y0 || one.box.x0 - other.box.x0);
    /** @type {{clusters: Shown[][], box: Box}[]} */
    const packs = [];
    for (const { marks, box } of parts) {
      const pack = packs.find((each) => shareOf(joined(each.box, box), size) >= SHRINK_MIN);
      if (pack) {
        pack.clusters.push(marks);
        pack.box = joined(pack.box, box);
      } else packs.push({ clusters: [marks], box });
      if (packs.length > EXTRA_SHEETS_MAX) return [clusters.flat()];
    }
    return packs.map((pack) => pack.clusters.flat());
  }

  /** @param {Shown} shown @param {Page} page */
  #sticksOut(shown, page) {
    // The box of a turned picture is exact, and that of its page is rounded.
    return !holds(grown(page.box, 1), this.#boxOf(shown));
  }

  /** @param {Shown} shown */
  #boxOf(shown) {
    return /** @type {Box} */ (this.#scene.boxOf(keyOf(shown.operation)));
  }

  /** @param {Shown[]} marks at least one */
  #around(marks) {
    return /** @type {Box} */ (united(marks.map((shown) => this.#boxOf(shown))));
  }

  /** @param {Shown[]} marks at least one */
  #withClearance(marks) {
    return grown(this.#around(marks), CLEARANCE_UNITS);
  }
}

/** The frame of an imported or inserted page is no drawing, unlike a frame that somebody drew between them. @param {Page} page */
const hasOnlyBorder = ({ picture, document, frame: { features } }) =>
  Boolean(document && (picture || features?.words === BLANK_PAGE || !features?.words));

/** @param {Box} one @param {Box} other */
const joined = (one, other) => /** @type {Box} */ (united([one, other]));

/** The factor by which a view must shrink to fit on a page. @param {Box} view @param {Box} page */
function shareOf(view, page) {
  const needed = sizeOfBox(view);
  const room = sizeOfBox(page);
  return Math.min(room.width / needed.width, room.height / needed.height);
}

/** A box that grew around its middle to a page's size, so that small objects are not enlarged. @param {Box} box @param {Box} page @returns {Box} */
function atLeast(box, page) {
  const across = Math.max(sizeOfBox(page).width - sizeOfBox(box).width, 0) / 2;
  const down = Math.max(sizeOfBox(page).height - sizeOfBox(box).height, 0) / 2;
  return { x0: box.x0 - across, y0: box.y0 - down, x1: box.x1 + across, y1: box.y1 + down };
}
