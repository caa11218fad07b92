// Runs a check of the geometry judge on many random boards. `SEEDS=1000 node --test ...` runs more of them.

import assert from "node:assert/strict";
import test from "node:test";
import { ShapeTool } from "../../web/liveboard/editor/tools/shape.js";
import { Desk } from "./liveboard_desk.js";
import { boxOf, CORNERS, dice, KINDS, markOf, pictureOf, placeOf, plus, spanOf, spun } from "./liveboard_ruler.js";

/** @typedef {[number, number]} Point */
/** @typedef {import("../../web/liveboard/editor/editor_state.js").Tool} Tool */

const SEEDS = Number(process.env.SEEDS ?? 40);

/** Two pages, at a random zoom. Lengths are in screen pixels, so that gestures are the same at every zoom. */
class Trial {
  me = new Desk("a");
  you = new Desk("b");

  /** @param {number} seed */
  constructor(seed) {
    this.roll = dice(seed);
    this.me.view.zoom = 2 ** this.roll(-4, 3);
    this.px = 8 / this.me.view.zoom;
    /** @type {Point} */
    this.middle = [Math.round(this.roll(-1e6, 1e6)), Math.round(this.roll(-1e6, 1e6))];
    this.me.view.goTo(...this.middle);
  }

  /** @template T @param {T[]} list */
  pick(list) {
    return /** @type {T} */ (list[Math.floor(this.roll(0, list.length))]);
  }

  /** @param {number} least @param {number} most @returns {Point} */
  step(least, most) {
    return spun([this.roll(least, most) * this.px, 0], this.roll(0, 360));
  }

  /** A mark that was moved before. @param {Point} offset in pixels @param {object} [set] */
  add(offset, kind = this.pick(KINDS), set = {}) {
    const turn = this.pick([0, 9000, Math.floor(this.roll(1, 35_999)), Math.floor(this.roll(1, 35_999))]);
    const [dx = 0, dy = 0] = this.step(0, 900).map(Math.round);
    const centre = plus(plus(this.middle, offset, this.px), [dx, dy], -1);
    const mark = markOf(kind, centre, [this.roll(80, 160) * this.px, this.roll(80, 160) * this.px], { turn, ...set });
    const [key = ""] = this.me.add(mark);
    this.me.doAll([{ kind: "move", targets: this.me.editor.idsOf([key]), dx, dy }]);
    return key;
  }

  /** @param {string} key */
  place(key) {
    return placeOf(this.me.scene.get(key));
  }

  /** An arrow from the middle of a mark, or from the edge of a picture, to another mark. @param {string} from @param {string} to */
  connect(from, to) {
    this.me.editor.style.route = this.pick(["straight", "elbow"]);
    const isPicture = this.me.scene.get(from)?.operation.kind === "image";
    this.drag(
      this.place(from).at([isPicture ? 0.95 : 0, 0]),
      this.place(to).centre,
      {},
      new ShapeTool(this.me.editor, "arrow"),
    );
  }

  /** A whole gesture. The drop must change neither screen. @param {Point} from @param {Point} to @param {object} keys @param {Tool} [tool] */
  drag(from, to, keys, tool) {
    const { me, you } = this;
    me.save(you);
    const drop = me.hold(from, to, keys, tool);
    me.tell(you);
    const [mine, yours] = [pictureOf(me.drawn()), pictureOf(you.drawn())];
    drop();
    assert.deepEqual(mine, pictureOf(me.drawn()), "my screen changed at the drop");
    me.save(you);
    assert.deepEqual(pictureOf(you.drawn()), mine, "a late preview changed your screen");
    you.others.previews.clear();
    assert.deepEqual(yours, pictureOf(you.drawn()), "your screen changed at the drop");
  }

  /** One mark or several, with an arrow to a mark that is not selected. */
  selection() {
    const offsets = /** @type {Point[]} */ ([
      [0, 0],
      [260, 40],
      [-40, 260],
    ]).slice(0, this.pick([1, 1, 2, 3]));
    const keys = offsets.map((offset) => this.add(offset, undefined, { dash: this.pick([0, 1]) }));
    const [first = ""] = keys;
    const far = this.add([-2000, -900], "ellipse", { words: "Far" });
    if (this.me.scene.get(first)?.operation.kind !== "stroke") this.connect(first, far);
    this.me.editor.select(keys);
    const corners = keys.flatMap((key) => CORNERS.map((corner) => this.place(key).at(corner)));
    const hasInk = keys.some((key) => !("x" in (this.me.scene.get(key)?.operation ?? {})));
    const box = keys.length === 1 ? this.place(first) : boxOf(spanOf(corners));
    return { keys, first, box, margin: 5 * this.px + (hasInk ? 8 : 0) };
  }
}

/** @param {string} name @param {(trial: Trial) => void} run */
export function judge(name, run) {
  test(name, () => {
    for (let seed = 0; seed < SEEDS; seed += 1) {
      try {
        run(new Trial(seed));
      } catch (cause) {
        throw new Error(`seed ${seed}: ${cause}`, { cause });
      }
    }
  });
}
