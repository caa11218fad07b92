// <lane-picture>: the lanes from the client to the targets, and the requests under way on them, on a canvas.

import { contextOf, resizeCanvas, themeColour, unwatchTheme, watchTheme } from "/assets/canvas.js";
import { layLanes, pointOn, RETURN_OFFSET, way } from "./lanes.js";
import { Markers } from "./markers.js";

const MARKER_RADIUS = 3.2;
const SPREAD = 7;
const LOOKS = /** @type {const} */ ({
  asking: { shape: "dot", radius: MARKER_RADIUS, colour: "ink" },
  answer: { shape: "dot", radius: MARKER_RADIUS + 0.6, colour: "voice" },
  "failed-try": { shape: "cross", radius: MARKER_RADIUS, colour: "ink" },
  failure: { shape: "cross", radius: MARKER_RADIUS + 2, colour: "broke" },
  cancelled: { shape: "ring", radius: MARKER_RADIUS, colour: "soft" },
});

/** @typedef {import("./lanes.js").Lanes} Lanes */

export class LanePicture extends HTMLElement {
  #canvas = document.createElement("canvas");
  #context = contextOf(this.#canvas);
  #motion = matchMedia("(prefers-reduced-motion: reduce)");
  #markers = new Markers({ isStill: this.#motion.matches });
  /** @type {Lanes} */
  #lanes = layLanes(1, 1, [], 0);
  /** @type {Map<string, number>} the row of each target */
  #rowOf = new Map();
  #frame = 0;
  #colours = { ink: "", soft: "", line: "", voice: "", broke: "", paper: "" };
  #resizes = new ResizeObserver(() => this.#measure());
  #recolour = () => {
    this.#readColours();
    this.#draw();
  };

  connectedCallback() {
    this.#canvas.setAttribute("role", "img");
    this.#canvas.setAttribute("aria-label", "The lanes: client, cache, and a gate before each provider of the list beside it");
    this.replaceChildren(this.#canvas);
    this.#readColours();
    this.#resizes.observe(this);
    watchTheme(this.#recolour);
  }

  disconnectedCallback() {
    this.#resizes.disconnect();
    cancelAnimationFrame(this.#frame);
    this.#frame = 0;
    unwatchTheme(this.#recolour);
  }

  /**
   * Runs one lane to each of these.
   * @param {readonly {id: string, element: HTMLElement}[]} rows
   */
  set rows(rows) {
    this.#rowOf = new Map(rows.map(({ id }, row) => [id, row]));
    this.#resizes.disconnect();
    this.#resizes.observe(this);
    for (const { element } of rows) this.#resizes.observe(element);
    this.#elements = rows.map(({ element }) => element);
    this.#measure();
  }

  /** @type {HTMLElement[]} */
  #elements = [];

  /** @param {readonly import("./markers.js").Step[]} steps */
  hear(steps) {
    this.#markers.hear(steps, performance.now());
    this.#wake();
  }

  /** Takes all markers away, for what becomes of them will not be heard. */
  clear() {
    this.#markers.clear();
    this.#draw();
  }

  #wake() {
    if (this.#frame !== 0) return;
    const step = () => {
      this.#draw();
      this.#frame = this.#markers.size > 0 ? requestAnimationFrame(step) : 0;
    };
    this.#frame = requestAnimationFrame(step);
  }

  #measure() {
    const { width, height, top } = this.getBoundingClientRect();
    if (width === 0 || height === 0) return;
    resizeCanvas(this.#context, width, height);
    const middles = this.#elements.map((element) => {
      const box = element.getBoundingClientRect();
      return box.top + box.height / 2 - top;
    });
    this.#lanes = layLanes(width, height, middles, this.#elements[0]?.querySelector(".gate")?.getBoundingClientRect().width ?? 0);
    this.#draw();
  }

  #draw() {
    const context = this.#context;
    const { width, height } = this.getBoundingClientRect();
    context.clearRect(0, 0, width, height);
    const sights = this.#markers.sights(performance.now());
    this.#drawLanes(context);
    const flowing = new Set(sights.filter(({ isFlowing }) => isFlowing).map(({ target }) => target));
    for (const target of flowing) this.#stroke(context, way(this.#lanes, "home", this.#rowOf.get(target) ?? 0), this.#colours.voice, 2);
    this.#drawStations(context);
    for (const sight of sights) this.#drawMarker(context, sight);
  }

  /** @param {CanvasRenderingContext2D} context */
  #drawLanes(context) {
    const lanes = this.#lanes;
    this.#stroke(context, way(lanes, "in", 0), this.#colours.line, 1.5);
    this.#stroke(context, way(lanes, "back", 0), this.#colours.line, 1);
    for (const row of lanes.rows.keys()) {
      // The gate is part of the page and may stand open: the lane ends before it.
      const [approach] = way(lanes, "out", row);
      if (approach !== undefined) this.#stroke(context, [approach], this.#colours.line, 1.5);
    }
  }

  /** @param {CanvasRenderingContext2D} context */
  #drawStations(context) {
    const { client, cache } = this.#lanes;
    context.fillStyle = this.#colours.paper;
    context.strokeStyle = this.#colours.ink;
    context.lineWidth = 1.5;
    context.beginPath();
    context.arc(client.x, client.y + RETURN_OFFSET / 2, 10, 0, Math.PI * 2);
    context.fill();
    context.stroke();
    context.beginPath();
    context.roundRect(cache.x - 7, cache.y - 30, 14, 60 + RETURN_OFFSET, 5);
    context.fill();
    context.stroke();
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {import("./markers.js").Sight} sight
   */
  #drawMarker(context, sight) {
    const row = this.#rowOf.get(sight.target);
    if (sight.target !== "" && row === undefined) return;
    const point = pointOn(way(this.#lanes, sight.leg, row ?? 0), sight.share);
    const y = point.y + (sight.lot - 0.5) * SPREAD;
    const { shape, radius, colour } = LOOKS[sight.kind];
    context.globalAlpha = sight.strength;
    context.fillStyle = context.strokeStyle = this.#colours[colour];
    context.lineWidth = shape === "cross" ? 2 : 1.5;
    context.beginPath();
    if (shape === "cross") {
      for (const side of [-radius, radius]) {
        context.moveTo(point.x + side, y - radius);
        context.lineTo(point.x - side, y + radius);
      }
    } else context.arc(point.x, y, radius, 0, Math.PI * 2);
    if (shape === "dot") context.fill();
    else context.stroke();
    context.globalAlpha = 1;
  }

  /**
   * @param {CanvasRenderingContext2D} context
   * @param {readonly import("./lanes.js").Curve[]} pieces
   * @param {string} colour
   * @param {number} width
   */
  #stroke(context, pieces, colour, width) {
    context.strokeStyle = colour;
    context.lineWidth = width;
    context.beginPath();
    for (const [a, b, c, d] of pieces) {
      context.moveTo(a.x, a.y);
      context.bezierCurveTo(b.x, b.y, c.x, c.y, d.x, d.y);
    }
    context.stroke();
  }

  #readColours() {
    const read = (/** @type {string} */ name) => themeColour(this.#canvas, name);
    this.#colours = {
      ink: read("--ink"),
      soft: read("--ink-soft"),
      line: read("--hairline-strong"),
      voice: read("--voice"),
      broke: read("--broke"),
      paper: read("--paper"),
    };
  }
}

customElements.define("lane-picture", LanePicture);
