// Shows marks otherwise than the board has them: as a gesture would leave them, or hidden under a text field.
// The worker draws these looks into the tiles. Until it has, the page paints the changed places itself.

import { compareRanks } from "../core/features.js";
import { keyOf } from "../core/operations.js";
import { grown, united } from "../geometry/boxes.js";
import { Scene } from "../geometry/scene.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */

/** The page paints at most so many marks per frame. With more, the picture follows at the worker's pace. */
const PAINTED_MAX = 600;
/** Smoothing and some letters reach beyond a mark's box. */
const BLEED_PX = 3;

export class Looks {
  #stage;
  #tiles;
  /** @type {Map<string, (shown: Shown) => Shown | undefined>} */
  #overrides = new Map();
  /** @type {Map<string, Shown | undefined>} */
  #previewed = new Map();
  /** The keys of both, and how those marks look. @type {Set<string>} */
  #keys = new Set();
  #altered;
  /** Looks that the worker does not have yet, with the box that it has instead. @type {Map<string, Box | undefined>} */
  #unsent = new Map();
  /** Places that the worker is drawing anew. @type {Box[]} */
  #stale = [];

  /** @param {import("./stage.js").Stage} stage @param {import("./tiles.js").Tiles} tiles */
  constructor(stage, tiles) {
    this.#stage = stage;
    this.#tiles = tiles;
    this.#altered = new Scene(stage.measure);
  }

  /** A mark as it is drawn, also in mid-gesture. @param {string} key */
  get(key) {
    return this.#sceneOf(key).get(key);
  }

  /** @param {string} key */
  boxOf(key) {
    return this.#sceneOf(key).boxOf(key);
  }

  /** @param {Map<string, Shown | undefined>} marks replace those of the last call */
  preview(marks) {
    const keys = new Set([...this.#previewed.keys(), ...marks.keys()]);
    this.#previewed = marks;
    this.#update(keys);
  }

  /** @param {string[]} keys @param {(shown: Shown) => Shown | undefined} look */
  override(keys, look) {
    for (const key of keys) this.#overrides.set(key, look);
    this.#update(keys);
    this.#send();
  }

  restore() {
    const keys = [...this.#overrides.keys()];
    this.#overrides.clear();
    this.#update(keys);
    this.#send();
  }

  /** The board's own marks have changed, and the worker has been told. @param {Iterable<string>} keys */
  follow(keys) {
    const altered = [...keys].filter((key) => this.#keys.has(key));
    if (!altered.length) return;
    for (const key of altered) if (!this.#stage.scene.get(key)) this.#overrides.delete(key);
    this.#update(altered);
    this.#send();
  }

  /**
   * Draws the tiles, and paints over them where they are behind. The worker gets new looks only when it has drawn the last.
   * @param {CanvasRenderingContext2D} context @param {import("../geometry/view.js").View} view
   */
  draw(context, view) {
    this.#tiles.draw(context, view);
    if (this.#tiles.isWhole) {
      this.#stale = [];
      if (!this.#unsent.size) return;
      this.#send();
      this.#tiles.draw(context, view);
    }
    if (this.#stale.length / 2 + this.#unsent.size > PAINTED_MAX) return;
    const boxes = [...this.#stale, ...this.#unsentBoxes()];
    const all = united(boxes);
    // One rectangle is much faster to search and to clip than many, unless it takes in too many other marks.
    if (all && !this.#paint(context, view, [all])) this.#paint(context, view, boxes);
  }

  /** A picture of the board's own marks, without anybody's gesture. The worker answers in order. @param {import("./renderer.js").Part} part */
  plainPicture(part) {
    const { renderer, scene } = this.#stage;
    const keys = [...this.#keys, ...this.#unsent.keys()];
    renderer.put(new Map(keys.map((key) => [key, scene.get(key)])));
    const picture = renderer.picture(part);
    renderer.put(new Map(keys.map((key) => [key, this.get(key)])));
    return picture;
  }

  /** @param {string} key */
  #sceneOf(key) {
    return this.#keys.has(key) ? this.#altered : this.#stage.scene;
  }

  /** @param {Iterable<string>} keys */
  #update(keys) {
    for (const key of keys) {
      if (!this.#unsent.has(key)) this.#unsent.set(key, this.boxOf(key));
      const look = this.#overrides.get(key);
      const shown = (this.#previewed.has(key) ? this.#previewed : this.#stage.scene).get(key);
      if (look || this.#previewed.has(key)) this.#keys.add(key);
      else this.#keys.delete(key);
      this.#altered.put(key, shown && this.#keys.has(key) ? (look ? look(shown) : shown) : undefined);
    }
  }

  #unsentBoxes() {
    return [...this.#unsent].flatMap(([key, before]) => [before ?? [], this.boxOf(key) ?? []].flat());
  }

  #send() {
    const boxes = this.#unsentBoxes();
    this.#stage.renderer.put(new Map([...this.#unsent.keys()].map((key) => [key, this.get(key)])));
    this.#unsent.clear();
    this.#tiles.invalidate(boxes);
    for (const box of boxes) this.#stale.push(box);
  }

  /**
   * @param {CanvasRenderingContext2D} context @param {import("../geometry/view.js").View} view @param {Box[]} boxes
   * @returns {boolean} false if they hold too many marks
   */
  #paint(context, view, boxes) {
    const [scale, left, top] = [view.scale * view.ratio, view.originLeft, view.originTop];
    const bleed = BLEED_PX / view.scale;
    const places = new Path2D();
    /** @type {Set<Shown>} */
    const marks = new Set();
    for (const box of boxes) {
      const { x0, y0, x1, y1 } = grown(box, bleed);
      const [x, y] = [Math.floor(x0 * scale), Math.floor(y0 * scale)];
      places.rect(left + x, top + y, Math.ceil(x1 * scale) - x, Math.ceil(y1 * scale) - y);
      const near = grown(box, 2 * bleed);
      for (const shown of this.#stage.scene.in(near)) if (!this.#keys.has(keyOf(shown.operation))) marks.add(shown);
      for (const shown of this.#altered.in(near)) marks.add(shown);
      if (marks.size > PAINTED_MAX) return false;
    }
    context.save();
    context.clip(places);
    context.clearRect(0, 0, context.canvas.width, context.canvas.height);
    for (const shown of [...marks].sort(compareRanks)) this.#stage.painter.draw(context, shown, { scale, left, top });
    context.restore();
    return true;
  }
}
