// A venue's seat map as numbers: where each seat is, of which row, section and price, and what is at a point. Pure.
//
// Seats are named by their position, as in the server's letters of `/state`; their ids are for the box office alone.

import { around, boxOf, hull, isInside, PointGrid } from "./shapes.js";
import { say } from "./words.js";

/** @typedef {import("./shapes.js").Box} Box */
/** @typedef {{code: string, name: string, price: number | null, reductions?: {name: string, price: number}[]}} Tier */
/** @typedef {{id: number, name: string, tier: number, x: number, y: number, radius: number, capacity: number}} Area */
/** @typedef {"standard" | "accessible" | "companion"} Kind */
/**
 * @typedef {object} Row
 * @property {string} label
 * @property {number} first position of its first seat; the others follow
 * @property {number} count
 * @property {number[]} along its positions from one end to the other
 * @property {number} section place in `sections`
 * @property {number} pitch_m between neighbours
 */
/**
 * @typedef {object} Section
 * @property {string} name
 * @property {number} first
 * @property {number} count
 * @property {Row[]} rows
 * @property {number[]} tiers of its seats, as places in the plan's `tiers`
 * @property {number[]} outline x and y in turn
 * @property {{x: number, y: number}} middle
 * @property {Box} box
 */

/** Where a venue says nothing of its rows. */
const PITCH_M = 0.5;
/** A seat is so much narrower than its neighbour is away, and at most so many times as deep as wide. */
const WIDTH_SHARE = 0.8;
const DEEPEST = 1.3;
const STAGE_SHARE_MAX = 0.42;
const AREA_SHARE = 0.62;
/** An area far from any seat. */
const AREA_RADIUS_M = 5;

export class Plan {
  /** @type {Section[]} */
  sections = [];
  /** @type {Row[]} */
  rows = [];
  /** @type {Map<number, number>} the position of each id */
  positionOf = new Map();
  /** @type {Map<number, Kind>} of the seats that are not standard */
  kinds = new Map();
  /** @type {string[]} */
  numbers = [];
  /** @type {number[]} */
  #tierOf = [];
  #grid;

