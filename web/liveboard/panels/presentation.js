// Presents the pages one at a time, in full screen where the browser has one.

import { UNITS_PER_PIXEL } from "../core/operations.js";
import { cornersOf } from "../geometry/boxes.js";
import { encloses, extentOf } from "../geometry/extents.js";
import { ZOOM_MAX } from "../geometry/view.js";
import { byId } from "../page/elements.js";
import { fillScreen } from "../page/full_screen.js";
import { NO_PAGES } from "../page/pager.js";
import { pagerOf, pageStyles } from "./page_bar.js";
import { presentationBar } from "./presentation_bar.js";
import { listenToKeys, listenToPointers, PRESENTING_TOOLS } from "./presentation_input.js";

/** @typedef {import("../page/commands.js").App} App */

/** @param {App} app @param {string} [key] of the frame to start with; without it, the first page */
export async function present(app, key) {
  await pageStyles();
  const pager = pagerOf(app);
  const [first] = pager.pages;
  if (!first) return app.editor.say(NO_PAGES);
  if ("present" in app.frame.dataset) return;
  new Presentation(app, pager).start(key ?? first.key);
}

class Presentation {
  #app;
  #pager;
  #bar;
  #toolBefore;
  /** The box of the presented page, as JSON. */
  #shownBox = "";
  #over = new AbortController();
  /** @type {import("./presentation_input.js").Controls} */
  #controls = {
    turn: (step) => this.#turn(step),
    end: () => this.#end(),
    isOnPage: (event) => this.#isOnPage(event),
  };

  /** @param {App} app @param {import("../page/pager.js").Pager} pager */
  constructor(app, pager) {
    this.#app = app;
    this.#pager = pager;
    this.#bar = presentationBar(app.editor, pager, this.#controls);
    this.#toolBefore = app.editor.tool;
  }

  /** @param {string} key */
  start(key) {
    const { editor, frame, pointers, look } = this.#app;
    const { signal } = this.#over;
    pointers.finish();
    editor.choose("hand");
    frame.dataset.present = "";
    frame.append(this.#bar.element);
    byId("above").focus({ preventScroll: true });
    listenToKeys(this.#controls, signal);
    listenToPointers(this.#app, this.#controls, signal);
    // Whatever moves the view, the page is fitted again before the next painting.
    editor.addEventListener("looked", () => this.#fit(), { signal });
    editor.addEventListener("tool", () => this.#showTool(), { signal });
    for (const name of ["change", "rules"]) editor.board.addEventListener(name, this.#bar.update, { signal });
    this.#pager.addEventListener("change", () => this.#showPage(), { signal });
    const resizes = new ResizeObserver(() => look(false));
    resizes.observe(this.#bar.element);
    signal.addEventListener("abort", () => resizes.disconnect());
    // On a tablet, a stroke downwards can end full screen. The presentation then goes on in the window.
    fillScreen(frame, signal, () => matchMedia("(pointer: coarse)").matches || this.#end());
    this.#pager.isHeld = true;
    this.#pager.goTo(key);
    editor.say("Tap, swipe or use the arrow keys to turn the page.");
  }

  /** A step beyond the last page ends the presentation. @param {number} step */
  #turn(step) {
    const { pages, current } = this.#pager;
    if (!current) return;
    if (step === 1 && current.number === pages.length) return this.#end();
    const number = Math.min(Math.max(current.number + step, 1), pages.length);
    this.#pager.goTo(pages[number - 1]?.key ?? "");
  }

  #showPage() {
    const { editor, look } = this.#app;
    if (!this.#pager.current) {
      this.#end();
      return editor.say("The presentation has ended, because all pages were deleted.");
    }
    const box = JSON.stringify(this.#pager.current.box);
    if (box !== this.#shownBox) this.#pager.endGesture();
    this.#shownBox = box;
    this.#bar.update();
    look(false);
  }

  /** Pasting chooses the select tool, which a presentation lacks. */
  #showTool() {
    const { editor } = this.#app;
    if (!PRESENTING_TOOLS.includes(editor.tool)) editor.choose("hand");
    this.#bar.update();
  }

  /** Fills the room above the bar with the page, and cuts off everything around the page. */
  #fit() {
    const { editor, frame } = this.#app;
    const { view, stage } = editor;
    const page = this.#pager.current;
    if (!page) return;
    const { x0, y0, x1, y1 } = page.box;
    const barHeight = this.#bar.element.offsetHeight;
    const height = Math.max(view.height - barHeight, 1);
    const scale = Math.min(view.width / Math.max(x1 - x0, 1), height / Math.max(y1 - y0, 1));
    view.zoom = Math.min(scale * UNITS_PER_PIXEL, ZOOM_MAX);
    view.goTo((x0 + x1) / 2, (y0 + y1) / 2);
    view.pan(0, -barHeight / 2);
    const { box, turn } = extentOf(page.frame, stage.measure);
    const corners = cornersOf(box, turn).map((corner) => view.toCanvas(...corner));
    const outline = corners.map(([left, top]) => `${left}px ${top}px`).join();
    frame.style.setProperty("--presented-page", `polygon(${outline})`);
  }

  /** @param {PointerEvent} event */
  #isOnPage({ clientX, clientY }) {
    const { view, stage } = this.#app.editor;
    const page = this.#pager.current;
    const canvas = byId("above").getBoundingClientRect();
    const [x, y] = view.toBoard(clientX - canvas.left, clientY - canvas.top);
    return page !== undefined && encloses(extentOf(page.frame, stage.measure), { x, y });
  }

  /** The board then shows the page that was presented last. */
  #end() {
    const { editor, frame, pointers } = this.#app;
    pointers.finish();
    this.#over.abort();
    delete frame.dataset.present;
    this.#bar.element.remove();
    editor.choose(this.#toolBefore);
    editor.stage.resize();
    this.#pager.goTo(this.#pager.current?.key ?? "");
    this.#pager.isHeld = false;
    editor.dispatchEvent(new Event("view"));
    byId("above").focus({ preventScroll: true });
  }
}
