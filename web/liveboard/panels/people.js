// Lists the people on the board, and follows one person's view.

import { html, svg } from "../../assets/dom.js";
import { isOwner } from "../client/presence.js";
import { keyOf, UNITS_PER_PIXEL } from "../core/operations.js";
import { hexOf } from "../render/colours.js";
import { ZOOM_MAX, ZOOM_MIN } from "../geometry/view.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../client/presence.js").Sight} Sight */

const SHOWN_MAX = 5;
/** Two views that differ by less than this share of their size differ only by rounding. */
const ROUNDING = 0.003;

export class People {
  /** Runs when the list has changed. */
  onList = () => {};
  #others;
  #opener;
  #listed = "";
  #editor;
  #list;
  #banner;
  #viewChanged;

  /** @param {EditorState} editor @param {HTMLElement} list @param {HTMLElement} banner @param {(isByHand: boolean) => void} viewChanged @param {HTMLElement} opener of the whole list */
  constructor(editor, list, banner, viewChanged, opener) {
    this.#others = editor.board.others;
    this.#opener = opener;
    this.#editor = editor;
    this.#list = list;
    this.#banner = banner;
    this.#viewChanged = viewChanged;
    banner.querySelector("button")?.addEventListener("click", () => this.stop());
    for (const name of ["moves", "picture"]) editor.board.addEventListener(name, () => this.#see());
  }

  /** Oneself, the owner, and then the others by name. */
  get all() {
    const rank = (/** @type {{number: number}} */ { number }) => (number === this.#editor.board.me ? 2 : Number(isOwner(number)));
    return [...this.#others.people.values()].sort((one, other) => rank(other) - rank(one) || one.name.localeCompare(other.name));
  }

  /** Lists them anew. */
  list() {
    const { board } = this.#editor;
    const people = this.all;
    // Their digests come several times a second, and change nothing here.
    const listed = JSON.stringify([people, board.me, this.#others.followed]);
    if (listed === this.#listed) return;
    this.#listed = listed;
    this.fill(this.#list, people.slice(0, SHOWN_MAX).map((person) => this.#item(person)));
    // A phone has space for two people.
    this.#opener.hidden = people.length <= 2 && !isOwner(board.me);
    this.#opener.textContent = `${isOwner(board.me) ? "Class" : "People"} ${people.length > 1 ? `(${people.length})` : ""}`;
    this.onList();
    if (this.#others.followed !== null && !board.others.people.has(this.#others.followed)) this.stop();
  }

  /** Replaces a list's items, and keeps the focus on its person. @param {HTMLElement} list @param {HTMLElement[]} items */
  fill(list, items) {
    const focused = list.contains(document.activeElement) ? document.activeElement?.getAttribute("data-person") : null;
    list.replaceChildren(...items);
    if (focused) /** @type {HTMLElement | null} */ (list.querySelector(`[data-person="${focused}"]`))?.focus();
  }

  /** @param {number} number */
  follow(number) {
    const person = this.#others.people.get(number);
    if (!person || number === this.#editor.board.me) return;
    this.#others.followed = number;
    this.#banner.hidden = false;
    /** @type {HTMLElement} */ (this.#banner.firstElementChild).textContent = `You see what ${person.name} sees`;
    this.list();
    this.#see(true);
  }

  /** One looks by oneself again. */
  stop() {
    if (this.#others.followed === null) return;
    this.#others.followed = null;
    this.#banner.hidden = true;
    this.list();
  }

  #see(isFirst = false) {
    const sight = this.#others.followed === null ? undefined : this.#others.sights.get(this.#others.followed);
    if (!sight) return;
    const [{ box }, width] = [this.#editor.view, usedWidth(this.#editor, sight)];
    const cutsContent = box.width < width && width < sight.width;
    if (isFirst || cutsContent || !isFitted(sight, box)) this.show(sight);
  }

  /** Fits somebody's view into this one. @param {Sight} sight @param {boolean} [isByHand] ends following, as a move of one's own does */
  show(sight, isByHand = false) {
    const { view } = this.#editor;
    const zoom = Math.min(view.width / Math.max(usedWidth(this.#editor, sight), 1), view.height / Math.max(sight.height, 1)) * UNITS_PER_PIXEL;
    view.zoom = Math.min(Math.max(zoom, ZOOM_MIN), ZOOM_MAX);
    view.goTo(sight.x + sight.width / 2, sight.y + sight.height / 2);
    this.#viewChanged(isByHand);
  }

  /** @param {{number: number, name: string, color: number, role: number}} person */
  #item({ number, name, color, role }) {
    const isMe = number === this.#editor.board.me;
    const button = html("button", { type: "button", class: "person", "data-person": number });
    const what = isMe ? `${name} (you)` : `${name}: see what they see`;
    button.title = role === 0 ? `${what}; view only` : what;
    if (!isMe) button.setAttribute("aria-pressed", String(number === this.#others.followed));
    button.append(avatarOf({ name, color }), html("span", { class: "visually-hidden" }, button.title));
    button.addEventListener("click", () => (this.#others.followed === number ? this.stop() : this.follow(number)));
    return html("li", {}, button);
  }
}

/** An upright screen leaves out the empty sides of a view, which would make a page tiny. @param {EditorState} editor @param {Sight} sight */
function usedWidth({ view, stage }, { x, y, width, height }) {
  const marks = view.width < view.height ? stage.scene.in({ x0: x, y0: y, x1: x + width, y1: y + height }) : [];
  const content = stage.around(marks.map(({ operation }) => keyOf(operation)));
  return content ? width - 2 * Math.max(Math.floor(Math.min(content.x0 - x, x + width - content.x1)), 0) : width;
}

/** Whether one view is fitted into the other. Two people who follow each other would otherwise zoom out for ever. @param {Sight} one @param {Sight} other */
function isFitted(one, other) {
  const [wider, taller] = [one.width - other.width, one.height - other.height];
  const shift = Math.hypot(one.x - other.x + wider / 2, one.y - other.y + taller / 2);
  return Math.max(shift, Math.min(Math.abs(wider), Math.abs(taller))) < ROUNDING * Math.max(one.width, other.width);
}

/** @param {{name: string, color: number}} person */
export function avatarOf({ name, color }) {
  const circle = svg("circle", { cx: 16, cy: 16, r: 15, fill: hexOf(color) });
  return svg("svg", { class: "avatar", viewBox: "0 0 32 32", "aria-hidden": "true" }, circle, svg("text", { x: 16, y: 20.5 }, initials(name)));
}

/** Two letters for a name: Ada Lovelace is AL, Guest 1234 is G4. @param {string} name */
export function initials(name) {
  const words = name.trim().split(/\s+/);
  const first = [...(words[0] ?? "?")][0] ?? "?";
  const last = words.length > 1 ? (/^\d+$/.test(words.at(-1) ?? "") ? (words.at(-1) ?? "").slice(-1) : ([...(words.at(-1) ?? "")][0] ?? "")) : "";
  return (first + last).toUpperCase();
}
