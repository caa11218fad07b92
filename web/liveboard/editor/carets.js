// Draws other people's carets and selections, in their colour and with their name.

import { html } from "/assets/dom.js";
import { keyOf } from "../core/operations.js";
import { LINE_HEIGHT } from "../geometry/text_layout.js";
import { hexOf } from "../render/colours.js";
import { isInField, offsetAfter } from "./anchors.js";
import { decodeCaret } from "./caret_bytes.js";
import { fieldScaleOf, setType, textBoxOf } from "./text_box.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("./text_box.js").TextBox} TextBox */
/** In units, from the corner of a text box. @typedef {{x: number, y: number, width: number}} Span */
/** @typedef {{box: TextBox, caret: Span, selection: Span[]}} Drawing */
/** The text in this page's field, which may be ahead of the board or behind it. @typedef {{key: string, box: TextBox, offsetOf: (offset: number) => number}} OpenText */

const SELECTION_OPACITY = 0.25;
const CARET_PX = 2;
const NAME_PX = 11;
const FLAG_PX = 15;
/** Near the top, names stand above the text and cover none of it. Further down they stay with the caret. */
const FLAG_DISTANCE_PX_MAX = 200;
const FLAG_GAP_PX = 8;
/** The ruler measures single lines in this font size. */
const RULER_PX = 64;
/** Of a longer selection, only the lines next to the caret show. */
const LINES_MAX = 200;

/** @type {WeakMap<EditorState, Carets>} */
const all = new WeakMap();

/** @param {EditorState} editor */
export function caretsOf(editor) {
  const carets = all.get(editor) ?? new Carets(editor);
  all.set(editor, carets);
  return carets;
}

class Carets {
  /** @type {OpenText | null} */
  open = null;
  #editor;
  /** The browser lays out text in it, and so finds letters in any script and direction. */
  #ruler = html("div", { class: "board-words", "aria-hidden": "true" });
  /** By person. `inputs` are what the drawing was computed from. @type {Map<number, {inputs: unknown[], drawing: Drawing | null}>} */
  #cache = new Map();

