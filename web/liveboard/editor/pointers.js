// Handles mouse, touch, pen and wheel: pans and zooms, or calls the current tool.

import { Taps } from "./taps.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("./editor_state.js").Spot} Spot */
/** @typedef {import("./editor_state.js").Tool} Tool */

const STEP_PX = 60;
const LINE_PX = 33;
const ERASER_END = 32;
/** So long after a pen was near, a touch is a palm or moves the board. */
const PEN_STAYS_MS = 60_000;
const MIDDLE_BUTTON = 1;
/** Tools that draw nothing, so that a double click or a long press can mean something else. */
const POINTING = ["select", "hand"];

export class Pointers {
  #canvas;
  #editor;
  /** @type {import("../client/edit_rules.js").Rights | null} */
  #rightsAtPress = null;
  #toolOf;
  #viewChanged;
  /** @type {Map<number, {left: number, top: number}>} pointers that are down */
  #down = new Map();
  /** The tool that this press works with; null when it moves the view. @type {Tool | null} */
  #tool = null;
  #isPanning = false;
  #penAt = -Infinity;
  /** The pen that is down; -1: none. */
  #pen = -1;
  /** Where the pointer was last on the canvas; null: nowhere yet. @type {{left: number, top: number} | null} */
  #last = null;
  /** The tool's latest event. @type {PointerEvent | null} */
  #latest = null;
  #taps = new Taps();
  #isTouch = false;
  /** The latest event that tells which keys are held. @type {MouseEvent | KeyboardEvent | null} */
  #keys = null;
  /** A right click whose button is still down. @type {Spot | null} */
  #menuAt = null;

