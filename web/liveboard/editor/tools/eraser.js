// The eraser: whole marks, or the points of strokes that it passes over.

import { compareRanks } from "../../core/features.js";
import { keyOf, RANGES_MAX } from "../../core/operations.js";
import { united } from "../../core/picture.js";
import { boxOf, meets } from "../../geometry/boxes.js";
import { marksAt, pointsNear } from "../../geometry/hit_test.js";
import { LOCKED } from "../editor_state.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../core/types.d.ts").Range} Range */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */

const REACH_PX = 9;
const FADED = 0.22;

/** Whether people draw on such a mark: a picture, a text, a note, a frame, or a filled or labelled shape. @param {Shown} shown */
const isSurface = ({ operation: { kind }, fill, features }) => kind === "shape" ? Boolean(fill || features?.words || features?.values.frame) : kind !== "stroke";

/** @implements {Tool} */
export class EraserTool {
  cursor = "none";
  #editor;
  /** What it has passed over since it went down: all of a mark (no ranges), or points. @type {Map<string, Range[]>} */
  #touched = new Map();
  /** @type {Spot | null} */
  #last = null;
  /** Every mark on its way, with the test whether another mark shields it. @type {Map<string, [Shown, (other: Shown) => boolean]>} */
  #met = new Map();
  /** Why a mark on its way stays. */
  #excuse = "";

  /** @param {EditorState} editor */
  constructor(editor) {
    this.#editor = editor;
  }

  /** @param {Spot} spot */
  press(spot) {
    this.#last = spot;
    this.#met.clear();
    this.#excuse = "";
    this.#pass(spot);
  }

  /** @param {Spot[]} spots */
  drag(spots) {
    for (const spot of spots) {
      // Between two reports of a fast pointer nothing is left out.
      const from = this.#last ?? spot;
      const steps = Math.ceil(Math.hypot(spot.left - from.left, spot.top - from.top) / REACH_PX);
      for (let step = 1; step <= steps; step += 1) {
        const part = step / steps;
        this.#pass({ ...spot, x: from.x + (spot.x - from.x) * part, y: from.y + (spot.y - from.y) * part });
      }
      this.#last = spot;
    }
    this.#editor.draw();
  }

  lift() {
    const touched = new Map(this.#touched);
    this.#touched.clear();
    this.#last = null;
    if (this.#excuse && !touched.size) this.#editor.say(this.#excuse);
    const ranges = (/** @type {import("../../core/types.d.ts").OpId} */ id) => (touched.get(keyOf(id)) ?? []).slice(0, RANGES_MAX);
    const erased = this.#editor.bodiesOf(touched.keys(), (targets) => ({ kind: "erase", targets: targets.map((id) => ({ ...id, ranges: ranges(id) })) }));
    const whole = [...touched].flatMap(([key, { length }]) => (length ? [] : key));
    if (erased.length) this.#editor.board.doAll([...this.#editor.releasing(whole), ...erased]);
    this.#editor.stage.restoreAppearance();
  }

  cancel() {
    this.#touched.clear();
    this.#last = null;
    this.#editor.stage.restoreAppearance();
  }

  /** @param {Spot} spot */
  hover(spot) {
    this.#last = spot;
    this.#editor.draw();
  }

  /** @param {CanvasRenderingContext2D} context */
  draw(context) {
    if (!this.#last) return false;
    context.strokeStyle = this.#editor.stage.voice;
    context.lineWidth = 1.5;
    context.beginPath();
    context.arc(this.#last.left, this.#last.top, REACH_PX, 0, 2 * Math.PI);
    context.stroke();
    return false;
  }

  /** @param {Spot} spot */
  #pass({ x, y, style = this.#editor.style }) {
    const { stage } = this.#editor;
    const reach = REACH_PX * this.#editor.pixel;
    for (const shown of marksAt(stage.scene, x, y, reach)) {
      const key = keyOf(shown.operation);
      if (style.isPart && shown.operation.kind !== "stroke") this.#excuse ||= "Parts erases only ink. Choose Whole to erase other objects.";
      else if (!style.isPart && this.#met.has(key)) continue;
      else if (!style.isPart && this.#meet(key, shown)) this.#excuse ||= "The eraser spares an object under ink. To remove it, select it and choose Delete.";
      else if (!this.#editor.mayChange(shown.operation)) this.#excuse = this.#editor.isLocked(shown.operation) ? LOCKED : "On this board you can only edit your own drawings.";
      else if (style.isPart) this.#rub(key, shown, x, y, reach);
      else {
        this.#touched.set(key, []);
        stage.overrideAppearance([key], (mark) => ({ ...mark, opacity: Math.ceil(mark.opacity * FADED) }));
      }
    }
  }

  /**
   * Spares each surface that has ink on it, or whose sweep also meets a mark on top of it or ink beside it.
   * @param {string} key @param {Shown} shown a mark that is new to this sweep @returns {boolean} whether this mark is spared
   */
  #meet(key, shown) {
    const { stage } = this.#editor;
    const box = boxOf(shown, stage.measure);
    const isInk = (/** @type {Shown} */ other) => other.operation.kind === "stroke";
    const isShieldedBy = (/** @type {Shown} */ other) => isSurface(shown) && (meets(box, stage.scene.boxOf(keyOf(other.operation)) ?? box) ? compareRanks(other, shown) > 0 : isInk(other));
    for (const [earlier, [, isShielded]] of this.#met) if (isShielded(shown) && this.#touched.delete(earlier)) stage.overrideAppearance([earlier], (mark) => mark);
    this.#met.set(key, [shown, isShieldedBy]);
    return [...this.#met.values()].some(([other]) => isShieldedBy(other)) || stage.scene.within(box).filter(isInk).some(isShieldedBy);
  }

  /** @param {string} key @param {Shown} shown @param {number} x @param {number} y @param {number} reach */
  #rub(key, shown, x, y, reach) {
    const near = pointsNear(shown, x, y, reach);
    if (near.length === 0 || shown.operation.kind !== "stroke") return;
    const count = shown.operation.points.length / 2;
    const removed = united([...(this.#touched.get(key) ?? []), ...near], count);
    this.#touched.set(key, removed);
    this.#editor.stage.overrideAppearance([key], (mark) => ({ ...mark, removed: united([...mark.removed, ...removed], count) }));
  }
}
