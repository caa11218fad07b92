// What a pointer, a wheel and the keys do on the canvas: select, move, draw rows, and look at another part of the plan.

import { fitted, toPlan, zoomed } from "../../../sale/view.js";
import { distance, drawnRows } from "./layout.js";
import { areaRadius, PlanPainter, SEAT_M, STAGE_M } from "./painter.js";

/** @typedef {import("./editor-state.js").EditorState} EditorState */
/** @typedef {import("./draft.js").Seat} Seat */
/** @typedef {{x: number, y: number}} Point */
/** @typedef {{seat_m: number, rows: number, row_m: number, bend: number, section: string, tier: string}} RowOptions */

const LIMITS = { least: 0.5, most: 150 };
const REACH_PX = 6;
const STEP_M = 0.1;
const EMPTY_ROOM_M = { wide: 16, deep: 12 };
const MARGIN_M = 2;
/** @type {Record<string, [number, number]>} */
const ARROWS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

export class CanvasInput {
  tool = "select";
  #desk;
  #canvas;
  #painter;
  #rowOptions;
  #view = { scale: 30, x: 0, y: 0 };
  #size = { width: 0, height: 0 };
  /** @type {Map<number, Point>} */
  #pointers = new Map();
  /** @type {{kind: "move" | "stage" | "box" | "rows", from: Point, at: Point, before: Seat[], hasMoved: boolean} | null} */
  #drag = null;
  #isDue = false;
  /** All of the plan is seen, and stays so when the canvas takes on another size. */
  #isFitted = true;

