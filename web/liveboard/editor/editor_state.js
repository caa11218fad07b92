// The state that tools share: board, view, selection, style and draft.

import { mayChangeMark, NOT_YOUR_LOCK, NOT_YOURS } from "../client/edit_rules.js";
import { bounded, byName, idOf, keyOf, partsOf, PLACED_MAX, UNITS_PER_PIXEL } from "../core/operations.js";
import { withContents } from "../geometry/groups.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../render/stage.js").Stage} Stage */
/** @typedef {import("../geometry/view.js").View} View */
/**
 * Where a pointer is: on the board in units, on the canvas in CSS pixels.
 * @typedef {{x: number, y: number, left: number, top: number, pressure: number, time: number, isPen: boolean, isMany: boolean,
 *   isStraight: boolean, isCopy: boolean, isFree?: boolean, isTouch?: boolean, style?: EditorState["style"]}} Spot `isFree`: without snapping and binding;
 *   `style`: the editor's at that moment, for a tool whose script comes later
 */
/**
 * A tool. `press` begins, `drag` goes on with all the places since, `lift` ends, `cancel` undoes what `press` began.
 * @typedef {object} Tool
 * @property {string} cursor of CSS
 * @property {(spot: Spot) => void} press
 * @property {(spots: Spot[]) => void} drag
 * @property {(spot: Spot) => void} lift
 * @property {() => void} cancel
 * @property {Promise<unknown>} [unfinished] while a gesture that has ended still waits for the tool's script
 * @property {(spot: Spot) => void} [hover]
 * @property {(spot: Spot) => void} [twice] a double click
 * @property {(spot: Spot | null) => void} [menu] asks for the context menu; null: by keyboard
 * @property {(spot: Spot) => void} [repeat] the pointer rests, but the view, the board or the held keys have changed
 * @property {(context: CanvasRenderingContext2D) => boolean} [draw] above the board, in CSS pixels; whether it moves by itself
 */

export const LOCKED = "This object is locked. Unlock it first.";

/** The width of a style's lines, in units. @param {{width: number}} style */
export const lineSizeOf = ({ width }) => Math.max(1, Math.round(width * UNITS_PER_PIXEL));

export class EditorState extends EventTarget {
  /** `width` in pixels at zoom 1; `fill` as in operations; `isPart`: the eraser takes points, not strokes. `dash` and `heads` are those of `arrange`. `letters` is the height of new text in units; 0 follows the width. `route` is the form of new lines. */
  style = { color: 0x1d1b17, width: 4, fill: 0, isPart: false, dash: 0, heads: 2, letters: 0, route: "straight" };
  /** Functions that draw above the board, in CSS pixels. @type {Set<(context: CanvasRenderingContext2D) => void>} */
  layers = new Set();
  tool = "pen";
  /** What is being drawn, and does not belong to the board yet. @type {Shown[]} */
  draft = [];
  /** The same for others to see, and what is being moved or written. @type {Operation[]} */
  preview = [];
  /** What the current gesture would do, for this page to show (proposals.js). @type {Operation[]} */
  proposal = [];
  /** @type {Set<string>} keys of marks */
  selected = new Set();
  #otherColor = 0xd27c00;
  pointedAt = "";
  isDown = false;
  isLaser = false;
  /** Whether one looks at the past, which nobody changes. */
  isReadOnly = false;
  /** The revision that History shows. @type {import("../core/picture.js").Picture | null} */
  past = null;

  /**
   * Dispatches `draw` when something above the board looks different, `tool`, `selection`, `proposal`, and `say` (detail: words).
   * @param {Board} board @param {View} view @param {Stage} stage
   */
  constructor(board, view, stage) {
    super();
    this.board = board;
    this.view = view;
    this.stage = stage;
    board.addEventListener("renamed", (event) => this.#rename(/** @type {CustomEvent} */ (event).detail));
  }

  /** The selected marks stay selected under their new names. @param {Map<string, OpId | null>} names */
  #rename(names) {
    const now = (/** @type {string} */ key) => {
      const id = names.get(key);
      return id ? keyOf(id) : key;
    };
    this.selected = new Set([...this.selected].map(now));
    this.pointedAt = now(this.pointedAt);
  }

