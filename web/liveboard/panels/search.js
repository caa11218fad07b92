// The search bar: counts the marks that match, goes from one to the next, and highlights the matches.

import { button, html, icon, write } from "/assets/dom.js";
import { extraStyle } from "../client/attachments.js";
import { wordsOf } from "../client/links.js";
import { rangesIn, SearchIndex } from "../client/search.js";
import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { cornersOf, middleOf, rotationOf, turned } from "../geometry/boxes.js";
import { labelOf } from "../geometry/labels.js";
import { homesOf } from "../geometry/page_contents.js";
import { pagesOf } from "../geometry/page_order.js";
import { LINE_HEIGHT, layoutOf } from "../geometry/text_layout.js";
import { short } from "../page/describe.js";
import { byId } from "../page/elements.js";
import { isComposing, shortcutOf } from "../page/shortcuts.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../page/commands.js").App} App */
/** The corners of a match on one line, on the board. @typedef {[number, number][]} Patch */

/** More hits than this in view show only the current one's highlight and the first others. */
const HIGHLIGHTS_MAX = 300;
/** Smaller letters are zoomed to the second height. */
const LEGIBLE_PX = 9;
const READING_PX = 16;
/** A hit nearer to an edge may lie under the controls, and is centred. */
const EDGE_SHARE = 0.2;
const HIGHLIGHT = "rgb(255 196 0 / 32%)";
const CURRENT = "rgb(255 128 0 / 38%)";

