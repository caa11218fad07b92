// Line, arrow, rectangle, ellipse and diamond: from where the pointer goes down to where it goes up.

import { keyOf } from "../../core/operations.js";
import { boxBetween, middleOf } from "../../geometry/boxes.js";
import { highlight, targetFor } from "../anchoring.js";
import { readableColor } from "../contrast.js";
import { lineSizeOf } from "../editor_state.js";
import { withInnerEnds } from "../inner_ends.js";
import { commit, propose } from "../proposals.js";
import { routing, settled } from "../routes.js";
import { Snapping } from "../snapping.js";
import { stepped } from "./line_ends.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */
/** @typedef {import("../../core/types.d.ts").Body} Body */
/** @typedef {import("../../geometry/boxes.js").Point} Point */

const LEAST_PX = 4;
const SNAPPED_MIN_PX = 14;
/** The heads of an arrow on which none were set. */
const HEAD_AT_END = 2;

/** @implements {Tool} */
export class ShapeTool {
  cursor = "crosshair";
  #editor;
  #form;
  /** @type {Spot | null} */
  #from = null;
  /** Of the start and the end. @type {(import("../anchoring.js").Target | null)[]} */
  #targets = [];
  #snapping;
  #lamport = 0;
  /** Of the gesture's latest spot. */
  #style;

  /** @param {EditorState} editor @param {"line" | "arrow" | "rectangle" | "ellipse" | "diamond"} form */
  constructor(editor, form) {
    this.#editor = editor;
    this.#form = form;
    this.#style = editor.style;
    this.#snapping = new Snapping(editor);
  }

  /** @param {Spot} spot */
  press(spot) {
    this.#from = spot;
    this.#lamport = this.#editor.board.replica.nextLamport;
  }

  /** @param {Spot[]} spots */
  drag(spots) {
    const [from, to] = [this.#from, spots.at(-1)];
    if (!from || !to) return;
    this.#style = to.style ?? this.#editor.style;
    const isLong = Math.hypot(to.x - from.x, to.y - from.y) >= LEAST_PX * this.#editor.pixel;
    propose(this.#editor, !isLong ? [] : this.#isLine ? this.#line(from, to) : this.#area(from, to), { lamport: this.#lamport });
  }

  /** @param {Spot} spot */
  repeat(spot) {
    this.drag([spot]);
  }

  /** @param {Spot} spot */
  lift(spot) {
    this.drag([spot]);
    this.#rest();
    const [key] = commit(this.#editor);
    // Where this script came late, the person may have moved on since, also to the next shape with this tool.
    if (!key || this.#editor.tool !== this.#form || this.#style !== this.#editor.style) return;
    this.#editor.choose("select");
    this.#editor.select([key]);
  }

  cancel() {
    this.#rest();
    propose(this.#editor, []);
  }

  /** @param {Spot} spot */
  hover(spot) {
    if (!this.#isLine) return;
    this.#targets = [targetFor(this.#editor, spot, [spot.x, spot.y])];
    this.#editor.draw();
  }

  /** @param {CanvasRenderingContext2D} context */
  draw(context) {
    this.#snapping.draw(context);
    for (const target of this.#targets) highlight(context, this.#editor, target);
    return false;
  }

  get #isLine() {
    return this.#form === "line" || this.#form === "arrow";
  }

  /** The name that the new mark will have. */
  get #id() {
    const { identity, seq } = this.#editor.board.replica;
    return { site: identity.site, seq: seq + 1 };
  }

  #rest() {
    this.#from = null;
    this.#targets = [];
    this.#snapping = new Snapping(this.#editor);
  }

  /** @param {Spot} from @param {Spot} to @returns {Body[]} */
  #line(from, to) {
    const editor = this.#editor;
    /** @type {Point} */
    const start = [from.x, from.y];
    /** @type {Point} */
    const held = to.isStraight ? stepped(start, [to.x, to.y]) : [to.x, to.y];
    const [first, last] = [targetFor(editor, to, start, held), targetFor(editor, to, held, start)];
    // What begins and ends on one mark is drawn on it.
    this.#targets = first && last && keyOf(first.anchor) === keyOf(last.anchor) ? [] : [first, last];
    const end = this.#snapping.snap(held, to.isFree || to.isStraight || last !== null);
    const targets = [this.#id];
    const bodies = this.#shape(start, end);
    for (const [at, target] of this.#targets.entries()) if (target) bodies.push({ kind: "bind", targets, ends: at + 1, anchor: target.anchor });
    const isElbow = this.#style.route === "elbow";
    if (isElbow) bodies.push(routing(this.#id, "elbow"), { kind: "reshape", targets, points: [...start, ...end], pressures: null });
    const whole = withInnerEnds(editor, this.#id, bodies, { start: this.#targets[0], end: this.#targets[1] });
    return isElbow ? settled(editor, whole) : whole;
  }

  /** @param {Spot} from @param {Spot} to @returns {Body[]} */
  #area(from, to) {
    // Snapping would flatten a shape that is smaller than its reach.
    const isFree = to.isFree || Math.min(Math.abs(to.x - from.x), Math.abs(to.y - from.y)) < SNAPPED_MIN_PX * this.#editor.pixel;
    const [x0, y0] = this.#snapping.snap([from.x, from.y], isFree);
    let [x1, y1] = this.#snapping.snap([to.x, to.y], isFree || to.isStraight);
    if (to.isStraight) {
      const side = Math.max(Math.abs(x1 - x0), Math.abs(y1 - y0));
      [x1, y1] = [x0 + side * (Math.sign(x1 - x0) || 1), y0 + side * (Math.sign(y1 - y0) || 1)];
    }
    const box = boxBetween(x0, y0, x1, y1);
    this.#snapping.guide(box);
    if (this.#form !== "diamond") return this.#shape([x0, y0], [x1, y1]);
    const [x = 0, y = 0] = middleOf(box).map(Math.round);
    const points = [x, box.y0, box.x1, y, x, box.y1, box.x0, y, x, box.y0];
    return [...this.#shape([box.x0, box.y0], [box.x1, box.y1]), { kind: "reshape", targets: [this.#id], points, pressures: null }];
  }

  /** The mark in the chosen style. @param {Point} start @param {Point} end @returns {Body[]} */
  #shape([x0, y0], [x1, y1]) {
    const { color, fill, dash, heads, letters } = this.#style;
    const size = lineSizeOf(this.#style);
    const form = this.#form === "diamond" ? "line" : this.#form;
    /** @type {Body} */
    const shape = { kind: "shape", form, color, size, opacity: 100, fill: this.#isLine ? 0 : fill, x0, y0, x1, y1 };
    shape.color = readableColor(this.#editor, shape);
    const values = { ...(dash ? { dash } : {}), ...(letters ? { letters } : {}), ...(form === "arrow" && heads !== HEAD_AT_END ? { heads } : {}) };
    return Object.keys(values).length ? [shape, { kind: "arrange", targets: [this.#id], ...values }] : [shape];
  }
}