  /**
   * @param {HTMLCanvasElement} canvas
   * @param {EditorState} desk
   * @param {() => RowOptions | null} rowOptions what the panel says about rows that are drawn, or null if it has refused a field
   */
  constructor(canvas, desk, rowOptions) {
    this.#canvas = canvas;
    this.#desk = desk;
    this.#painter = new PlanPainter(canvas);
    this.#rowOptions = rowOptions;
    desk.addEventListener("change", () => this.#draw());
    canvas.addEventListener("pointerdown", (event) => this.#press(event));
    canvas.addEventListener("pointermove", (event) => this.#move(event));
    for (const name of /** @type {const} */ (["pointerup", "pointercancel"])) canvas.addEventListener(name, (event) => this.#release(event));
    canvas.addEventListener("wheel", (event) => this.#wheel(event), { passive: false });
    canvas.addEventListener("keydown", (event) => this.#key(event));
    new ResizeObserver(() => this.refresh()).observe(canvas);
    new MutationObserver(() => this.refresh()).observe(document.documentElement, { attributes: true });
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => this.refresh());
  }

  refresh() {
    this.#size = this.#painter.refresh();
    if (this.#isFitted) this.fit();
    this.#draw();
  }

  /** Show all of the plan. */
  fit() {
    const { seats, areas, stage } = this.#desk.draft;
    // An empty plan shows the room of a small hall.
    const room = seats.length > 0 ? [] : [{ x: stage.x - EMPTY_ROOM_M.wide / 2, y: stage.y }, { x: stage.x + EMPTY_ROOM_M.wide / 2, y: stage.y + EMPTY_ROOM_M.deep }];
    const ends = [-1, 1].map((side) => ({ x: stage.x + (side * STAGE_M.wide) / 2, y: stage.y }));
    const points = [...ends, ...room, ...seats, ...areas];
    const edge = (/** @type {"x" | "y"} */ axis, /** @type {1 | -1} */ side) => points.reduce((far, point) => Math.max(far, side * point[axis]), -Infinity) * side + side * MARGIN_M;
    this.#view = fitted({ left: edge("x", -1), right: edge("x", 1), top: edge("y", -1), bottom: edge("y", 1) }, this.#size);
    this.#isFitted = true;
    this.#draw();
  }

  /** @param {number} factor */
  zoom(factor, at = { x: this.#size.width / 2, y: this.#size.height / 2 }) {
    this.#view = zoomed(this.#view, factor, at, LIMITS);
    this.#isFitted = false;
    this.#draw();
  }

  /** The middle of what is seen, on the plan. */
  get middle() {
    return toPlan(this.#view, { x: this.#size.width / 2, y: this.#size.height / 2 });
  }

  #draw() {
    if (this.#isDue) return;
    this.#isDue = true;
    requestAnimationFrame(() => {
      this.#isDue = false;
      const { draft, selected, area } = this.#desk;
      const drag = this.#drag;
      const preview = drag?.kind === "rows" ? this.#rows(drag.from, drag.at).flat() : [];
      const box = drag?.kind === "box" ? [drag.from, drag.at] : [];
      this.#painter.draw(draft, this.#view, { selected, area, preview, box }, this.#canvas.dataset["stage"] ?? "");
    });
  }

  /** @param {Point} start @param {Point} end */
  #rows(start, end) {
    const options = this.#rowOptions();
    return options ? drawnRows({ start, end, stage: this.#desk.draft.stage, ...options }) : [];
  }

  /** @param {PointerEvent} event */
  #press(event) {
    this.#canvas.setPointerCapture(event.pointerId);
    const pixel = { x: event.offsetX, y: event.offsetY };
    this.#pointers.set(event.pointerId, pixel);
    if (this.#pointers.size > 1 || event.button === 1) {
      // Two fingers, or the wheel's button, move the view.
      this.#drag = null;
      return;
    }
    const from = toPlan(this.#view, pixel);
    const begin = (/** @type {"move" | "stage" | "box" | "rows"} */ kind) => {
      this.#drag = { kind, from, at: from, before: event.shiftKey ? [...this.#desk.selected] : [], hasMoved: false };
    };
    if (this.tool === "rows") return begin("rows");
    const reach = Math.max(SEAT_M, REACH_PX / this.#view.scale);
    const { seats, areas, stage } = this.#desk.draft;
    const seat = seats.findLast((each) => distance(each, from) <= reach);
    const area = areas.findLast((each) => Math.abs(each.x - from.x) <= areaRadius(each) && Math.abs(each.y - from.y) <= areaRadius(each) / 2);
    if (seat) {
      if (event.shiftKey) this.#desk.select(this.#desk.selected.has(seat) ? [...this.#desk.selected].filter((each) => each !== seat) : [...this.#desk.selected, seat]);
      else if (!this.#desk.selected.has(seat)) this.#desk.select([seat]);
      begin("move");
    } else if (area) {
      this.#desk.select([], area);
      begin("move");
    } else if (Math.abs(stage.x - from.x) <= 3 && Math.abs(stage.y - from.y) <= 0.5) begin("stage");
    else begin("box");
  }

  /** @param {PointerEvent} event */
  #move(event) {
    const before = this.#pointers.get(event.pointerId);
    if (!before) return;
    const pixel = { x: event.offsetX, y: event.offsetY };
    if (!this.#drag) return this.#look(event.pointerId, before, pixel);
    const drag = this.#drag;
    const [last, at] = [drag.at, toPlan(this.#view, pixel)];
    if (!drag.hasMoved && distance(drag.from, at) * this.#view.scale < REACH_PX) return;
    if (!drag.hasMoved && (drag.kind === "move" || drag.kind === "stage")) this.#desk.begin();
    drag.hasMoved = true;
    drag.at = at;
    if (drag.kind === "move") this.#desk.move(at.x - last.x, at.y - last.y);
    else if (drag.kind === "stage") {
      const { stage } = this.#desk.draft;
      Object.assign(stage, { x: stage.x + at.x - last.x, y: stage.y + at.y - last.y });
      this.#desk.isSaved = false;
    }
    this.#draw();
  }

  /** Moves and zooms the view. @param {number} id @param {Point} before @param {Point} now */
  #look(id, before, now) {
    const other = [...this.#pointers].find(([each]) => each !== id)?.[1];
    if (other) this.zoom(distance(now, other) / Math.max(distance(before, other), 1), other);
    this.#view = { ...this.#view, x: this.#view.x + (now.x - before.x) / (other ? 2 : 1), y: this.#view.y + (now.y - before.y) / (other ? 2 : 1) };
    this.#pointers.set(id, now);
    this.#isFitted = false;
    this.#draw();
  }

  /** @param {PointerEvent} event */
  #release(event) {
    this.#pointers.delete(event.pointerId);
    const drag = this.#drag;
    this.#drag = null;
    if (!drag || event.type === "pointercancel") return this.#draw();
    const options = drag.kind === "rows" && drag.hasMoved ? this.#rowOptions() : null;
    if (options) this.#desk.addRows(this.#rows(drag.from, drag.at), options);
    if (drag.kind === "box") {
      const [left, right] = [Math.min(drag.from.x, drag.at.x), Math.max(drag.from.x, drag.at.x)];
      const [top, bottom] = [Math.min(drag.from.y, drag.at.y), Math.max(drag.from.y, drag.at.y)];
      const inside = drag.hasMoved ? this.#desk.draft.seats.filter((seat) => seat.x >= left && seat.x <= right && seat.y >= top && seat.y <= bottom) : [];
      this.#desk.select([...drag.before, ...inside]);
    }
    this.#draw();
  }

  /** @param {WheelEvent} event */
  #wheel(event) {
    event.preventDefault();
    this.zoom(Math.exp(-event.deltaY / 400), { x: event.offsetX, y: event.offsetY });
  }

  /** @param {KeyboardEvent} event */
  #key(event) {
    const arrow = ARROWS[event.key];
    const isCommand = event.ctrlKey || event.metaKey;
    const desk = this.#desk;
    if (arrow && (desk.selected.size || desk.area)) {
      const step = STEP_M * (event.shiftKey ? 10 : 1);
      if (!event.repeat) desk.begin();
      desk.move(arrow[0] * step, arrow[1] * step);
    } else if (event.key === "Delete" || event.key === "Backspace") desk.remove();
    else if (event.key === "Escape") desk.select([]);
    else if (isCommand && event.key === "a") desk.select(desk.draft.seats);
    else if (event.key === "+" || event.key === "-") this.zoom(event.key === "+" ? 1.25 : 0.8);
    else return;
    event.preventDefault();
  }
}
