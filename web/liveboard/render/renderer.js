// Sends marks to the tile worker and requests pictures from it.

import { keyOf } from "../core/operations.js";
import { isPlainStroke, pack } from "./parcel.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("./tile_worker.js").Ask} Ask */
/**
 * What of the board a picture shows: pixels at a scale, right and below of (x, y), counted from the board's origin; with
 * `only`, these marks alone; on a copy of `beneath` or on nothing.
 * @typedef {{scale: number, x: number, y: number, width: number, height: number, only?: string[] | null, beneath?: ImageBitmap}} Part
 */

export class Renderer {
  #worker = new Worker(new URL("./tile_worker.js", import.meta.url), { type: "module" });
  /** @type {Map<number, (result: any) => void>} */
  #jobs = new Map();
  #next = 1;
  /** Operations that the worker has, as they were. @type {Map<string, Shown["operation"]>} */
  #told = new Map();

  constructor() {
    this.#worker.onmessage = ({ data: { id, result } }) => {
      const done = this.#jobs.get(id);
      this.#jobs.delete(id);
      done?.(result);
    };
  }

  /** @param {string} font */
  setFont(font) {
    this.#ask({ type: "font", font });
  }

  /** Waits until the worker has the letters of a text; whether any are new. @param {string} text @returns {Promise<boolean>} */
  letters(text) {
    return new Promise((resolve) => this.#ask({ type: "letters", id: this.#job(resolve), text }));
  }

  /** @param {string} sha256 @param {ImageBitmap} [bitmap] stays the caller's; none: the worker forgets the image */
  image(sha256, bitmap) {
    this.#ask({ type: "image", sha256, bitmap });
  }

  /** How marks look now: what is asked for later shows it. @param {Map<string, Shown | undefined>} marks */
  put(marks) {
    /** @type {(Ask & {type: "marks"})["marks"]} */
    const told = [];
    const strokes = [];
    for (const [key, shown] of marks) {
      const isTold = this.#told.get(key) === shown?.operation;
      if (shown) this.#told.set(key, shown.operation);
      else this.#told.delete(key);
      if (!shown) told.push({ key, look: null });
      else if (!isTold && isPlainStroke(shown) && key === keyOf(shown.operation)) strokes.push(shown);
      else {
        const { operation, ...look } = shown;
        told.push(isTold ? { key, look } : { key, operation, look });
      }
    }
    this.#ask({ type: "marks", marks: told, strokes: pack(strokes) });
  }

  /**
   * Has a part of the board drawn. Answers come in the order of the asking.
   * @param {Part} part @param {(bitmap: ImageBitmap) => void} done
   * @returns {number} of this job
   */
  draw(part, done) {
    const id = this.#job(done);
    this.#ask({ type: "tile", id, ...part });
    return id;
  }

  /** The same, to wait for. @param {Part} part @returns {Promise<ImageBitmap>} */
  picture(part) {
    return new Promise((resolve) => this.draw(part, resolve));
  }

  /** @param {(result: any) => void} done takes the answer */
  #job(done) {
    const id = this.#next;
    this.#next += 1;
    this.#jobs.set(id, done);
    return id;
  }

  /** @param {Ask} ask */
  #ask(ask) {
    this.#worker.postMessage(ask);
  }
}
