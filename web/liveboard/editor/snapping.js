// Snaps to the edges and centres of the shapes in sight, and draws the guide lines.

import { keyOf } from "../core/operations.js";
import { boundsOf } from "../geometry/extents.js";
import { isOpenLine } from "../geometry/shapes.js";

/** @typedef {import("../geometry/boxes.js").Box} Box */
/** @typedef {import("../geometry/boxes.js").Point} Point */

const SNAP_PX = 5;
/** Only so many of the nearest shapes attract. On a full board every place would be near some edge. */
const NEIGHBOURS_MAX = 24;
const GUIDE_OVERHANG_PX = 10;
const AXES = /** @type {const} */ ([0, 1]);

export class Snapping {
  #editor;
  #own;
  /** The shapes in sight, and the scene and view that they are of. @type {Box[]} */
  #boxes = [];
  #sight = "";
  /** @type {Box[]} */
  #near = [];
  /** @type {[Point, Point][]} */
  #guides = [];

  /** @param {import("./editor_state.js").EditorState} editor @param {Set<string>} [own] keys of the marks in the gesture */
  constructor(editor, own = new Set()) {
    this.#editor = editor;
    this.#own = own;
  }

  /**
   * How far a box, or a point, must move to lie in line with a neighbour. 0 on an axis where nothing is near.
   * @param {Box} box @param {boolean} [isOff] @returns {Point}
   */
  pull(box, isOff = false) {
    const ranked = isOff ? [] : this.#inSight().map((other) => ({ other, gap: gapOf(box, other) }));
    this.#near = ranked
      .sort((a, b) => a.gap - b.gap)
      .slice(0, NEIGHBOURS_MAX)
      .map(({ other }) => other);
    const [dx = 0, dy = 0] = AXES.map((axis) => {
      const steps = this.#near.flatMap((other) =>
        linesOf(other, axis).flatMap((to) => linesOf(box, axis).map((from) => to - from)),
      );
      const least = steps.reduce((best, step) => (Math.abs(step) < Math.abs(best) ? step : best), Infinity);
      return Math.abs(least) <= SNAP_PX * this.#editor.pixel ? Math.round(least) : 0;
    });
    return [dx, dy];
  }

  /** A point after its pull, with its guides. @param {Point} point @param {boolean} [isOff] @returns {Point} */
  snap([x, y], isOff) {
    const [dx, dy] = this.pull({ x0: x, y0: y, x1: x, y1: y }, isOff);
    this.guide({ x0: x + dx, y0: y + dy, x1: x + dx, y1: y + dy });
    return [x + dx, y + dy];
  }

  /** Shows the lines that a box shares with the neighbours of the last pull. @param {Box} box */
  guide(box) {
    const overhang = GUIDE_OVERHANG_PX * this.#editor.pixel;
    this.#guides = AXES.flatMap((axis) =>
      [...new Set(linesOf(box, axis))].flatMap((line) => {
        const others = this.#near.filter((other) => linesOf(other, axis).some((each) => Math.abs(each - line) <= 1));
        const span = [box, ...others].flatMap((each) => linesOf(each, axis ? 0 : 1));
        const ends = [Math.min(...span) - overhang, Math.max(...span) + overhang];
        return others.length
          ? [/** @type {[Point, Point]} */ (ends.map((end) => (axis ? [end, line] : [line, end])))]
          : [];
      }),
    );
  }

  /** @param {CanvasRenderingContext2D} context */
  draw(context) {
    const { view, stage } = this.#editor;
    context.strokeStyle = stage.voice;
    context.lineWidth = 1;
    context.setLineDash([5, 3]);
    context.beginPath();
    for (const [from, to] of this.#guides) {
      context.moveTo(...view.toCanvas(...from));
      context.lineTo(...view.toCanvas(...to));
    }
    context.stroke();
    context.setLineDash([]);
  }

  #inSight() {
    const { view, stage } = this.#editor;
    const sight = JSON.stringify([stage.scene.version, view.sight]);
    if (sight !== this.#sight) {
      this.#sight = sight;
      this.#boxes = stage.scene
        .in(view.sight)
        .filter(
          (shown) => shown.operation.kind !== "stroke" && !isOpenLine(shown) && !this.#own.has(keyOf(shown.operation)),
        )
        .map((shown) => boundsOf([shown], stage.measure));
    }
    return this.#boxes;
  }
}

/** The edges and the centre. @param {Box} box @param {0 | 1} axis */
const linesOf = ({ x0, y0, x1, y1 }, axis) => (axis ? [y0, (y0 + y1) / 2, y1] : [x0, (x0 + x1) / 2, x1]);

/** @param {Box} a @param {Box} b */
const gapOf = (a, b) => Math.hypot(Math.max(a.x0 - b.x1, b.x0 - a.x1, 0), Math.max(a.y0 - b.y1, b.y0 - a.y1, 0));