  /** The picture on the screen. */
  get picture() {
    return this.past ?? this.board.replica.picture;
  }

  /** Units of the board in a CSS pixel of the screen. */
  get pixel() {
    return 1 / this.view.scale;
  }

  /** The width to draw with, in units. */
  get size() {
    return lineSizeOf(this.style);
  }

  /** Whether the page offers its editing controls now. The board itself refuses edits. */
  get canEdit() {
    return this.board.role !== 0 && !this.board.isFrozen && !this.isReadOnly;
  }

  /** @param {OpId} id whether one may change it: the room may keep others' marks, and somebody may have locked it */
  mayChange(id) {
    return this.canEdit && !this.isLocked(id) && this.#isAllowed(id);
  }

  #isAllowed = (/** @type {OpId} */ id) => mayChangeMark(this.board, id);

  /** Why the limit to one's own drawings keeps some of these marks from this person. @param {OpId[]} ids */
  #whyNotAllowed(ids) {
    const isLockedOwn = ids.some((id) => this.board.isMine(id.site) && !this.#isAllowed(id));
    return isLockedOwn ? NOT_YOUR_LOCK : NOT_YOURS;
  }

  /** @param {OpId} id */
  isLocked(id) {
    return Boolean(this.stage.scene.get(keyOf(id))?.features?.values.locked);
  }

  draw() {
    this.dispatchEvent(new Event("draw"));
  }

  /** From now on, a change of style leaves alone the gestures that still wait for their tool's script. */
  moveOn() {
    this.style = { ...this.style };
  }

