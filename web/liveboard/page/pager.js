// Knows the board's pages and the current one, and turns them. The page bar, the list and the presentation share it.

import { holds } from "../geometry/boxes.js";
import { areaOf } from "../geometry/groups.js";
import { distanceBetween } from "../geometry/page_contents.js";
import { pagesOf } from "../geometry/page_order.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/page_order.js").Page} Page */

export const NO_PAGES = "There is no page yet. Open a PDF, or select a rectangle and choose Arrange and Toggle frame.";

/** Dispatches `moving` (detail: the new pages) just before the pages change, and `change` when they or the current one have. */
export class Pager extends EventTarget {
  /** @type {Page[]} */
  pages = [];
  /** @type {Page | undefined} */
  current;
  /** While it is held, the current page does not follow the view. */
  isHeld = false;
  #app;
  #sceneVersion = -1;
  /** The frames and pictures from which the pages were computed. @type {Set<Shown>} */
  #sources = new Set();
  /** Where the view was when the current page was chosen. */
  #viewThen = "";

  /** @param {App} app */
  constructor(app) {
    super();
    this.#app = app;
    const { editor } = app;
    editor.board.addEventListener("picture", () => this.#update());
    editor.addEventListener("revision", () => this.#update());
    editor.addEventListener("looked", () => this.#update());
    this.#update();
  }

  /** Makes a page the current one, and shows it. @param {string} key of its frame */
  goTo(key) {
    const { editor, look } = this.#app;
    const page = this.pages.find((each) => each.key === key);
    if (!page) return;
    this.endGesture();
    editor.view.fit(editor.stage.scene.boxOf(key) ?? page.box);
    this.#choose(page);
    look(true);
  }

  /** @param {number} step */
  turn(step) {
    const next = this.current && this.pages[this.current.number - 1 + step];
    if (next) this.goTo(next.key);
    else this.#app.editor.say(`This is the ${step > 0 ? "last" : "first"} page.`);
  }

  /** Call this before the view jumps. An eraser would otherwise sweep over everything on the way. A stroke is kept. */
  endGesture() {
    const { editor, pointers } = this.#app;
    if (editor.draft.length) pointers.finish();
    else pointers.cancel();
  }

  #update() {
    if (this.#haveSourcesChanged()) this.#takePages(pagesOf(this.#app.editor.stage.scene));
    if (this.isHeld || this.#viewThen === this.#viewNow) return;
    const page = this.#pageInSight();
    if (page === this.current) this.#viewThen = this.#viewNow;
    else this.#choose(page);
  }

  /** Most edits change no frame and no picture. */
  #haveSourcesChanged() {
    const { scene } = this.#app.editor.stage;
    if (scene.version === this.#sceneVersion) return false;
    this.#sceneVersion = scene.version;
    const before = this.#sources;
    const sources = [...scene.marks()].filter(
      (shown) => shown.features?.values.frame || shown.operation.kind === "image",
    );
    this.#sources = new Set(sources);
    return sources.length !== before.size || sources.some((shown) => !before.has(shown));
  }

  /** The current page stays current. If it is gone, the page that has its number now takes over. @param {Page[]} pages */
  #takePages(pages) {
    this.dispatchEvent(new CustomEvent("moving", { detail: pages }));
    const before = this.current;
    this.pages = pages;
    const same = pages.find((page) => page.key === before?.key);
    const hasMovedView = before && same ? this.#followWithView(before, same) : false;
    const heir = before && this.isHeld ? pages[Math.min(before.number, pages.length) - 1] : undefined;
    this.#choose(same ?? heir ?? this.#pageInSight());
    if (hasMovedView) this.#app.look(false);
  }

  /** A person who works on a locked page stays on it when it moves. @param {Page} before @param {Page} now */
  #followWithView(before, now) {
    const { view, past } = this.#app.editor;
    const dx = now.box.x0 - before.box.x0;
    const dy = now.box.y0 - before.box.y0;
    const isLookedAt = distanceBetween(view.sight, before.box) === 0;
    if (past || !isLookedAt || !now.frame.features?.values.locked || !(dx || dy)) return false;
    this.endGesture();
    view.pan(-dx * view.scale, -dy * view.scale);
    return true;
  }

  /** The first of the pages that show whole, or else the page in the middle of the view. */
  #pageInSight() {
    const { sight } = this.#app.editor.view;
    const whole = this.pages.find((page) => holds(sight, page.box));
    if (whole) return whole;
    /** @param {Page} one @param {Page} other */
    const byDistance = (one, other) =>
      distanceBetween(sight, one.box) - distanceBetween(sight, other.box) || areaOf(one.box) - areaOf(other.box);
    return this.pages.toSorted(byDistance)[0];
  }

  /** @param {Page | undefined} page */
  #choose(page) {
    this.current = page;
    this.#viewThen = this.#viewNow;
    this.dispatchEvent(new Event("change"));
  }

  get #viewNow() {
    return JSON.stringify(this.#app.editor.view, ["x", "y", "zoom"]);
  }
}