  /** @param {EditorState} editor */
  constructor(editor) {
    this.#editor = editor;
    Object.assign(this.#ruler.style, {
      position: "fixed",
      left: "0",
      top: "0",
      height: "0",
      visibility: "hidden",
      overflowWrap: "break-word",
    });
    const layer = (/** @type {CanvasRenderingContext2D} */ context) => this.#draw(context);
    const { board, layers } = editor;
    const update = () => {
      if (board.others.carets.size) layers.add(layer);
      else layers.delete(layer);
      editor.draw();
    };
    for (const name of ["moves", "people"]) board.addEventListener(name, update);
    update();
  }

  /** @param {CanvasRenderingContext2D} context */
  #draw(context) {
    const { board, view, stage } = this.#editor;
    for (const number of this.#cache.keys()) if (!board.others.carets.has(number)) this.#cache.delete(number);
    /** The names above each text so far, by its corner. @type {Map<string, number>} */
    const rows = new Map();
    for (const [number, { bytes }] of board.others.carets) {
      const person = board.others.people.get(number);
      const drawing = person ? this.#drawingOf(number, bytes) : null;
      if (!drawing) continue;
      const { box, caret, selection } = drawing;
      const { scale } = view;
      const height = box.size * LINE_HEIGHT * scale;
      context.save();
      const [left, top] = view.toCanvas(...box.corner);
      context.translate(left, top);
      context.rotate(box.turn);
      context.fillStyle = hexOf(person.color);
      context.globalAlpha = SELECTION_OPACITY;
      for (const { x, y, width } of selection) context.fillRect(x * scale, y * scale, width * scale, height);
      context.globalAlpha = 1;
      context.translate(caret.x * scale - CARET_PX / 2, caret.y * scale);
      context.fillRect(0, 0, CARET_PX, height);
      if (board.others.hasTag(number, view)) {
        if (caret.y * scale < FLAG_DISTANCE_PX_MAX) {
          const row = rows.get(box.corner.join()) ?? 0;
          rows.set(box.corner.join(), row + 1);
          context.translate(0, -caret.y * scale - FLAG_GAP_PX - row * (FLAG_PX + 1));
        }
        context.font = `600 ${NAME_PX}px ${stage.font}`;
        context.beginPath();
        context.roundRect(0, CARET_PX - FLAG_PX, context.measureText(person.name).width + 8, FLAG_PX, [4, 4, 4, 0]);
        context.fill();
        context.fillStyle = stage.paper;
        context.fillText(person.name, 4, -2);
      }
      context.restore();
    }
  }

  /** @param {number} number of the person @param {Uint8Array} bytes @returns {Drawing | null} */
  #drawingOf(number, bytes) {
    const { board, stage, view } = this.#editor;
    const caret = decodeCaret(bytes);
    if (!caret) return null;
    const key = keyOf(caret.mark);
    const open = this.open?.key === key ? this.open : null;
    const mark = stage.looks.get(key) ?? stage.scene.get(key);
    // In History the scene has another text than the picture.
    if (!mark || this.#editor.isReadOnly) return null;
    const inputs = [bytes.join(), mark, open, stage.font];
    const known = this.#cache.get(number);
    if (known?.inputs.every((input, at) => input === inputs[at])) return known.drawing;
    const slots = board.replica.picture.slots(key);
    const isShown = open ? isInField : (/** @type {{isGone: boolean}} */ { isGone }) => !isGone;
    const [fixed = null, moving = null] = caret.ends.map((end) => offsetAfter(slots, end, isShown));
    // A caret can arrive before its letter.
    if (fixed === null || moving === null) return known?.drawing ?? null;
    const box = open?.box ?? textBoxOf(mark, stage.measure);
    if (!box) return null;
    document.body.append(this.#ruler);
    const drawing = open
      ? this.#inField(box, open.offsetOf(fixed), open.offsetOf(moving), view.scale)
      : this.#onCanvas(box, fixed, moving);
    this.#ruler.remove();
    this.#cache.set(number, { inputs, drawing });
    return drawing;
  }

  /** @param {TextBox} box @param {number} fixed @param {number} moving @param {number} viewScale @returns {Drawing} */
  #inField(box, fixed, moving, viewScale) {
    const scale = fieldScaleOf(box, viewScale);
    setType(this.#ruler, box, scale);
    this.#ruler.style.unicodeBidi = "plaintext";
    const spans = (/** @type {number} */ one, /** @type {number} */ other) =>
      this.#spans(box, box.text, one, other, scale);
    return {
      box,
      caret: spans(moving, moving).at(-1) ?? { x: 0, y: 0, width: 0 },
      selection: fixed === moving ? [] : spans(fixed, moving),
    };
  }

  /** @param {TextBox} box @param {number} fixed @param {number} moving @returns {Drawing} */
  #onCanvas(box, fixed, moving) {
    const { lines, starts, places, size, margin } = box;
    const scale = RULER_PX / size;
    setType(this.#ruler, { ...box, margin: 0, isWrapped: false }, scale);
    Object.assign(this.#ruler.style, { width: "max-content", unicodeBidi: "isolate" });
    const lineOf = (/** @type {number} */ offset) => starts.findLastIndex((start) => start <= offset);
    /** @param {number} line @param {number} one @param {number} other */
    const spans = (line, one, other) => {
      const [{ x, direction } = { x: 0, direction: "ltr" }, start = 0] = [places[line], starts[line]];
      this.#ruler.dir = direction;
      const found = this.#spans({ ...box, margin: 0 }, lines[line] ?? "", one - start, other - start, scale);
      return found.map((span) => ({ ...span, x: span.x + x, y: margin + line * size * LINE_HEIGHT }));
    };
    const [near, far] = [lineOf(moving), lineOf(fixed)];
    const length = fixed === moving ? 0 : Math.min(Math.abs(far - near) + 1, LINES_MAX);
    const selection = Array.from({ length }, (_, at) => spans(near + at * Math.sign(far - near), fixed, moving)).flat();
    return { box, caret: spans(near, moving, moving).at(-1) ?? { x: 0, y: 0, width: 0 }, selection };
  }

  /** @param {TextBox} box @param {string} text @param {number} one @param {number} other @param {number} scale of the ruler @returns {Span[]} */
  #spans({ size, margin }, text, one, other, scale) {
    // An empty line has no rectangle without a letter.
    const node = new Text(`${text}\u200b`);
    this.#ruler.replaceChildren(node);
    const within = (/** @type {number} */ offset) => Math.min(Math.max(offset, 0), text.length);
    const [start, end] = [within(Math.min(one, other)), within(Math.max(one, other))];
    const range = new Range();
    range.setStart(node, start);
    range.setEnd(node, one === other && text[end] === "\n" ? end + 1 : end);
    const origin = this.#ruler.getBoundingClientRect();
    const line = size * LINE_HEIGHT;
    return [...range.getClientRects()]
      .slice(0, one === other && text[end] === "\n" ? 1 : LINES_MAX)
      .map(({ left, top, width, height }) => ({
        x: (left - origin.left) / scale,
        y: margin + line * Math.floor(((top + height / 2 - origin.top) / scale - margin) / line),
        width: width / scale,
      }));
  }
}
