// Sends this page's cursor, viewport and draft to the others, at a limited rate.

import { encodePreview } from "../client/previews.js";
import { inkBytes, stateBytes } from "../client/presence.js";

const TELL_EVERY_MS = 40;
/** After this rest, the page tells its view without showing its cursor anew. */
const IDLE_MS = 2000;
const INK_POINTS_MAX = 400;

export class PresenceSender {
  #editor;
  #pointers;
  #inkOf;
  #told = 0;
  #stroke = 0;
  #toldAt = 0;
  #movedAt = -Infinity;
  #timer = 0;
  #hadPreview = false;
  #wasWaiting = false;
  #caret = new Uint8Array();

  /**
   * @param {import("./editor_state.js").EditorState} editor @param {{place: {x: number, y: number}}} pointers
   * @param {() => {strokes: number, body: import("../core/types.d.ts").Stroke | null}} inkOf the stroke in the hand
   */
  constructor(editor, pointers, inkOf) {
    this.#editor = editor;
    this.#pointers = pointers;
    this.#inkOf = inkOf;
    editor.addEventListener("caret", (event) => {
      this.#caret = /** @type {CustomEvent} */ (event).detail;
      this.tell();
    });
    editor.addEventListener("moved", () => (this.#movedAt = performance.now()));
    // A person who never moves can be followed too, also from a host that has only just opened the board.
    for (const name of ["state", "joined"]) editor.board.addEventListener(name, () => this.tell());
    editor.board.addEventListener("change", () => this.#isWaiting !== this.#wasWaiting && this.tell());
    editor.board.addEventListener("moves", () => {
      if (editor.board.others.carets.size) import("./carets.js").then(({ caretsOf }) => caretsOf(editor), () => {});
    });
  }

  /** Other pages cannot see the changes that a freeze holds back, and their exports must say so. */
  get #isWaiting() {
    const { board } = this.#editor;
    return board.isFrozen && board.replica.unsaved.length > 0;
  }

  /** Now, or as soon as it is time again: the last word is always told. */
  tell() {
    if (this.#timer) return;
    const wait = TELL_EVERY_MS - (performance.now() - this.#toldAt);
    if (wait <= 0) this.#send();
    else {
      this.#timer = setTimeout(() => {
        this.#timer = 0;
        this.#send();
      }, wait);
    }
  }

  #send() {
    this.#toldAt = performance.now();
    const { board, tool, isDown, isLaser, view, preview } = this.#editor;
    if (!board.replica.isSynced) return;
    const isIdle = this.#toldAt - this.#movedAt > IDLE_MS;
    const isWaiting = this.#isWaiting;
    this.#wasWaiting = isWaiting;
    const state = stateBytes({ ...this.#pointers.place, tool, isDown, isLaser, isIdle, isWaiting, view: view.box, caret: this.#caret });
    const { strokes, body } = this.#inkOf();
    if (strokes !== this.#stroke) [this.#stroke, this.#told] = [strokes, 0];
    let ink = new Uint8Array();
    const count = body ? body.points.length / 2 : 0;
    if (body && count > this.#told) {
      const end = Math.min(count, this.#told + INK_POINTS_MAX);
      const points = Array.from(body.points).slice(2 * this.#told, 2 * end);
      const pressures = body.pressures && Array.from(body.pressures).slice(this.#told, end);
      ink = inkBytes(strokes, this.#told, { ...body, points, pressures });
      this.#told = end;
    }
    // Once more when it is over, so that nobody sees it any longer.
    if (!ink.length && (preview.length || this.#hadPreview)) ink = encodePreview(preview);
    this.#hadPreview = preview.length > 0;
    board.link.send({ type: "presence", state, ink });
  }
}
