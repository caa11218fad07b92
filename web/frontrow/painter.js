// Draws a moment of a stampede on a canvas: the crowd, the walls of Redis and Postgres, and the seats.

import { contextOf, resizeCanvas, themeColour } from "/assets/canvas.js";
import { seeded } from "/assets/random.js";
import { between, POSTGRES, REDIS, seatPlaces, standingRoom } from "./crowd.js";

/** @typedef {import("./crowd.js").Spot} Spot */
/**
 * @typedef {object} Scene
 * @property {import("./crowd.js").Fate[]} fates
 * @property {number} seats
 * @property {number} walk_ms the longest way from one place to the next, in the run's time
 * @property {number[]} struck_ms for each wall that is drawn, when a fault struck it; Infinity for never
 */

const TRACES_MAX = 10;
const GATE_PX = 9;
const NOWHERE = { x: 0, y: 0 };

/** All heights count from the middle of the canvas. */
export class Painter {
  #context;
  /** @type {Scene} */
  #scene = { fates: [], seats: 0, walk_ms: 1, struck_ms: [] };
  /** @type {ReturnType<typeof standingRoom>} */
  #room = { start: [], heap: [], pitch: 0 };
  /** @type {Spot[]} */
  #seats = [];
  #seatSize = 0;
  #width = 0;
  #height = 0;
  #colours = { ink: "", stopped: "", left: "", winner: "" };

  /** @param {HTMLCanvasElement} canvas */
  constructor(canvas) {
    this.#context = contextOf(canvas);
  }

  /** @param {Scene} scene */
  set(scene) {
    const isSameSize = scene.fates.length === this.#scene.fates.length && scene.seats === this.#scene.seats;
    this.#scene = scene;
    if (!isSameSize) this.measure();
  }