  /**
   * @param {HTMLCanvasElement} canvas @param {EditorState} editor
   * @param {(name: string) => Tool} toolOf @param {(isByHand: boolean) => void} viewChanged
   */
  constructor(canvas, editor, toolOf, viewChanged) {
    this.#canvas = canvas;
    this.#editor = editor;
    this.#toolOf = toolOf;
    this.#viewChanged = viewChanged;
    canvas.addEventListener("pointerdown", (event) => this.#press(event));
    canvas.addEventListener("pointermove", (event) => this.#move(event));
    canvas.addEventListener("pointerup", (event) => this.#lift(event, true));
    canvas.addEventListener("pointercancel", (event) => this.#lift(event, false));
    canvas.addEventListener("dblclick", (event) => this.#isTouch || this.#twice(event));
    canvas.addEventListener("contextmenu", (event) => this.#contextMenu(event));
    // The mouse events that follow a tap would take the focus from the field or menu that the tap opened.
    canvas.addEventListener("touchend", (event) => event.cancelable && document.activeElement !== canvas && event.preventDefault());
    // Chromium would take a quick stroke for a fling, and the next tap on a button would only stop that fling.
    canvas.addEventListener("touchmove", (event) => event.cancelable && event.preventDefault(), { passive: false });
    canvas.addEventListener("wheel", (event) => this.#wheel(event), { passive: false });
    canvas.addEventListener("keydown", (event) => this.#key(event));
    addEventListener("keydown", (event) => this.#space(event, true));
    addEventListener("keyup", (event) => this.#space(event, false));
    addEventListener("blur", () => this.#space(new KeyboardEvent("keyup", { key: " " }), false));
    for (const name of /** @type {const} */ (["keydown", "keyup"])) addEventListener(name, (event) => this.#modifier(event));
  }

  /** Where on the board the pointer is, wherever the view has gone since it moved; at first the middle of the view. */
  get place() {
    const { view } = this.#editor;
    const { left, top } = this.#last ?? { left: view.width / 2, top: view.height / 2 };
    const [x, y] = view.toBoard(Math.min(left, view.width), Math.min(top, view.height));
    return { x, y };
  }

  /** What is in the hand is undone. */
  cancel() {
    this.#tool?.cancel();
    this.#end();
  }

  /** Repeats the tool's latest drag, after the view or the board has changed under the pointer. */
  repeat() {
    if (this.#latest) this.#tool?.repeat?.(this.#spotOf(this.#latest));
  }

  /** What is in the hand is done, as if it were lifted: the page goes. */
  finish() {
    const [tool, latest] = [this.#tool, this.#latest];
    this.#end();
    if (latest) this.#goOn(() => tool?.lift(this.#spotOf(latest)));
  }

  /** Moves this screen's cursor without a pointer. @param {{left: number, top: number}} place on the canvas */
  pointAt({ left, top }) {
    this.#last = { left, top };
    this.#editor.dispatchEvent(new Event("moved"));
  }

  /** A gesture keeps the rights that it began with. @param {() => void} action */
  #goOn(action) {
    const { board } = this.#editor;
    board.finishWork(this.#rightsAtPress ?? board.rights, action);
  }

  get #mayUseTool() {
    const { tool, canEdit, isReadOnly } = this.#editor;
    return canEdit || (!isReadOnly && tool === "laser");
  }

  #end() {
    this.#tool = this.#latest = null;
    this.#editor.isDown = false;
  }

  /** @param {PointerEvent} event */
  #press(event) {
    const isPen = event.pointerType === "pen";
    // A palm on the screen while the pen is down is nothing at all.
    if (this.#pen >= 0 && event.pointerType === "touch") return;
    if (isPen) this.#takePen(event.pointerId);
    this.#canvas.setPointerCapture(event.pointerId);
    this.#canvas.focus({ preventScroll: true });
    this.#down.set(event.pointerId, this.#at(event));
    this.#isTouch = event.pointerType === "touch";
    this.#taps.cancel();
    const isPalm = this.#isTouch && performance.now() - this.#penAt < PEN_STAYS_MS;
    // A finger that rests before it draws, and a resting palm, ask for no menu.
    if (this.#isTouch && this.#down.size === 1 && POINTING.includes(this.#editor.tool)) this.#taps.press(event, () => isPalm || this.#contextMenu(event));
    if (this.#down.size > 1) {
      // A second finger: it was no stroke.
      this.cancel();
      this.#isPanning = true;
    } else if (event.button === MIDDLE_BUTTON || "space" in this.#canvas.dataset || isPalm || !this.#mayUseTool) {
      this.#isPanning = true;
      this.#canvas.dataset.grabbing = "";
    } else if (event.button === 0 || event.buttons & ERASER_END) {
      this.#tool = this.#toolOf(event.buttons & ERASER_END ? "eraser" : this.#editor.tool);
      this.#editor.isDown = true;
      this.#rightsAtPress = this.#editor.board.rights;
      this.#keys = this.#latest = event;
      this.#tool.press(this.#spotOf(event));
    }
    this.#editor.draw();
  }

  /** A right click, a long press or the menu key. @param {MouseEvent} event */
  #contextMenu(event) {
    event.preventDefault();
    const isHeld = event.type === "pointerdown";
    if (!isHeld && this.#isTouch && this.#down.size) return;
    this.cancel();
    // A menu that opens under a pressed button would close when the button rises.
    if (!isHeld && this.#down.size) this.#menuAt = this.#spotOf(event);
    else this.#toolOf("select").menu?.(isHeld || event.button === 2 ? this.#spotOf(event) : null);
  }

  /** @param {MouseEvent} event */
  #twice(event) {
    if (this.#mayUseTool && POINTING.includes(this.#editor.tool)) this.#toolOf("select").twice?.(this.#spotOf(event));
  }

  /** Shift, Alt and Control change a gesture at once, also while the pointer rests. @param {KeyboardEvent} event */
  #modifier(event) {
    if (!this.#tool || !["Shift", "Alt", "Control", "Meta"].includes(event.key)) return;
    event.preventDefault();
    this.#keys = event;
    this.repeat();
  }

  /** What touches the screen before the pen is the palm: what it began is undone, and it is not heard any more. @param {number} pen */
  #takePen(pen) {
    this.#pen = pen;
    this.#penAt = performance.now();
    this.cancel();
    this.#down.clear();
    this.#isPanning = false;
  }

  /** @param {PointerEvent} event */
  #move(event) {
    const before = this.#down.get(event.pointerId);
    if (!before && event.pointerType === "touch") return;
    const { left, top } = this.#at(event);
    this.#last = { left, top };
    this.#keys = event;
    this.#taps.move(event);
    if (before && this.#isPanning) this.#drag(event, before);
    else if (this.#tool && event.pointerId === this.#latest?.pointerId) {
      this.#latest = event;
      const events = event.getCoalescedEvents?.() ?? [];
      const spots = (events.length ? events : [event]).map((each) => this.#spotOf(each));
      this.#goOn(() => this.#tool?.drag(spots));
    } else if (!this.#tool) {
      const tool = this.#toolOf(this.#editor.tool);
      tool.hover?.(this.#spotOf(event));
      this.#canvas.dataset.cursor = tool.cursor;
    }
    if (before) this.#down.set(event.pointerId, { left, top });
    this.#editor.dispatchEvent(new Event("moved"));
  }

  /** @param {PointerEvent} event @param {boolean} isDone */
  #lift(event, isDone) {
    this.#down.delete(event.pointerId);
    this.#keys = event;
    if (event.pointerId === this.#pen) this.#pen = -1;
    if (event.pointerId === this.#latest?.pointerId) {
      const tool = this.#tool;
      this.#end();
      if (isDone) this.#goOn(() => tool?.lift(this.#spotOf(event)));
      else tool?.cancel();
    }
    if (this.#taps.lift(event) && isDone) this.#twice(event);
    if (this.#down.size) return;
    if (this.#menuAt) this.#toolOf("select").menu?.(this.#menuAt);
    this.#menuAt = null;
    this.#isPanning = false;
    delete this.#canvas.dataset.grabbing;
    this.#editor.dispatchEvent(new Event("moved"));
    this.#editor.draw();
  }

  /** One finger moves the board, two also zoom it. @param {PointerEvent} event @param {{left: number, top: number}} before */
  #drag(event, before) {
    const { view } = this.#editor;
    const now = this.#at(event);
    const other = [...this.#down].find(([id]) => id !== event.pointerId)?.[1];
    if (!other) view.pan(now.left - before.left, now.top - before.top);
    else {
      const far = (/** @type {{left: number, top: number}} */ one) => Math.hypot(one.left - other.left, one.top - other.top) || 1;
      view.pan((now.left - before.left) / 2, (now.top - before.top) / 2);
      view.zoomBy(far(now) / far(before), (now.left + other.left) / 2, (now.top + other.top) / 2);
    }
    this.#viewChanged(true);
  }

  /** Two fingers on a touchpad, or a wheel: moves; with Control, or by pinching there: zooms. @param {WheelEvent} event */
  #wheel(event) {
    event.preventDefault();
    const unit = event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : LINE_PX;
    const [dx, dy] = [event.deltaX * unit, event.deltaY * unit];
    const { view } = this.#editor;
    if (event.ctrlKey || event.metaKey) view.zoomBy(Math.exp(-Math.min(Math.max(dy, -60), 60) * 0.006), event.offsetX, event.offsetY);
    else if (event.shiftKey && dx === 0) view.pan(-dy, 0);
    else view.pan(-dx, -dy);
    this.#viewChanged(true);
  }

  /** @param {KeyboardEvent} event */
  #key(event) {
    const steps = /** @type {Record<string, [number, number]>} */ ({
      ArrowLeft: [STEP_PX, 0],
      ArrowRight: [-STEP_PX, 0],
      ArrowUp: [0, STEP_PX],
      ArrowDown: [0, -STEP_PX],
    });
    const step = steps[event.key];
    if (!step || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    if (this.#editor.selected.size && !this.#tool) this.#nudge(step, event.shiftKey ? 10 : 1);
    else {
      this.#editor.view.pan(...step);
      this.#viewChanged(true);
    }
  }

  /** Moves what is selected by pixels. @param {[number, number]} step @param {number} pixels */
  #nudge([x, y], pixels) {
    const by = Math.round(8 * pixels);
    this.#editor.move(-Math.sign(x) * by, -Math.sign(y) * by);
  }

  /** @param {KeyboardEvent} event @param {boolean} isDown */
  #space(event, isDown) {
    if ((event.key !== " " && event.code !== "Space") || (isDown && event.target !== this.#canvas && event.target !== document.body)) return;
    if (isDown) event.preventDefault();
    this.#canvas.toggleAttribute("data-space", isDown);
  }

  /** Where on the canvas: browsers differ in the offsets of coalesced events. @param {PointerEvent | MouseEvent} event */
  #at({ clientX, clientY }) {
    const box = this.#canvas.getBoundingClientRect();
    return { left: clientX - box.left, top: clientY - box.top };
  }

  /** @param {PointerEvent | MouseEvent} event @returns {Spot} */
  #spotOf(event) {
    const { left, top } = this.#at(event);
    const [x, y] = this.#editor.view.toBoard(left, top);
    const isPen = event instanceof PointerEvent && event.pointerType === "pen";
    const pressure = isPen ? event.pressure : 0.5;
    const { shiftKey, altKey, ctrlKey, metaKey } = this.#keys ?? event;
    const keys = { isMany: shiftKey, isStraight: shiftKey, isCopy: altKey, isFree: ctrlKey || metaKey };
    return { x, y, left, top, pressure, time: event.timeStamp, isPen, isTouch: this.#isTouch, style: this.#editor.style, ...keys };
  }
}
