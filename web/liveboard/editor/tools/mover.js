// The gesture that moves the selection, or copies it with Alt.

import { keyOf } from "../../core/operations.js";
import { boundsOf, moved } from "../../geometry/extents.js";
import { withContents } from "../../geometry/groups.js";
import { copiesOf, making, shifted } from "../clipboard.js";
import { lacksOf, sayLacks } from "../copy_lacks.js";
import { commit, propose } from "../proposals.js";
import { recipe } from "../recipes.js";
import { Snapping } from "../snapping.js";
import { Carried } from "./carried.js";

/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("./select.js").Gesture} Gesture */

/** More marks are carried as a bitmap, and drawn exactly when the pointer rests. */
const DRAWN_MAX = 300;
const REST_MS = 300;

/** @implements {Gesture} */
export class Mover {
  /** @type {[dx: number, dy: number]} */
  offset = [0, 0];
  #editor;
  #from;
  /** As they were at the press. A colleague's move meanwhile does not pull them from under the pointer. */
  #marks;
  /** The same with those that may not move. A copy takes them too. */
  #originals;
  #bounds;
  #snapping;
  #carried;
  /** @type {import("../../core/types.d.ts").Mark[] | null} */
  #copies = null;
  #isCopy = false;
  #timer = 0;

  /** @param {import("../editor_state.js").EditorState} editor @param {Spot} from */
  constructor(editor, from) {
    const { stage, selected } = editor;
    this.#editor = editor;
    this.#from = from;
    this.#marks = editor.movable(editor.carried());
    this.#originals = editor.marksOf(withContents(stage.scene, selected));
    const keys = new Set(this.#marks.map(({ operation }) => keyOf(operation)));
    this.#bounds = keys.size ? boundsOf(this.#marks, stage.measure) : null;
    this.#snapping = new Snapping(editor, keys);
    this.#carried = keys.size > DRAWN_MAX ? new Carried(editor, keys) : null;
  }

  /** @param {Spot} spot */
  drag({ x, y, isStraight, isCopy, isFree }) {
    if (!this.#bounds) return;
    const [across, down] = [x - this.#from.x, y - this.#from.y];
    const [mayX, mayY] = [
      !isStraight || Math.abs(across) >= Math.abs(down),
      !isStraight || Math.abs(across) < Math.abs(down),
    ];
    const [pullX, pullY] = this.#snapping.pull(moved(this.#bounds, mayX ? across : 0, mayY ? down : 0), isFree);
    const offset = /** @type {[number, number]} */ ([mayX ? across + pullX : 0, mayY ? down + pullY : 0]);
    const isResting = offset.join() === this.offset.join() && isCopy === this.#isCopy;
    [this.offset, this.#isCopy] = [offset, isCopy];
    this.#snapping.guide(moved(this.#bounds, ...offset));
    if (!this.#carried) this.#propose();
    else if (!isResting) this.#carry(this.#carried);
  }

  lift() {
    const editor = this.#editor;
    this.#propose();
    const keys = commit(editor);
    this.#end(true);
    if (!this.#isCopy || !keys.length) return;
    editor.select(keys.slice(0, this.#copies?.length));
    sayLacks(editor, lacksOf(editor, this.#originals));
  }

  cancel() {
    this.#end(false);
  }

  /** @param {CanvasRenderingContext2D} context */
  draw(context) {
    this.#snapping.draw(context);
  }

  #propose() {
    const [dx, dy] = this.offset;
    propose(this.#editor, this.#bodies(), this.#isCopy ? { brief: recipe("copy", this.#originals, { dx, dy }) } : {});
  }

  #bodies() {
    const editor = this.#editor;
    if (!this.#isCopy) return editor.moving(this.#marks, ...this.offset);
    if (!this.offset.some(Boolean)) return [];
    this.#copies ??= copiesOf(editor, this.#originals);
    return making(
      editor.board.replica,
      this.#copies.map((body) => shifted(body, ...this.offset)),
    );
  }

  /** This page previews only the marks that lines outside the bitmap are bound to. @param {Carried} carried */
  #carry(carried) {
    const editor = this.#editor;
    const [dx, dy] = this.offset;
    carried.carry(dx, dy, this.#isCopy);
    if (this.#isCopy) propose(editor, []);
    else {
      const anchors = editor.stage.bindings.anchorsOfOthers(this.#marks);
      propose(editor, this.#bodies(), { shown: editor.placing(anchors.map((shown) => ({ shown, dx, dy }))) });
    }
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#propose();
      carried.land();
    }, REST_MS);
  }

  /** @param {boolean} isDropped */
  #end(isDropped) {
    clearTimeout(this.#timer);
    this.#carried?.close(isDropped);
  }
}
