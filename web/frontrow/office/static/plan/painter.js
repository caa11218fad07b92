// Draws a seat plan while it is edited: seats by category, areas, the stage, and what is selected.

import { contextOf, resizeCanvas } from "/assets/canvas.js";
import { inkOf, tierColour, word } from "../../../sale/ink.js";
import { rowsOf } from "./draft.js";
import { leftToRight } from "./layout.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Seat} Seat */
/** @typedef {import("./draft.js").Area} Area */
/** @typedef {import("../../../sale/view.js").View} View */
/** @typedef {{x: number, y: number}} Point */

export const SEAT_M = 0.22;
const AREA_M = 1.5;
export const STAGE_M = { wide: 6, deep: 1 };
const NUMBERS_PX = 9;
const ROWS_PX = 5;

export class PlanPainter {
  #canvas;
  #context;
  /** @type {import("../../../sale/ink.js").Ink} */
  #ink;

  /** @param {HTMLCanvasElement} canvas */
  constructor(canvas) {
    this.#canvas = canvas;
    this.#context = contextOf(canvas);
    this.#ink = inkOf(canvas);
  }

  /** Takes on the size of the canvas and the colours of the theme. */
  refresh() {
    const { clientWidth: width, clientHeight: height } = this.#canvas;
    resizeCanvas(this.#context, width, height, Infinity);
    this.#ink = inkOf(this.#canvas);
    return { width, height };
  }

  /**
   * @param {Draft} draft
   * @param {View} view
   * @param {{selected: Set<Seat>, area: Area | null, preview: Point[], box: Point[]}} marked `box`: two corners on the plan
   * @param {string} stageName
   */
  draw(draft, view, { selected, area, preview, box }, stageName) {
    const context = this.#context;
    context.clearRect(0, 0, this.#canvas.width, this.#canvas.height);
    const tiers = new Map(draft.tiers.map((tier, at) => [tier.code, at]));
    const at = (/** @type {Point} */ point) => ({ x: point.x * view.scale + view.x, y: point.y * view.scale + view.y });
    this.#drawStage(at(draft.stage), view.scale, stageName);
    for (const each of draft.areas) this.#drawArea(each, at(each), view.scale, tierColour(this.#ink, tiers.get(each.tier) ?? 0), each === area);
    const radius = Math.max(SEAT_M * view.scale, 1.5);
    for (const seat of draft.seats) this.#drawSeat(seat, at(seat), radius, tierColour(this.#ink, tiers.get(seat.tier) ?? 0), selected.has(seat));
    if (radius >= ROWS_PX) this.#nameRows(draft, at, radius);
    context.fillStyle = this.#ink.voice;
    for (const point of preview) this.#disc(at(point), radius, true);
    const [from, to] = box.map(at);
    if (from && to) {
      context.strokeStyle = this.#ink.ink;
      context.lineWidth = 1;
      context.strokeRect(from.x, from.y, to.x - from.x, to.y - from.y);
    }
  }

  /**
   * @param {Point} at
   * @param {number} scale
   * @param {string} name
   */
  #drawStage(at, scale, name) {
    const [wide, deep] = [STAGE_M.wide * scale, STAGE_M.deep * scale];
    this.#context.fillStyle = this.#ink.strong;
    this.#context.fillRect(at.x - wide / 2, at.y - deep / 2, wide, deep);
    if (deep > 12) word(this.#context, name, at.x, at.y, { size: Math.min(deep * 0.6, 16), colour: this.#ink.paper, font: this.#ink.font, weight: 600 });
  }

  /**
   * @param {Area} area
   * @param {Point} at
   * @param {number} scale
   * @param {string} colour
   * @param {boolean} isSelected
   */
  #drawArea(area, at, scale, colour, isSelected) {
    const context = this.#context;
    const half = areaRadius(area) * scale;
    context.beginPath();
    context.roundRect(at.x - half, at.y - half / 2, 2 * half, half, 8);
    context.strokeStyle = isSelected ? this.#ink.ink : colour;
    context.lineWidth = isSelected ? 3 : 1.5;
    context.stroke();
    const size = Math.min(half / 3, 15);
    if (size > 6) word(context, `${area.name} · ${area.capacity}`, at.x, at.y, { size, colour: this.#ink.ink, font: this.#ink.font });
  }

  /**
   * @param {Seat} seat
   * @param {Point} at
   * @param {number} radius
   * @param {string} colour
   * @param {boolean} isSelected
   */
  #drawSeat(seat, at, radius, colour, isSelected) {
    const context = this.#context;
    context.fillStyle = context.strokeStyle = colour;
    context.lineWidth = 1.5;
    if (seat.kind === "accessible") context.fillRect(at.x - radius, at.y - radius, 2 * radius, 2 * radius);
    else this.#disc(at, radius, !seat.blocked);
    if (isSelected) {
      context.strokeStyle = this.#ink.ink;
      context.lineWidth = 2.5;
      this.#disc(at, radius + 2.5, false);
    }
    if (radius < NUMBERS_PX) return;
    const colourOfNumber = seat.blocked ? this.#ink.ink : this.#ink.paper;
    word(context, seat.number, at.x, at.y, { size: radius * (seat.number.length > 2 ? 0.75 : 1), colour: colourOfNumber, font: this.#ink.font, weight: 600 });
  }

  /**
   * @param {Draft} draft
   * @param {(point: Point) => Point} at
   * @param {number} radius
   */
  #nameRows(draft, at, radius) {
    for (const row of rowsOf(draft.seats)) {
      const [first, second] = leftToRight(row, draft.stage);
      if (!first) continue;
      const step = second ? { x: second.x - first.x, y: second.y - first.y } : { x: 0.5, y: 0 };
      const length = Math.hypot(step.x, step.y) || 1;
      const place = at({ x: first.x - (step.x / length) * 0.6, y: first.y - (step.y / length) * 0.6 });
      word(this.#context, first.row, place.x, place.y, { size: Math.min(radius * 1.3, 15), colour: this.#ink.soft, font: this.#ink.font, weight: 600 });
    }
  }

  /**
   * @param {Point} at
   * @param {number} radius
   * @param {boolean} isFull
   */
  #disc(at, radius, isFull) {
    this.#context.beginPath();
    this.#context.arc(at.x, at.y, radius, 0, 2 * Math.PI);
    if (isFull) this.#context.fill();
    else this.#context.stroke();
  }
}

/**
 * Half the width of an area's sign, in metres: more people, a larger one.
 * @param {Area} area
 */
export function areaRadius(area) {
  return AREA_M + Math.sqrt(area.capacity) / 10;
}