  /** @param {string} tool */
  choose(tool) {
    this.moveOn();
    if (this.tool === tool) return;
    // The highlighter has a colour of its own.
    if ((tool === "highlighter") !== (this.tool === "highlighter")) [this.style.color, this.#otherColor] = [this.#otherColor, this.style.color];
    this.tool = tool;
    if (tool !== "select") this.select([]);
    this.dispatchEvent(new Event("tool"));
  }

  /** @param {Iterable<string>} keys */
  select(keys) {
    this.selected = new Set(keys);
    this.pointedAt = "";
    this.dispatchEvent(new Event("selection"));
    this.draw();
  }

  /** Reports a click on a mark, even one that may not be selected: it can still get comments and votes. @param {string} key */
  point(key) {
    this.pointedAt = key;
    this.dispatchEvent(new Event("selection"));
  }

  /** @param {string} words for those who look, and those who listen */
  say(words) {
    this.dispatchEvent(new CustomEvent("say", { detail: words }));
  }

  /** The ids of marks that show, in the order operations want them. @param {Iterable<string>} keys @returns {OpId[]} */
  idsOf(keys) {
    return this.marksOf(keys).map(idOf);
  }

  /** The marks themselves, in that order. @param {Iterable<string>} keys */
  marksOf(keys) {
    return [...keys].flatMap((key) => this.stage.scene.get(key) ?? []).sort((one, other) => byName(one.operation, other.operation));
  }

  /** Those of them that one may change; says why if there are none. @param {Iterable<string>} keys */
  movable(keys) {
    const all = this.marksOf(keys);
    const marks = this.stillChangeable(all);
    if (all[0] && !marks.length && !this.board.isFrozen) this.say(this.#isAllowed(all[0].operation) && this.isLocked(all[0].operation) ? LOCKED : this.#whyNotAllowed([all[0].operation]));
    return marks;
  }

  /** Those that nobody has deleted or locked since a gesture took them. @param {Shown[]} marks */
  stillChangeable(marks) {
    return marks.filter(({ operation }) => this.stage.scene.get(keyOf(operation)) && this.mayChange(operation));
  }

  /**
   * Does to marks what one operation of so many targets can hold, as often as it takes, as one step.
   * @param {Iterable<string>} keys
   * @param {(targets: OpId[]) => Body} bodyOf
   */
  change(keys, bodyOf) {
    const bodies = this.bodiesOf(keys, bodyOf);
    if (bodies.length) this.board.doAll(bodies);
  }

  /** The operations of that. What is locked can be arranged, and nothing else. @param {Iterable<string>} keys @param {(targets: OpId[]) => Body} bodyOf */
  bodiesOf(keys, bodyOf) {
    const all = this.idsOf(keys);
    const isArranged = all.length > 0 && bodyOf(all.slice(0, 1)).kind === "arrange";
    const own = all.filter(this.#isAllowed);
    const ids = isArranged ? own : own.filter((id) => !this.isLocked(id));
    if (ids.length < all.length) this.say(ids.length < own.length ? LOCKED : this.#whyNotAllowed(all));
    return partsOf(ids).map(bodyOf);
  }

  /** Puts marks at a distance from where they were. Of two people's moves, the later wins. @param {{shown: Shown, dx: number, dy: number}[]} moves @returns {Body[]} */
  placing(moves) {
    const all = moves.map(({ shown, dx, dy }) => ({ site: shown.operation.site, seq: shown.operation.seq, dx: bounded(shown.dx + dx), dy: bounded(shown.dy + dy) })).sort(byName);
    return partsOf(all, PLACED_MAX).map((targets) => ({ kind: "place", targets }));
  }

  /** Moves marks together, and unties the lines among them from marks that stay. @param {Shown[]} marks @param {number} dx @param {number} dy */
  moving(marks, dx, dy) {
    const { scene, bindings } = this.stage;
    const left = dx || dy ? this.stillChangeable(marks) : [];
    return [...bindings.freed(new Set(left.map(({ operation }) => keyOf(operation))), scene), ...this.placing(left.map((shown) => ({ shown, dx, dy })))];
  }

  /** Marks with the contents of their frames. A frame that must stay takes nothing along. @param {Iterable<string>} [keys] */
  carried(keys = this.selected) {
    const free = this.stillChangeable(this.marksOf(keys)).map(({ operation }) => keyOf(operation));
    return new Set([...keys, ...withContents(this.stage.scene, free)]);
  }

  /** Moves what is selected, with the contents of its frames. @param {number} dx @param {number} dy */
  move(dx, dy) {
    const bodies = this.moving(this.movable(this.carried()), dx, dy);
    if (bodies.length) this.board.doAll(bodies);
  }

  /** Removes marks whole. The contents of a selected frame stay, and are selected instead. @param {Iterable<string>} keys */
  erase(keys) {
    const gone = new Set(keys);
    const contents = [...this.carried([...gone].filter((key) => this.selected.has(key)))].filter((key) => !gone.has(key));
    const erased = this.bodiesOf(gone, (targets) => ({ kind: "erase", targets: targets.map((target) => ({ ...target, ranges: [] })) }));
    if (!erased.length) return;
    this.board.doAll([...this.releasing(gone), ...erased]);
    const left = this.stillChangeable(this.marksOf(contents));
    if (!left.length) return;
    this.select(left.map(({ operation }) => keyOf(operation)));
    this.say("The frame is deleted. Its contents stay, and are selected.");
  }

  /** Unties lines from marks that are about to be erased, so that they stay where they end. @param {Iterable<string>} keys */
  releasing(keys) {
    const { scene, bindings } = this.stage;
    const gone = new Set(this.idsOf(keys).filter((id) => this.mayChange(id)).map(keyOf));
    return bindings.released(gone, scene).filter((body) => "targets" in body && body.targets.every(this.#isAllowed));
  }

  /** Those of the marks that this page may change; if all are locked, those that it may unlock. Says so when some are left out. @param {Shown[]} marks */
  changeable(marks) {
    const free = marks.filter(({ operation }) => this.mayChange(operation));
    const mine = free.length ? free : marks.filter(({ operation }) => this.isLocked(operation) && this.#isAllowed(operation));
    if (mine.length < marks.length && !this.board.isFrozen) this.say(this.board.mayChangeOthers ? LOCKED : this.#whyNotAllowed(marks.map(idOf)));
    return mine.map(({ operation }) => keyOf(operation));
  }
}

/** A mark as it will show, that has no name yet. @param {any} body @returns {Shown} */
export function draftOf(body) {
  const { color = 0, size = 1, opacity = 100 } = body;
  const operation = { site: "", seq: 0, lamport: 0, ...body };
  return { operation, dx: 0, dy: 0, color, size, opacity, fill: body.fill ?? null, removed: [], features: null };
}
