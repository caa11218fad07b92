// Other people's cursors, viewports and unfinished strokes.

import { Reader, Writer } from "../core/bytes.js";
import { integer, oneOf, points } from "../core/fields.js";
import { COLOR_MAX, SIZE_MAX, TOOLS as PENS } from "../core/operations.js";
import { TOOLS } from "../editor/tools/table.js";
import { decodePreview } from "./previews.js";

const BODY = [oneOf("tool", PENS), integer("color", 0, COLOR_MAX), integer("size", 1, SIZE_MAX), integer("opacity", 1, 100), points];
const PEN_DOWN = 1;
const LASER_ON = 2;
const IDLE = 4;
const WAITING = 8;
/** A screen has room for one name tag per so many pixels: six on a laptop, two on a phone. */
const TAG_AREA_PX = 150_000;
const INK_LEFT_MS = 5000;
const CURSOR_LEFT_MS = 10_000;
export const TRAIL_MS = 900;

/** The server gives these numbers only to the holder of the owner key. @param {number} number of a person */
export const isOwner = (number) => number > 2 ** 28;

/** @typedef {{x: number, y: number, width: number, height: number}} Sight what somebody sees, in units */
/** @typedef {{x: number, y: number, at: number}} Spot */
/** @typedef {{tool: "pen" | "highlighter", color: number, size: number, opacity: number, points: number[], pressures: number[] | null, next: number, at: number}} Ink */

/** @param {{x: number, y: number, tool: string, isDown: boolean, isLaser: boolean, isIdle?: boolean, isWaiting?: boolean, view: Sight, caret?: Uint8Array}} about */
export function stateBytes({ x, y, tool, isDown, isLaser, isIdle, isWaiting, view, caret }) {
  const writer = new Writer();
  writer.signed(x);
  writer.signed(y);
  writer.varint(TOOLS[tool]?.number ?? 0);
  writer.varint((isDown ? PEN_DOWN : 0) + (isLaser ? LASER_ON : 0) + (isIdle ? IDLE : 0) + (isWaiting ? WAITING : 0));
  writer.signed(view.x);
  writer.signed(view.y);
  writer.varint(view.width);
  writer.varint(view.height);
  if (caret?.length) writer.block(caret);
  return writer.bytes();
}

/** @param {Uint8Array} bytes */
export function readState(bytes) {
  const reader = new Reader(bytes);
  const [x, y, , flags] = [reader.signed(), reader.signed(), reader.varint(), reader.varint()];
  const view = { x: reader.signed(), y: reader.signed(), width: reader.varint(), height: reader.varint() };
  return { x, y, isLaser: (flags & LASER_ON) !== 0, view, ...(flags & IDLE && { isIdle: true }), ...(flags & WAITING && { isWaiting: true }), ...(reader.at < bytes.length && { caret: reader.block(bytes.length) }) };
}

/** @param {number} stroke @param {number} first @param {any} body of a stroke, with the new points only */
export function inkBytes(stroke, first, body) {
  const writer = new Writer();
  writer.varint(stroke);
  writer.varint(first);
  for (const field of BODY) field.write(writer, body);
  return writer.bytes();
}

/** Everybody else on the board. */
export class Others {
  /** @type {Map<number, any>} by number: the server's record of each person */
  people = new Map();
  /** @type {Map<number, Spot>} */
  cursors = new Map();
  /** Of those who type; editor/caret_bytes.js reads them. @type {Map<number, {bytes: Uint8Array, at: number}>} */
  carets = new Map();
  /** Those whose changes wait for the end of a freeze. @type {Set<number>} */
  waiting = new Set();
  /** @type {Map<number, Sight>} */
  sights = new Map();
  /** @type {Map<number, Spot[]>} what laser pointers left behind them */
  trails = new Map();
  /** @type {Map<number, Map<number, Ink>>} */
  ink = new Map();
  /** What they are about to do to marks. @type {Map<number, {operations: import("../core/types.d.ts").Operation[], at: number}>} */
  previews = new Map();
  /** Names by site, of everybody who was ever here while this page was. @type {Map<string, string>} */
  names = new Map();
  /** The number of the person whom this page follows. @type {number | null} */
  followed = null;

  /** In a crowd, only the owner and the followed person have a name tag. @param {number} number @param {{width: number, height: number}} view */
  hasTag(number, { width, height }, crowd = this.cursors.size + this.carets.size) {
    return isOwner(number) || number === this.followed || crowd <= Math.max(2, (width * height) / TAG_AREA_PX);
  }

