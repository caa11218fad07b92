// The state of the plan editor: the draft, the selection, and undo.

import { emptyDraft, groups, rowsOf } from "./draft.js";
import { bendRow, leftOfMiddle, leftToRight, openAisles, turn } from "./layout.js";
import { labels, leftOver, numbers } from "./numbering.js";

/** @typedef {import("./draft.js").Draft} Draft */
/** @typedef {import("./draft.js").Seat} Seat */
/** @typedef {import("./draft.js").Area} Area */
/** @typedef {{x: number, y: number}} Point */

const STEPS_MAX = 50;

export class EditorState extends EventTarget {
  /** @type {Draft} */
  draft = emptyDraft();
  /** @type {Set<Seat>} */
  selected = new Set();
  /** @type {Area | null} */
  area = null;
  isSaved = true;
  /** @type {string[]} */
  #before = [];
  /** @type {string[]} */
  #after = [];

  /**
   * Begin with another draft. The way back leads to the one before.
   * @param {Draft} draft
   * @param {boolean} [isSaved]
   */
  open(draft, isSaved = false) {
    if (!isSaved) this.begin();
    this.draft = draft;
    this.isSaved = isSaved;
    this.select([]);
  }

  /**
   * Make a change that can be taken back.
   * @param {() => void} work changes the draft
   */
  change(work) {
    this.begin();
    work();
    this.isSaved = false;
    this.#tell();
  }

  /** @param {Iterable<Seat>} seats */
  select(seats, area = /** @type {Area | null} */ (null)) {
    this.selected = new Set(seats);
    this.area = area;
    this.#tell();
  }

  undo() {
    this.#go(this.#before, this.#after);
  }

  redo() {
    this.#go(this.#after, this.#before);
  }

  get canUndo() {
    return this.#before.length > 0;
  }

  get canRedo() {
    return this.#after.length > 0;
  }

  /** The rows of which something is selected, each from left to right. */
  get rows() {
    const all = rowsOf(this.draft.seats).filter((row) => row.some((seat) => this.selected.has(seat)));
    return all.map((row) => leftToRight(row, this.draft.stage));
  }

  /** Select all seats of the selected rows, or of the selected sections. @param {"row" | "section"} what */
  widen(what) {
    const key = (/** @type {Seat} */ seat) => JSON.stringify(what === "row" ? [seat.section, seat.row] : seat.section);
    const wanted = new Set([...this.selected].map(key));
    this.select(this.draft.seats.filter((seat) => wanted.has(key(seat))));
  }

  /**
   * Add rows of seats, in order from the stage, with the next free labels and numbers from 1.
   * @param {Point[][]} rows
   * @param {{section: string, tier: string}} where
   */
  addRows(rows, { section, tier }) {
    const names = this.#nextRows(section, rows.length);
    const seats = rows.flatMap((row, at) =>
      leftToRight(row, this.draft.stage).map((point, place) => ({
        ...{ section, tier, row: names[at] ?? "", number: String(place + 1), x: point.x, y: point.y },
        ...{ kind: /** @type {const} */ ("standard"), aisle_after: false, blocked: false },
      })),
    );
    this.change(() => this.draft.seats.push(...seats));
    this.select(seats);
  }

  /** @param {Partial<Seat>} values */
  set(values) {
    this.change(() => this.selected.forEach((seat) => Object.assign(seat, values)));
  }

  /** @param {number} x @param {number} y in metres */
  move(x, y) {
    for (const place of this.area ? [this.area] : this.selected) Object.assign(place, { x: place.x + x, y: place.y + y });
    this.isSaved = false;
    this.#tell();
  }

  /** @param {number} degrees */
  turn(degrees) {
    this.change(() => turn([...this.selected], degrees));
  }

  /** @param {number} bend in metres */
  bend(bend) {
    const rows = this.rows;
    this.change(() => rows.forEach((row) => bendRow(row, bend, this.draft.stage)));
  }

  /** @param {number} wide in metres */
  openAisles(wide) {
    const rows = this.rows;
    this.change(() => rows.forEach((row) => openAisles(row, this.selected, wide)));
  }

  /**
   * Number the selected rows' seats, unless some of the listed numbers would get no seat.
   * @param {string} scheme @param {string} first @param {string} without
   * @returns {string[]} those numbers
   */
  number(scheme, first, without) {
    const rows = this.rows;
    const found = rows.map((row) => numbers(scheme, row.length, leftOfMiddle(row), first, without));
    const unused = leftOver(first, without, found.flat());
    if (unused.length > 0) return unused;
    this.change(() => rows.forEach((row, nth) => row.forEach((seat, at) => (seat.number = found[nth]?.[at] ?? seat.number))));
    return [];
  }

  /**
   * Name the selected rows, the one nearest to the stage first, unless some of the listed names would get no row.
   * @param {string} first @param {string} without
   * @returns {string[]} those names
   */
  nameRows(first, without) {
    const { stage } = this.draft;
    const near = (/** @type {Seat[]} */ row) => Math.min(...row.map((seat) => Math.hypot(seat.x - stage.x, seat.y - stage.y)));
    const rows = this.rows.sort((a, b) => near(a) - near(b));
    const names = labels(rows.length, first, without);
    const unused = leftOver(first, without, names);
    if (unused.length > 0) return unused;
    this.change(() => rows.forEach((row, at) => row.forEach((seat) => (seat.row = names[at] ?? seat.row))));
    return [];
  }

  /** Copy the selected seats as further rows of their sections, beside themselves. */
  copy() {
    const copies = [...groups(this.selected, (seat) => seat.section)].flatMap(([section, seats]) => {
      const rows = rowsOf(seats);
      const names = this.#nextRows(section, rows.length);
      return rows.flatMap((row, at) => row.map((seat) => ({ ...seat, row: names[at] ?? "", x: seat.x + 1, y: seat.y + 1 })));
    });
    this.change(() => this.draft.seats.push(...copies));
    this.select(copies);
  }

  remove() {
    this.change(() => {
      this.draft.seats = this.draft.seats.filter((seat) => !this.selected.has(seat));
      this.draft.areas = this.draft.areas.filter((area) => area !== this.area);
    });
    this.select([]);
  }

  /** Remember the draft for undo. Call it once before a change in many steps, such as a drag. */
  begin() {
    this.#before.push(JSON.stringify(this.draft));
    if (this.#before.length > STEPS_MAX) this.#before.shift();
    this.#after = [];
  }

  /**
   * Labels for further rows of a section.
   * @param {string} section
   * @param {number} count
   */
  #nextRows(section, count) {
    const taken = rowsOf(this.draft.seats.filter((seat) => seat.section === section)).map((row) => row[0]?.row ?? "");
    const last = taken.at(-1);
    return last === undefined ? labels(count, "A") : labels(count + 1, last, taken.slice(0, -1).join(" ")).slice(1);
  }

  /** @param {string[]} from @param {string[]} to */
  #go(from, to) {
    const text = from.pop();
    if (text === undefined) return;
    to.push(JSON.stringify(this.draft));
    const places = new Set(this.draft.seats.flatMap((seat, at) => (this.selected.has(seat) ? [at] : [])));
    const count = this.draft.seats.length;
    this.draft = JSON.parse(text);
    this.isSaved = false;
    this.select(this.draft.seats.length === count ? this.draft.seats.filter((_, at) => places.has(at)) : []);
  }

  #tell() {
    this.dispatchEvent(new Event("change"));
  }
}
