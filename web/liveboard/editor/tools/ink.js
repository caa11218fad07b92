// The pen and the highlighter.

import { POINTS_MAX } from "../../core/operations.js";
import { draftOf } from "../editor_state.js";
import { Smoother } from "../../geometry/smoothing.js";

/** @typedef {import("../editor_state.js").EditorState} EditorState */
/** @typedef {import("../editor_state.js").Tool} Tool */
/** @typedef {import("../editor_state.js").Spot} Spot */

/** Points of one operation: it has to stay below 32,768 bytes, and a point takes at most twelve. */
const STROKE_POINTS_MAX = Math.min(POINTS_MAX, 2600);
/** The highlighter is so many times as wide as the pen. */
export const HIGHLIGHTER_WIDTHS = 4;
const HIGHLIGHTER_OPACITY = 38;
/** A stroke looks at the ground this far to each side of its start. */
const PROBE_PX = 8;

/** @implements {Tool} */
export class InkTool {
  cursor = "crosshair";
  /** Counts the strokes of this page. */
  strokes = 0;
  /** @type {Smoother | null} */
  line = null;
  /** The screen loads the real one once the board has a picture or a fill. @type {typeof import("../contrast.js").readableColor} */
  colorOf = (_editor, body) => body.color;
  #editor;
  #tool;
  #lamport = 0;
  /** Suits the ground where the stroke began. */
  #color = 0;

  /** @param {EditorState} editor @param {"pen" | "highlighter"} tool */
  constructor(editor, tool) {
    this.#editor = editor;
    this.#tool = tool;
  }

  /** @param {Spot} spot */
  press(spot) {
    this.#begin(spot.isPen);
    const { size, pixel, style: { color } } = this.#editor;
    const points = [spot.x - PROBE_PX * pixel, spot.y, spot.x + PROBE_PX * pixel, spot.y];
    this.#color = this.colorOf(this.#editor, { kind: "stroke", color, size, points, pressures: null });
    this.drag([spot]);
  }

  /** @param {Spot[]} spots */
  drag(spots) {
    for (const { x, y, pressure, time } of spots) {
      this.line?.add(x, y, pressure, time);
      if (!this.line || this.line.count < STROKE_POINTS_MAX) continue;
      // A stroke may have so many points; the next begins where it ends.
      const { isPen } = this.line;
      this.finish();
      this.#begin(isPen);
      this.line.add(x, y, pressure, time);
    }
    this.#show();
  }

  /** @param {Spot} spot */
  lift(spot) {
    this.drag([spot]);
    this.finish();
  }

  cancel() {
    this.line = null;
    this.#show();
  }

  /** Makes what is drawn so far a stroke of the board. */
  finish() {
    this.line?.finish();
    const body = this.body();
    this.line = null;
    this.#editor.draft = [];
    if (!body) return;
    const color = this.colorOf(this.#editor, { ...body, color: this.#editor.style.color });
    this.#editor.board.do({ ...body, color }, this.#lamport);
  }

  /** The stroke as it stands. @returns {import("../../core/types.d.ts").Stroke | null} */
  body() {
    if (!this.line?.count) return null;
    const { points, pressures } = this.line;
    const { size } = this.#editor;
    if (this.#tool === "pen") return { kind: "stroke", tool: "pen", color: this.#color, size, opacity: 100, points, pressures };
    const look = { color: this.#color, size: HIGHLIGHTER_WIDTHS * size, opacity: HIGHLIGHTER_OPACITY };
    return { kind: "stroke", tool: "highlighter", ...look, points, pressures: null };
  }

  /** @param {boolean} isPen */
  #begin(isPen) {
    this.line = new Smoother(this.#editor.pixel, isPen);
    // Reserved now: it does not come to lie above what others draw while it is drawn.
    this.#lamport = this.#editor.board.replica.nextLamport;
    this.strokes += 1;
  }

  #show() {
    const body = this.body();
    this.#editor.draft = body ? [draftOf(body)] : [];
    this.#editor.draw();
  }
}
