// Selects marks by a click or a box, and starts the gestures that change them.

import { keyOf } from "../../core/operations.js";
import { boxBetween } from "../../geometry/boxes.js";
import { isPage, withGroups } from "../../geometry/groups.js";
import { marksAt } from "../../geometry/hit_test.js";
import { anchorAt } from "../anchoring.js";
import { commit, propose } from "../proposals.js";
import { Mover } from "./mover.js";
import { Selection } from "./selection.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/**
 * What a drag does. `drag` proposes operations to the editor; without `lift`, the drop commits the last proposal.
 * @typedef {object} Gesture
 * @property {(spot: Spot) => void} drag
 * @property {() => void} [lift]
 * @property {() => void} [cancel]
 * @property {(context: CanvasRenderingContext2D) => void} [draw]
 * @property {[dx: number, dy: number]} [offset] at which the selection's outline is drawn; without one it is hidden
 */
/** `remove` answers a double click. @typedef {{point: [number, number], form: "square" | "round" | "dot", cursor: string, grab: (from: Spot) => Gesture, remove?: () => void}} Handle */

const REACH_PX = 6;
const START_PX = 3;
/** A finger is so many times less exact. */
const FINGER = 2;

/** @implements {Tool} */
export class SelectTool {
  cursor = "default";
  #editor;
  #words;
  #write;
  /** `begin` is called once the pointer has moved. `isHollow`: on nothing, within the selection. @type {{from: Spot, begin: () => Gesture, isHollow: boolean} | null} */
  #press = null;
  /** @type {Gesture | null} */
  #gesture = null;
  /** The selection that the gesture began with: a colleague may have moved the marks since. @type {Selection | null} */
  #held = null;
  /** @type {{selected: Set<string>, version: number, selection: Selection} | null} */
  #known = null;

  /** @param {EditorState} editor @param {(shown: Shown) => void} words edits a text @param {(spot: Spot) => void} [write] begins one */
  constructor(editor, words, write = () => {}) {
    this.#editor = editor;
    this.#words = words;
    this.#write = write;
  }