  /** Takes on the canvas's size and the theme's colours. */
  measure() {
    const { canvas } = this.#context;
    const { clientWidth: width, clientHeight: height } = canvas;
    if (width === 0 || height === 0) return;
    resizeCanvas(this.#context, width, height);
    this.#context.translate(0, height / 2);
    [this.#width, this.#height] = [width, height];
    this.#room = standingRoom(this.#scene.fates.length, width, height, seeded(1));
    const left = (POSTGRES + 0.025) * width;
    const { x, y, size } = seatPlaces(this.#scene.seats, width - left, height * 0.9);
    this.#seats = Array.from(x, (across, seat) => ({ x: left + across, y: (y[seat] ?? 0) - height * 0.45 }));
    this.#seatSize = size;
    const colour = (/** @type {string} */ name) => themeColour(canvas, name);
    this.#colours = { ink: colour("--ink"), stopped: colour("--ink-faint"), left: colour("--hairline"), winner: colour("--voice") };
  }

  /** @param {number} t_ms since the start; the first buyers set out before 0 */
  draw(t_ms) {
    const { start, pitch } = this.#room;
    /** @type {Record<"waiting" | "stopped" | "winners", Spot[]>} */
    const { waiting, stopped, winners } = { waiting: [], stopped: [], winners: [] };
    const taken = new Set();
    this.#context.clearRect(0, -this.#height, this.#width, 2 * this.#height);
    for (const [dot, fate] of this.#scene.fates.entries()) {
      const spot = this.#spotOf(dot, fate, t_ms);
      if (spot === this.#seats[fate.seat]) taken.add(spot);
      else if (fate.seat >= 0 && t_ms >= fate.redis_ms) winners.push(spot);
      else (t_ms >= fate.verdict_ms ? stopped : waiting).push(spot);
    }
    const radius = Math.max(0.4, pitch * 0.33);
    this.#drawDots(start, radius * 0.6, this.#colours.left);
    this.#drawDots(stopped, radius * 0.9, this.#colours.stopped);
    this.#drawDots(waiting, radius, this.#colours.ink);
    for (const [wall, struck_ms] of this.#scene.struck_ms.entries()) this.#drawWall(wall === 0 ? REDIS : POSTGRES, t_ms >= struck_ms);
    const hasFewSeats = this.#seats.length <= TRACES_MAX;
    if (hasFewSeats) for (const spot of [...winners, ...taken]) this.#drawTrace(spot);
    for (const seat of this.#seats) this.#drawSeat(seat, taken.has(seat));
    this.#drawDots(winners, radius + (hasFewSeats ? 2.5 : 0.5), this.#colours.winner);
  }

  /**
   * @param {number} dot
   * @param {import("./crowd.js").Fate} fate
   * @param {number} t_ms
   */
  #spotOf(dot, { layer, place, seat, redis_ms, verdict_ms }, t_ms) {
    const from = this.#room.start[dot] ?? NOWHERE;
    if (layer === "start") return from;
    // Each dot has its own pace, so that buyers with the same times do not move as a block.
    const walk_ms = this.#scene.walk_ms * (1 - ((dot * 0.618) % 1) / 2);
    const walks = (t_ms - redis_ms) / walk_ms;
    const { x, y } = this.#room.heap[place] ?? NOWHERE;
    const to = { x: x + (layer === "redis" ? REDIS : POSTGRES) * this.#width, y };
    if (layer === "redis") return between(from, to, walks + 1);
    if (seat < 0 && redis_ms >= (this.#scene.struck_ms[0] ?? Infinity)) return between(from, to, (walks + 1) / 2);
    const gate = { x: REDIS * this.#width, y: 0 };
    if (walks < 0) return between(from, gate, walks + 1);
    if (walks < 1 || seat < 0) return between(gate, to, walks);
    const last = Math.min(walks - 1, (t_ms - verdict_ms) / walk_ms) * 4;
    return between(between(to, { x: POSTGRES * this.#width, y: 0 }, last), this.#seats[seat] ?? to, last / 2 - 0.5);
  }

  /**
   * @param {number} share of the width
   * @param {boolean} isStruck
   */
  #drawWall(share, isStruck) {
    const context = this.#context;
    context.strokeStyle = isStruck ? this.#colours.stopped : this.#colours.ink;
    context.lineWidth = isStruck ? 1.5 : 4;
    context.setLineDash(isStruck ? [6, 8] : []);
    context.beginPath();
    for (const side of [-1, 1]) {
      context.moveTo(share * this.#width, side * GATE_PX);
      context.lineTo(share * this.#width, side * this.#height);
    }
    context.stroke();
    context.setLineDash([]);
  }

  /** @param {Spot} to a winner, whose way leads through both gates */
  #drawTrace(to) {
    const context = this.#context;
    context.strokeStyle = this.#colours.winner;
    context.lineWidth = 2;
    context.beginPath();
    context.moveTo(REDIS * this.#width, 0);
    if (to.x > POSTGRES * this.#width) context.lineTo(POSTGRES * this.#width, 0);
    context.lineTo(to.x, to.y);
    context.stroke();
  }

  /**
   * @param {Spot} seat
   * @param {boolean} isTaken
   */
  #drawSeat({ x, y }, isTaken) {
    const [context, size] = [this.#context, this.#seatSize];
    context.lineWidth = Math.min(1.5, size / 8);
    context.strokeStyle = context.fillStyle = isTaken ? this.#colours.winner : this.#colours.stopped;
    context.beginPath();
    context.roundRect(x - size / 2, y - size / 2, size, size, [size * 0.42, size * 0.42, size * 0.16, size * 0.16]);
    if (isTaken) context.fill();
    context.stroke();
  }

  /**
   * @param {Spot[]} spots
   * @param {number} radius
   * @param {string} colour
   */
  #drawDots(spots, radius, colour) {
    const context = this.#context;
    context.fillStyle = colour;
    context.beginPath();
    for (const { x, y } of spots) {
      context.moveTo(x + radius, y);
      context.arc(x, y, radius, 0, Math.PI * 2);
    }
    context.fill();
  }
}