export class Search {
  #app;
  #index = new SearchIndex();
  /** @type {{version: number, homes: ReturnType<typeof homesOf>}} */
  #knownHomes = { version: -1, homes: new Map() };
  /** The hits in reading order; null when they have to be sorted again. @type {string[] | null} */
  #order = null;
  #current = "";
  /** The highlights that were drawn last. @type {Map<string, Patch[]>} */
  #patches = new Map();
  #field = html("input", {
    type: "text",
    id: "search-field",
    placeholder: "Search",
    "aria-label": "Search the board",
    dir: "auto",
    autocomplete: "off",
    enterkeyhint: "search",
  });
  #count = html("span", { id: "search-count" });
  #spoken = html("span", { class: "visually-hidden" });
  #bar;
  #open = new AbortController();

  /** @param {App} app */
  constructor(app) {
    this.#app = app;
    this.#bar = html(
      "div",
      { class: "search", id: "search", role: "search", hidden: true },
      this.#field,
      html("p", { role: "status", class: "small soft" }, this.#count, this.#spoken),
      tool("Previous match", "M6 15l6-6 6 6", () => this.#go(-1)),
      tool("Next match", "M6 9l6 6 6-6", () => this.#go(1)),
      tool("Close search", "M6 6l12 12M18 6L6 18", () => this.#close()),
    );
    byId("say").before(this.#bar);
    this.#field.addEventListener("input", () => this.#find());
    this.#bar.addEventListener("keydown", (event) => this.#key(event));
  }

  open() {
    if (this.#bar.hidden) this.#start();
    this.#field.focus();
    this.#field.select();
  }

  #start() {
    const { editor, frame } = this.#app;
    this.#bar.hidden = false;
    this.#open = new AbortController();
    const { signal } = this.#open;
    editor.board.addEventListener("picture", (event) => this.#follow(/** @type {CustomEvent} */ (event).detail), {
      signal,
    });
    editor.addEventListener("looked", () => this.#patches.clear(), { signal });
    // History and presentations show another picture.
    const modes = new MutationObserver(() => this.#close());
    modes.observe(frame, { attributeFilter: ["data-travel", "data-present"] });
    signal.addEventListener("abort", () => modes.disconnect());
    editor.layers.add(this.#draw);
    this.#index = new SearchIndex();
    for (const shown of editor.stage.scene.marks()) this.#index.put(keyOf(shown.operation), shown);
    this.#find();
  }

  #close() {
    const { editor } = this.#app;
    const shown = editor.stage.scene.get(this.#current);
    this.#bar.hidden = true;
    this.#open.abort();
    editor.layers.delete(this.#draw);
    editor.draw();
    byId("above").focus();
    // The keyboard can go on with what it found.
    if (shown && editor.mayChange(shown.operation)) {
      editor.choose("select");
      editor.select([this.#current]);
    }
  }

  /** @param {KeyboardEvent} event */
  #key(event) {
    if (isComposing(event)) return;
    if (event.key === "Escape") this.#close();
    else if (event.key === "F3" || (event.key === "Enter" && event.target === this.#field))
      this.#go(event.shiftKey ? -1 : 1);
    else if (shortcutOf(event)?.command === "search") this.open();
    else return;
    event.preventDefault();
    event.stopPropagation();
  }

  #find() {
    this.#index.find(this.#field.value);
    this.#order = null;
    this.#patches.clear();
    this.#go(0);
  }

  /** Changes by anybody update the hits. They never move the view. @param {Set<string>} keys */
  #follow(keys) {
    const { hits } = this.#index;
    for (const key of keys) {
      const wasHit = hits.has(key);
      this.#index.put(key, this.#app.editor.stage.scene.get(key));
      if (wasHit !== hits.has(key)) this.#order = null;
      this.#patches.delete(key);
    }
    if (!this.#order) this.#app.editor.draw();
  }

  /** Typing a phrase changes no object, so the pages are computed once for all its letters. */
  get #homes() {
    const { scene } = this.#app.editor.stage;
    if (this.#knownHomes.version !== scene.version) {
      this.#knownHomes = { version: scene.version, homes: homesOf(scene, pagesOf(scene)) };
    }
    return this.#knownHomes.homes;
  }

  #sorted() {
    const { scene } = this.#app.editor.stage;
    if (this.#order) return this.#order;
    const places = [...this.#index.hits].map((key) => ({ key, x0: 0, y0: 0, ...scene.boxOf(key) }));
    // As in Markdown and CSV, objects without a page come last.
    const numberOf = (/** @type {string} */ key) => this.#homes.get(key)?.page.number ?? scene.size;
    places.sort((one, other) => numberOf(one.key) - numberOf(other.key) || one.y0 - other.y0 || one.x0 - other.x0);
    this.#order = places.map(({ key }) => key);
    if (!this.#index.hits.has(this.#current)) this.#current = "";
    return this.#order;
  }

  /** @param {-1 | 0 | 1} step */
  #go(step) {
    const order = this.#sorted();
    const at = order.indexOf(this.#current);
    this.#current = order.at(at < 0 ? Math.min(step, 0) : (at + step) % order.length) ?? "";
    this.#showCount();
    this.#reveal();
    this.#app.editor.draw();
  }

  #showCount() {
    const order = this.#sorted();
    const shown = this.#app.editor.stage.scene.get(this.#current);
    const count = shown ? `${order.indexOf(this.#current) + 1} of ${order.length}` : `${order.length} found`;
    write(this.#count, !this.#index.phrase ? "" : order.length ? count : "No matches");
    write(this.#spoken, shown ? `: ${short(wordsOf(shown))}` : "");
  }

  #reveal() {
    const { editor, look } = this.#app;
    const { view } = editor;
    const [corner, , opposite, below] = this.#patchesOf(this.#current)[0] ?? [];
    if (!corner || !opposite || !below) return;
    const letters = Math.hypot(below[0] - corner[0], below[1] - corner[1]) / LINE_HEIGHT;
    const isSmall = letters * view.scale < LEGIBLE_PX;
    const isInView = [corner, opposite].every((point) => {
      const [left, top] = view.toCanvas(...point);
      return Math.max(Math.abs(left / view.width - 0.5), Math.abs(top / view.height - 0.5)) < 0.5 - EDGE_SHARE;
    });
    if (isInView && !isSmall) return;
    if (isSmall) view.zoomBy((READING_PX * UNITS_PER_PIXEL) / letters / view.zoom);
    view.goTo((corner[0] + opposite[0]) / 2, (corner[1] + opposite[1]) / 2);
    look(true);
  }

  /** @param {string} key */
  #patchesOf(key) {
    const { stage } = this.#app.editor;
    const shown = stage.looks.get(key);
    return shown ? patchesOf(shown, this.#index.phrase, stage.measure) : [];
  }

  /** @param {CanvasRenderingContext2D} context */
  #draw = (context) => {
    const { view, stage, isDown } = this.#app.editor;
    if (!this.#order) this.#showCount();
    const [[x0, y0], [x1, y1]] = [view.toBoard(0, 0), view.toBoard(view.width, view.height)];
    const inView = this.#sorted().filter((key) => {
      const box = stage.looks.boxOf(key);
      return key !== this.#current && box && box.x1 > x0 && box.x0 < x1 && box.y1 > y0 && box.y0 < y1;
    });
    for (const key of [...inView.slice(0, HIGHLIGHTS_MAX), this.#current]) {
      const patches = (!isDown && this.#patches.get(key)) || this.#patchesOf(key);
      this.#patches.set(key, patches);
      context.beginPath();
      for (const patch of patches) {
        patch.forEach((point, at) => void context[at ? "lineTo" : "moveTo"](...view.toCanvas(...point)));
        context.closePath();
      }
      context.fillStyle = key === this.#current ? CURRENT : HIGHLIGHT;
      context.fill();
    }
    context.strokeStyle = stage.voice;
    context.lineWidth = 1.5;
    context.stroke();
  };
}

/** @param {Shown} shown @param {string} phrase @param {import("../geometry/text_layout.js").Measure} measure @returns {Patch[]} */
function patchesOf(shown, phrase, measure) {
  const words = shown.operation.kind === "text" ? shown : labelOf(shown, measure);
  if (words?.operation.kind !== "text") return [];
  const { operation, size, dx, dy } = words;
  const { lines, starts, places, margin, width, height } = layoutOf(
    { align: extraStyle(words).align, ...operation },
    size,
    measure,
  );
  const [x, y] = [operation.x + dx, operation.y + dy];
  const middle = middleOf({ x0: x, y0: y, x1: x + width, y1: y + height });
  /** @type {Patch[]} */
  const patches = [];
  let row = 0;
  for (const [start, end] of rangesIn(operation.text, phrase).slice(0, HIGHLIGHTS_MAX)) {
    while (Number(starts[row + 1]) <= start) row += 1;
    for (let at = row; Number(starts[at]) < end; at += 1) {
      const [line = "", first = 0, place] = [lines[at], starts[at], places[at]];
      const [left = 0, right = 0] = [start, end].map((offset) => {
        const before = measure(line.slice(0, Math.max(offset - first, 0)), size);
        return x + (place?.x ?? 0) + (place?.direction === "rtl" ? measure(line, size) - before : before);
      });
      const top = y + margin + at * size * LINE_HEIGHT;
      const bottom = top + size * LINE_HEIGHT;
      const corners = cornersOf({ x0: left, y0: top, x1: right, y1: bottom }, 0);
      patches.push(corners.map((corner) => turned(corner, middle, rotationOf(words))));
    }
  }
  return patches;
}

/** @param {string} title @param {string} path @param {() => void} action */
function tool(title, path, action) {
  return button(icon(path), action, { class: "tool", title, "aria-label": title, "data-repeats": true });
}
