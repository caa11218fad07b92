// The handles of a selection: resizing, rotating, and moving the ends of a line.

import { marksOf } from "../../client/board_file.js";
import { keyOf } from "../../core/operations.js";
import { middleOf } from "../../geometry/boxes.js";
import { isProportional, resized, scaled } from "../../geometry/scaling.js";
import { isOpenLine } from "../../geometry/shapes.js";
import { withRotation } from "../editor_state.js";
import { dropEnd, endsOf, withEndAt } from "./line_ends.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../geometry/boxes.js").Box} Box */
/** @typedef {import("../../core/types.d.ts").Shown} Shown */

const REACH_PX = 11;
const SIDE_PX = 9;
const EDGE_PX = 5;
const LEAST_PX = 6;
/** The number of the handle that turns, behind those of the corners. */
export const TURN = 4;
const TURN_PX = 24;
const WHOLE_TURN = 36_000;
/** With Shift it turns in steps of 15°. */
const STEP = 1500;
/** More than so many marks keep their size: all of them are drawn at every move of the pointer. */
const MARKS_MAX = 200;

export class Resizer {
  #editor;
  /** @type {{box: Box, corner: number, marks: Shown[]} | null} */
  #held = null;
  /** @type {Shown[]} */
  #made = [];

  /** @param {EditorState} editor */
  constructor(editor) {
    this.#editor = editor;
  }

  /** @param {Spot} spot @param {Box | null} box of what is selected @returns {number} of a corner; -1 for none */
  cornerAt({ left, top }, box) {
    const { selected, board } = this.#editor;
    if (!box || selected.size > MARKS_MAX || board.role === 0) return -1;
    return this.#handles(box).findIndex(([x, y]) => Math.hypot(x - left, y - top) <= REACH_PX);
  }

  /** @param {number} corner @param {Box} box */
  press(corner, box) {
    const { stage, selected } = this.#editor;
    const marks = stage.scene.in(box).filter(({ operation }) => selected.has(keyOf(operation)) && !this.#editor.isLocked(operation));
    this.#held = { box, corner, marks };
  }

  /** @param {Spot} spot */
  drag(spot) {
    if (!this.#held) return;
    const { box, corner, marks } = this.#held;
    if (this.#ends) return this.#show(marks.map((mark) => withEndAt(mark, corner, spot)));
    if (corner === TURN) {
      const turn = angleTo(box, spot);
      return this.#show(marks.map((mark) => withRotation(mark, turn)), marks.map(({ operation }) => ({ kind: "arrange", targets: [operation], turn })));
    }
    const [fromX, fromY] = [corner % 2 ? box.x0 : box.x1, corner < 2 ? box.y1 : box.y0];
    const [wide, high] = [Math.max(box.x1 - box.x0, 1), Math.max(box.y1 - box.y0, 1)];
    const least = LEAST_PX * this.#editor.pixel;
    let byX = Math.max((corner % 2 ? spot.x - fromX : fromX - spot.x) / wide, Math.min(least / wide, 1));
    let byY = Math.max((corner < 2 ? fromY - spot.y : spot.y - fromY) / high, Math.min(least / high, 1));
    if (isProportional(marks) || spot.isStraight) byX = byY = Math.max(byX, byY);
    this.#show(marks.map((mark) => scaled(mark, { x: fromX, y: fromY, byX, byY })));
  }

  /** @param {Shown[]} made marks as they are to be @param {import("../../core/types.d.ts").Body[]} [doing] as others see them */
  #show(made, doing = made.flatMap(marksOf).map(({ set, ...mark }) => mark)) {
    if (this.#made.length === 0) this.#editor.stage.overrideAppearance(this.#editor.selected, () => undefined);
    this.#made = made;
    this.#editor.draft = made.map(passing);
    this.#editor.preview = doing;
    this.#editor.draw();
  }

  lift() {
    const { board, stage } = this.#editor;
    const corner = this.#held?.corner ?? 0;
    const made = new Map(this.#made.map((shown) => [keyOf(shown.operation), shown]));
    this.#rest();
    if (!made.size) return stage.restoreAppearance();
    stage.lingering = [...made.values()].map(passing);
    const sorted = this.#editor.idsOf(made.keys()).flatMap((id) => made.get(keyOf(id)) ?? []);
    const turn = sorted[0]?.features?.values.turn ?? 0;
    if (this.#ends) board.doAll(sorted.flatMap((line) => dropEnd(stage, line, corner)));
    else if (sorted.length) board.doAll(corner === TURN ? [{ kind: "arrange", targets: this.#editor.idsOf(made.keys()), turn }] : resized(sorted));
  }

  cancel() {
    this.#rest();
    this.#editor.stage.restoreAppearance();
  }

  /** A single selected line has handles at its ends instead of its corners. */
  get #ends() {
    const { selected, stage } = this.#editor;
    const [key = ""] = selected;
    const mark = stage.scene.get(key);
    return selected.size === 1 && mark ? endsOf(mark) : null;
  }

  get isHeld() {
    return this.#held !== null;
  }

  /** @param {CanvasRenderingContext2D} context in CSS pixels @param {Box} box */
  draw(context, box) {
    const { stage, selected } = this.#editor;
    if (selected.size > MARKS_MAX) return;
    context.fillStyle = stage.paper;
    for (const [at, [x, y]] of this.#handles(box).entries()) {
      context.beginPath();
      context.roundRect(x - SIDE_PX / 2, y - SIDE_PX / 2, SIDE_PX, SIDE_PX, at === TURN ? SIDE_PX / 2 : 2);
      context.fill();
      context.stroke();
    }
  }

  /** On the canvas: above left, above right, below left, below right, and what turns. @param {Box} box @returns {[number, number][]} */
  #handles({ x0, y0, x1, y1 }) {
    if (this.#ends) return this.#ends.map((end) => this.#editor.view.toCanvas(...end));
    const [left, top] = this.#editor.view.toCanvas(x0, y0);
    const [right, bottom] = this.#editor.view.toCanvas(x1, y1);
    const [l, t, r, b] = [left - EDGE_PX, top - EDGE_PX, right + EDGE_PX, bottom + EDGE_PX];
    const { selected, stage } = this.#editor;
    const [key = ""] = selected;
    const mark = stage.scene.get(key);
    return [[l, t], [r, t], [l, b], [r, b], ...(selected.size === 1 && mark && mayTurn(mark) ? /** @type {[number, number][]} */ ([[(l + r) / 2, t - TURN_PX]]) : [])];
  }

  #rest() {
    this.#held = null;
    this.#made = [];
    this.#editor.draft = [];
    this.#editor.preview = [];
  }
}

/** Lines go from place to place, and frames stand upright. @param {Shown} shown */
const mayTurn = (shown) => !isOpenLine(shown) && !shown.features?.values.frame;

/** The rotation at which the top of a box faces the pointer. @param {Box} box @param {Spot} spot */
function angleTo(box, { x, y, isStraight }) {
  const [middleX, middleY] = middleOf(box);
  const step = isStraight ? STEP : 1;
  const angle = (Math.atan2(y - middleY, x - middleX) * WHOLE_TURN) / (2 * Math.PI) + WHOLE_TURN / 4;
  return (((Math.round(angle / step) * step) % WHOLE_TURN) + WHOLE_TURN) % WHOLE_TURN;
}

/** As it looks for a moment: its shape is not to be kept. @param {Shown} shown @returns {Shown} */
const passing = (shown) => ({ ...shown, operation: { ...shown.operation, seq: 0 } });