  /** @param {any} frame of type people */
  listed(frame) {
    if (frame.whole) this.people.clear();
    for (const person of frame.people) {
      this.people.set(person.number, person);
      this.names.set(person.site, person.name);
    }
    for (const number of frame.left) this.people.delete(number);
    for (const number of [...this.cursors.keys(), ...this.carets.keys(), ...this.waiting]) if (!this.people.has(number)) this.#forget(number);
  }

  /** @param {any} frame of type moves @param {number} me */
  moved(frame, me) {
    const at = performance.now();
    for (const { person, state, inks } of frame.moves) {
      if (person === me) continue;
      try {
        if (state.length) this.#state(person, readState(state), at);
        for (const bytes of inks) this.#ink(person, bytes, at);
      } catch {
        // A client of another kind may say what it likes here.
      }
    }
  }

  /** The stroke itself has come: the oldest of its author's ink is of no more use. @param {string} site */
  done(site) {
    for (const [number, person] of this.people) {
      const strokes = this.ink.get(number);
      const oldest = strokes?.keys().next();
      if (person.site === site && oldest && !oldest.done) strokes?.delete(oldest.value);
    }
  }

  /** What somebody was about to do is done. @param {string} site */
  did(site) {
    for (const [number, person] of this.people) if (person.site === site) this.previews.delete(number);
  }

  /** Nobody is connected to this page. */
  clear() {
    for (const each of [this.people, this.cursors, this.carets, this.sights, this.trails, this.ink, this.previews, this.waiting]) each.clear();
  }

  /** Forgets what is old; whether something fades, and has to be drawn again. */
  tidy() {
    const now = performance.now();
    for (const strokes of this.ink.values()) {
      for (const [stroke, { at }] of strokes) if (now - at > INK_LEFT_MS) strokes.delete(stroke);
    }
    for (const [number, { at }] of this.previews) if (now - at > INK_LEFT_MS) this.previews.delete(number);
    for (const spots of [this.cursors, this.carets]) for (const [number, { at }] of spots) if (now - at > CURSOR_LEFT_MS) spots.delete(number);
    for (const [number, trail] of this.trails) {
      while (trail[0] && now - trail[0].at > TRAIL_MS) trail.shift();
      if (trail.length === 0) this.trails.delete(number);
    }
    return this.trails.size > 0;
  }

  /** @param {number} person @param {ReturnType<typeof readState>} state @param {number} at */
  #state(person, { x, y, isLaser, isIdle, isWaiting, view, caret }, at) {
    if (isWaiting) this.waiting.add(person);
    else this.waiting.delete(person);
    // A typist's pointer would cover the text.
    (caret ? this.cursors : this.carets).delete(person);
    if (caret) this.carets.set(person, { bytes: caret, at });
    else if (!isIdle) this.cursors.set(person, { x, y, at });
    else Object.assign(this.cursors.get(person) ?? {}, { x, y });
    this.sights.set(person, view);
    if (!isLaser) return;
    const trail = this.trails.get(person) ?? [];
    this.trails.set(person, trail);
    trail.push({ x, y, at });
  }

  /** @param {number} person @param {Uint8Array} bytes @param {number} at */
  #ink(person, bytes, at) {
    const operations = decodePreview(bytes);
    if (operations) return void this.previews.set(person, { operations, at });
    const reader = new Reader(bytes);
    const stroke = reader.varint();
    const first = reader.varint();
    /** @type {any} */
    const body = {};
    for (const field of BODY) field.read(reader, body);
    const strokes = this.ink.get(person) ?? new Map();
    this.ink.set(person, strokes);
    /** @type {Ink} */
    const known = strokes.get(stroke) ?? { ...body, points: [], pressures: body.pressures ? [] : null, next: first };
    // What got lost on the way is not drawn as a line across.
    if (first !== known.next) [known.points, known.pressures] = [[], known.pressures && []];
    known.next = first + body.points.length / 2;
    known.points.push(...body.points);
    known.pressures?.push(...(body.pressures ?? []));
    known.at = at;
    strokes.set(stroke, known);
  }

  /** @param {number} number */
  #forget(number) {
    for (const each of [this.cursors, this.carets, this.sights, this.trails, this.ink, this.previews, this.waiting]) each.delete(number);
  }
}