  /** @param {any} map the document of `/api/frontrow/events/{id}/map` */
  constructor(map) {
    const count = map.sections.flatMap((/** @type {any} */ section) => section.rows).reduce((/** @type {number} */ sum, /** @type {any} */ row) => sum + row.ids.length, 0);
    this.currency = /** @type {string | null} */ (map.currency);
    this.tiers = /** @type {Tier[]} */ (map.tiers.length > 0 ? map.tiers : [{ code: "seat", name: "Seat", price: null }]);
    this.count = count;
    this.ids = new Float64Array(count);
    this.x = new Float32Array(count);
    this.y = new Float32Array(count);
    this.rowOf = new Uint32Array(count);
    /** Half the width of each seat as a vector along its row; a quarter turn of it, `depth` times as long, looks to the stage. */
    this.half = { x: new Float32Array(count), y: new Float32Array(count), depth: new Float32Array(count) };
    this.#read(map.sections);
    this.#grid = new PointGrid(this.x, this.y, 2 * Math.max(PITCH_M, ...this.rows.slice(0, 100).map(({ pitch_m }) => pitch_m)));
    const { x, y } = map.stage;
    const seats = count > 0 ? around(this.sections.map(({ box }) => box)) : boxOf([[x, y]]);
    const width = Math.min(1.3 * this.#clearing(x, y), STAGE_SHARE_MAX * Math.max(seats.right - seats.left, 1));
    this.stage = { x, y, width: Number.isFinite(width) ? width : 10 };
    this.areas = /** @type {Area[]} */ (map.areas.map((/** @type {any} */ area) => this.#area(area)));
    const round = this.areas.map((area) => boxOf([[area.x - area.radius, area.y - area.radius], [area.x + area.radius, area.y + area.radius]]));
    const stage = boxOf([[x - this.stage.width / 2, y - this.stage.width / 6], [x + this.stage.width / 2, y]]);
    // The boxes of sections end at the middles of their outer seats.
    const edge = this.rows.reduce((widest, { pitch_m }) => Math.max(widest, pitch_m), 0) / 2;
    const whole = { left: seats.left - edge, top: seats.top - edge, right: seats.right + edge, bottom: seats.bottom + edge };
    /** @type {Box} */
    this.box = around([whole, stage, ...round]);
    /** The closest that seats stand, which is what must be told apart. */
    this.pitch_m = Math.min(...this.rows.map(({ pitch_m }) => pitch_m), PITCH_M);
  }

  /**
   * The nearest seat to a point of the plan.
   * @param {number} x
   * @param {number} y
   * @param {number} reach_m
   * @returns {number} -1 when there is none within reach
   */
  seatAt(x, y, reach_m) {
    return this.#grid.nearest(x, y, reach_m);
  }

  /**
   * The section whose outline is around a point.
   * @param {number} x
   * @param {number} y
   * @returns {number} -1 when there is none
   */
  sectionAt(x, y) {
    return this.sections.findIndex(({ outline }) => isInside(outline, x, y));
  }

  /**
   * @param {number} x
   * @param {number} y
   * @returns {Area | null}
   */
  areaAt(x, y) {
    return this.areas.find((area) => Math.hypot(area.x - x, area.y - y) <= area.radius) ?? null;
  }

  /**
   * @param {Box} box
   * @param {(position: number) => void} visit
   */
  forEachIn(box, visit) {
    this.#grid.forEachIn(box, visit);
  }

  /** A seat's place in `tiers`. @param {number} position */
  tierAt(position) {
    return this.#tierOf[position] ?? 0;
  }

  /** @param {number} position */
  rowAt(position) {
    return /** @type {Row} */ (this.rows[this.rowOf[position] ?? 0]);
  }

  /**
   * @param {number} position
   * @returns {number} in the currency's smallest unit
   */
  priceOf(position) {
    return this.tiers[this.tierAt(position)]?.price ?? 0;
  }

  /**
   * What a seat is called: "Section 104, row 3, seat 12".
   * @param {number} position
   */
  labelOf(position) {
    const row = this.rowAt(position);
    const section = this.sections[row.section]?.name ?? "";
    const values = { section, row: row.label, number: this.numbers[position] ?? "" };
    const name = this.sections.length > 1 && section !== "" ? say("Section {section}, row {row}, seat {number}", values) : say("Row {row}, seat {number}", values);
    const kind = this.kinds.get(position);
    return kind === undefined ? name : `${name} (${kind === "accessible" ? say("wheelchair place") : say("companion’s seat")})`;
  }

  /** @param {any[]} sections */
  #read(sections) {
    let position = 0;
    for (const { name, rows } of sections) {
      const first = position;
      const own = /** @type {Row[]} */ ([]);
      for (const row of rows) {
        // A row of several categories comes in parts.
        const begin = own.at(-1)?.label === row.label ? (own.pop()?.first ?? 0) : position;
        this.#seats(position, this.rows.length + own.length, row);
        position += row.ids.length;
        const tier = Math.max(0, this.tiers.findIndex(({ code }) => code === row.tier));
        this.#tierOf.push(...row.ids.map(() => tier));
        const along = this.#along(begin, position);
        own.push({ label: row.label, first: begin, count: position - begin, along, section: this.sections.length, pitch_m: this.#pitch(along) });
      }
      this.rows.push(...own);
      this.#turn(own);
      this.sections.push({ name, first, count: position - first, rows: own, tiers: [...new Set(this.#tierOf.slice(first))], ...this.#shape(first, position, own[0]?.pitch_m ?? PITCH_M) });
    }
  }

  /**
   * Reads a row: of ids and coordinates the first is itself, the others are differences to the seat before.
   * @param {number} first position of its first seat
   * @param {number} row place in `rows`
   * @param {{ids: number[], numbers: string[], x_cm: number[], y_cm: number[], kinds: [number, Kind][]}} seats
   */
  #seats(first, row, { ids, numbers, x_cm, y_cm, kinds }) {
    let [id, x, y] = [0, 0, 0];
    for (const [place, step] of ids.entries()) {
      id += step;
      x += x_cm[place] ?? 0;
      y += y_cm[place] ?? 0;
      const position = first + place;
      this.ids[position] = id;
      this.positionOf.set(id, position);
      this.x[position] = x / 100;
      this.y[position] = y / 100;
      this.rowOf[position] = row;
    }
    this.numbers.push(...numbers);
    for (const [place, kind] of kinds) this.kinds.set(first + place, kind);
  }

  /**
   * Orders a row by where its seats are: a file may list 1 2 3 4 for a row that runs 3 1 | 2 4.
   * @param {number} from
   * @param {number} to
   */
  #along(from, to) {
    const listed = Array.from({ length: to - from }, (_, place) => from + place);
    const end = listed.reduce((far, seat) => (this.#distance(from, seat) > this.#distance(from, far) ? seat : far), from);
    const sorted = [...listed].sort((a, b) => this.#distance(end, b) - this.#distance(end, a));
    const length = (/** @type {number[]} */ seats) => this.#gaps(seats).reduce((sum, gap) => sum + gap, 0);
    // Sorting would scramble a horseshoe.
    return length(sorted) < length(listed) ? sorted : listed;
  }

  /** @param {number[]} seats */
  #gaps(seats) {
    return seats.slice(1).map((seat, place) => this.#distance(seats[place] ?? seat, seat));
  }

  /**
   * The median distance between neighbours.
   * @param {number[]} along
   */
  #pitch(along) {
    const gaps = this.#gaps(along).sort((a, b) => a - b);
    return gaps[gaps.length >> 1] || PITCH_M;
  }

  /**
   * Turns each seat along its row.
   * @param {readonly Row[]} rows of one section
   */
  #turn(rows) {
    for (const [place, row] of rows.entries()) {
      const next = rows[place + 1] ?? rows[place - 1];
      const gap = next === undefined ? row.pitch_m : Math.abs(this.#distance(row.along[0] ?? 0, next.along[0] ?? 0)) || row.pitch_m;
      const half = (row.pitch_m * WIDTH_SHARE) / 2;
      const depth = Math.min(DEEPEST, Math.max((gap * 0.4) / half, 0.8));
      for (const [nth, seat] of row.along.entries()) {
        const [a, b] = [row.along[nth - 1] ?? seat, row.along[nth + 1] ?? seat];
        const length = this.#distance(a, b);
        this.half.x[seat] = length > 0 ? (((this.x[b] ?? 0) - (this.x[a] ?? 0)) / length) * half : half;
        this.half.y[seat] = length > 0 ? (((this.y[b] ?? 0) - (this.y[a] ?? 0)) / length) * half : 0;
        this.half.depth[seat] = depth;
      }
    }
  }

  /**
   * @param {number} from
   * @param {number} to
   * @param {number} margin_m
   */
  #shape(from, to, margin_m) {
    const points = /** @type {[number, number][]} */ ([]);
    for (let seat = from; seat < to; seat += 1) points.push([this.x[seat] ?? 0, this.y[seat] ?? 0]);
    const box = boxOf(points);
    const middle = { x: (box.left + box.right) / 2, y: (box.top + box.bottom) / 2 };
    const corners = points.flatMap(([x, y]) => [[x - margin_m, y - margin_m], [x + margin_m, y - margin_m], [x - margin_m, y + margin_m], [x + margin_m, y + margin_m]]);
    return { box, middle, outline: hull(/** @type {[number, number][]} */ (corners)).flat() };
  }

  /** @param {any} area */
  #area(area) {
    const free = Math.min(this.#clearing(area.x, area.y), Math.hypot(area.x - this.stage.x, area.y - this.stage.y) || Infinity);
    return { ...area, tier: Math.max(0, this.tiers.findIndex(({ code }) => code === area.tier)), radius: Number.isFinite(free) ? free * AREA_SHARE : AREA_RADIUS_M };
  }

  /**
   * How far it is from a point to the nearest seat.
   * @param {number} x
   * @param {number} y
   */
  #clearing(x, y) {
    let least = Infinity;
    for (let seat = 0; seat < this.count; seat += 1) least = Math.min(least, Math.hypot((this.x[seat] ?? 0) - x, (this.y[seat] ?? 0) - y));
    return least;
  }

  /**
   * @param {number} a
   * @param {number} b
   */
  #distance(a, b) {
    return Math.hypot((this.x[a] ?? 0) - (this.x[b] ?? 0), (this.y[a] ?? 0) - (this.y[b] ?? 0));
  }
}
