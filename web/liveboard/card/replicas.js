// Two copies of one board, drawn side by side on the board's own core: the same operations reach each in an order of its
// own, some of them twice.

import { html } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";
import { OPERATIONS } from "./replicas-drawing.js";

/** The drawing's size in pixels of the board, which counts in eighths. */
const [WIDTH, HEIGHT, UNIT] = [240, 140, 8];
const PLAY_MS = 4500;
const DIGITS = 12;
/** One in so many messages comes twice. */
const TWICE_EVERY = 4;

/**
 * @typedef {object} Core the board's modules
 * @property {(operation: any) => any} entryOf
 * @property {new () => any} OperationSet
 * @property {new () => any} Picture
 */

export class Replicas {
  #core;
  #boards;
  #frame = 0;

  /**
   * @param {HTMLElement} place
   * @param {Core} core
   */
  constructor(place, core) {
    this.#core = core;
    this.#boards = ["Screen A", "Screen B"].map((name) => new Board(name));
    place.replaceChildren(...this.#boards.map(({ element }) => element));
  }

  /**
   * Loads the core, and puts two empty boards there.
   * @param {HTMLElement} place
   */
  static async in(place) {
    const modules = ["/liveboard/core/codec.js", "/liveboard/core/opset.js", "/liveboard/core/picture.js"];
    const [{ encodeOperation }, { entryOf, OperationSet }, { Picture }] = await Promise.all(modules.map(fromPlugin));
    return new Replicas(place, { entryOf: (operation) => entryOf(encodeOperation(operation)), OperationSet, Picture });
  }

  /**
   * Lets the messages arrive.
   * @param {(share: number) => void} [onArrival] hears which share of them is there
   * @returns {Promise<{operations: number, isSame: boolean}>} once all are there
   */
  play(onArrival = () => {}) {
    const entries = OPERATIONS.map(this.#core.entryOf);
    for (const board of this.#boards) board.begin(this.#core, shuffled(entries));
    cancelAnimationFrame(this.#frame);
    return new Promise((resolve) => {
      const began = performance.now();
      const duration_ms = matchMedia("(prefers-reduced-motion: reduce)").matches ? 0 : PLAY_MS;
      const step = () => {
        const share = duration_ms === 0 ? 1 : Math.min(1, (performance.now() - began) / duration_ms);
        for (const board of this.#boards) board.receive(share);
        onArrival(share);
        if (share < 1) this.#frame = requestAnimationFrame(step);
        else resolve({ operations: entries.length, isSame: new Set(this.#boards.map(({ digest }) => digest)).size === 1 });
      };
      step();
    });
  }
}

class Board {
  #canvas = html("canvas", { role: "img" });
  #said = html("code");
  #name;
  /** @type {any} */
  #set = null;
  /** @type {any} */
  #picture = null;
  /** @type {readonly any[]} */
  #arrivals = [];
  #received = 0;

  /** @param {string} name */
  constructor(name) {
    this.#name = name;
    this.#canvas.setAttribute("aria-label", `${name}: empty`);
    this.element = html("figure", { class: "replica" }, this.#canvas, html("figcaption", {}, `${name} `, this.#said));
  }

  /** What the board shows and all that it knows, as two hashes. */
  get digest() {
    return `${this.#set.digest} ${this.#picture.digest()}`;
  }

  /**
   * @param {Core} core
   * @param {readonly any[]} arrivals
   */
  begin({ OperationSet, Picture }, arrivals) {
    [this.#set, this.#picture] = [new OperationSet(), new Picture()];
    [this.#arrivals, this.#received] = [arrivals, 0];
  }

  /** @param {number} share of the messages that is there by now */
  receive(share) {
    const due = Math.floor(share * this.#arrivals.length);
    if (due === this.#received) return;
    for (const entry of this.#arrivals.slice(this.#received, due)) if (this.#set.add(entry) === "new") this.#picture.add(entry.operation);
    this.#received = due;
    this.#said.textContent = this.#set.digest.slice(0, DIGITS);
    this.#canvas.setAttribute("aria-label", `${this.#name}: ${[...this.#picture.shown()].length} lines`);
    this.#draw();
  }

  #draw() {
    const { width } = this.#canvas.getBoundingClientRect();
    const scale = (width * devicePixelRatio) / WIDTH;
    [this.#canvas.width, this.#canvas.height] = [Math.round(WIDTH * scale), Math.round(HEIGHT * scale)];
    const context = this.#canvas.getContext("2d");
    if (context === null) return;
    context.scale(scale / UNIT, scale / UNIT);
    [context.lineCap, context.lineJoin] = ["round", "round"];
    for (const { operation, dx, dy, color, size } of this.#picture.shown()) {
      context.lineWidth = size;
      context.strokeStyle = `#${color.toString(16).padStart(6, "0")}`;
      context.beginPath();
      for (let at = 0; at < operation.points.length; at += 2) context.lineTo(operation.points[at] + dx, operation.points[at + 1] + dy);
      context.stroke();
    }
  }
}

/**
 * @template T
 * @param {readonly T[]} list
 * @returns {T[]} in a random order, some of them twice
 */
function shuffled(list) {
  const result = [...list, ...list.filter((_, at) => at % TWICE_EVERY === 0)];
  for (let at = result.length - 1; at > 0; at -= 1) {
    const other = Math.floor(Math.random() * (at + 1));
    [result[at], result[other]] = [/** @type {T} */ (result[other]), /** @type {T} */ (result[at])];
  }
  return result;
}