  /** @param {Spot} spot */
  press(spot) {
    const editor = this.#editor;
    const handle = this.#selection.handleAt(spot);
    if (handle) {
      this.#press = { from: spot, begin: () => handle.grab(spot), isHollow: false };
      return;
    }
    const { selected } = editor;
    const [mark, pressed] = [this.#markAt(spot), this.#markAt(spot, true)];
    const isInside = this.#selection.holds(spot) && (Boolean(mark) || !editor.marksOf(selected).some(isPage));
    const key = pressed ? keyOf(pressed.operation) : "";
    if (mark && spot.isMany) {
      const group = this.#groupOf([mark]);
      editor.select(selected.has(key) ? [...selected].filter((each) => !group.has(each)) : [...selected, ...group]);
    } else if (mark && !selected.has(key)) editor.select(this.#groupOf([mark]));
    else if (!mark && !isInside && !spot.isMany) editor.select([]);
    editor.point(key);
    const isMove = editor.selected.size && (mark || isInside);
    this.#press = { from: spot, begin: () => (isMove ? new Mover(editor, spot) : this.#marquee(spot)), isHollow: !mark && isInside && !spot.isMany };
  }

  /** @param {Spot[]} spots */
  drag(spots) {
    const to = spots.at(-1);
    if (!to || !this.#press) return;
    const { from, begin } = this.#press;
    if (!this.#gesture && Math.hypot(to.x - from.x, to.y - from.y) >= START_PX * this.#slopOf(to)) [this.#held, this.#gesture] = [this.#selection, begin()];
    this.#gesture?.drag(to);
    this.#editor.draw();
  }

  /** @param {Spot} spot */
  repeat(spot) {
    this.drag([spot]);
  }

  /** @param {Spot} spot */
  lift(spot) {
    this.drag([spot]);
    const [press, gesture] = [this.#press, this.#gesture];
    this.#press = this.#gesture = null;
    if (gesture?.lift) gesture.lift();
    else if (gesture) commit(this.#editor);
    else if (press?.isHollow) this.#editor.select([]);
  }

  cancel() {
    this.#gesture?.cancel?.();
    this.#press = this.#gesture = null;
    propose(this.#editor, []);
  }

  /** @param {Spot} spot */
  twice(spot) {
    const { stage } = this.#editor;
    const remove = this.#selection.handleAt(spot)?.remove;
    if (remove) return remove();
    // A double click inside an empty shape labels it.
    const enclosing = anchorAt(stage, spot.x, spot.y);
    const mark = this.#markAt(spot) ?? (enclosing && stage.scene.get(keyOf(enclosing)));
    if (mark?.operation.kind !== "text" && mark?.operation.kind !== "shape") this.#write(spot);
    else if (this.#editor.changeable([mark]).length) this.#words(mark);
  }

  /** @param {Spot | null} spot */
  menu(spot) {
    const editor = this.#editor;
    const mark = spot && this.#markAt(spot, !this.#selection.holds(spot));
    if (mark && editor.canEdit && !editor.selected.has(keyOf(mark.operation))) {
      editor.choose("select");
      editor.select(this.#groupOf([mark]));
    } else if (spot && !mark && !this.#selection.holds(spot)) editor.select([]);
    if (mark) editor.point(keyOf(mark.operation));
    const { left, top } = spot ?? { left: editor.view.width / 2, top: editor.view.height / 2 };
    editor.dispatchEvent(new CustomEvent("menu", { detail: { left, top } }));
  }

  /** @param {Spot} spot */
  hover(spot) {
    this.cursor = this.#selection.handleAt(spot)?.cursor ?? (this.#markAt(spot) || this.#selection.holds(spot) ? "move" : "default");
  }

  /** @param {CanvasRenderingContext2D} context */
  draw(context) {
    const gesture = this.#gesture;
    if (gesture?.offset) this.#held?.draw(context, gesture.offset);
    else if (!gesture) this.#selection.draw(context);
    gesture?.draw?.(context);
    return false;
  }

  get #selection() {
    const { stage, selected } = this.#editor;
    const { version } = stage.scene;
    if (this.#known?.selected !== selected || this.#known.version !== version) this.#known = { selected, version, selection: new Selection(this.#editor) };
    return this.#known.selection;
  }

  /** Units of the board in what counts as one pixel for this pointer. @param {Spot} spot */
  #slopOf({ isTouch }) {
    return (isTouch ? FINGER : 1) * this.#editor.pixel;
  }

  /** Only the menu selects a page, so that a drag on it selects what is written there. @param {Spot} spot */
  #markAt(spot, withPages = false) {
    const [mark] = marksAt(this.#editor.stage.scene, spot.x, spot.y, REACH_PX * this.#slopOf(spot));
    return mark && isPage(mark) && !withPages ? undefined : mark;
  }

  /** @param {Shown[]} marks */
  #groupOf(marks) {
    return withGroups(this.#editor.stage.scene, this.#editor.changeable(marks));
  }

  /** The box that selects what lies within it. @param {Spot} from @returns {Gesture} */
  #marquee(from) {
    const editor = this.#editor;
    let box = boxBetween(from.x, from.y, from.x, from.y);
    return {
      offset: [0, 0],
      drag: ({ x, y }) => (box = boxBetween(from.x, from.y, x, y)),
      lift: () => editor.select([...(from.isMany ? editor.selected : []), ...this.#groupOf(editor.stage.scene.within(box))]),
      draw(context) {
        const { view, stage } = editor;
        Object.assign(context, { strokeStyle: stage.voice, lineWidth: 1.5 });
        context.setLineDash([4, 4]);
        context.strokeRect(...view.toCanvas(box.x0, box.y0), (box.x1 - box.x0) * view.scale, (box.y1 - box.y0) * view.scale);
      },
    };
  }
}
