// Lists the people on the board, and follows one person's view.

import { html, svg } from "../../assets/dom.js";
import { UNITS_PER_PIXEL } from "../core/operations.js";
import { hexOf } from "../render/colours.js";
import { ZOOM_MAX, ZOOM_MIN } from "../geometry/view.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

const SHOWN_MAX = 5;

export class People {
  /** The number of the person one follows. @type {number | null} */
  #followed = null;
  #listed = "";
  #editor;
  #list;
  #banner;
  #viewChanged;

  /** @param {EditorState} editor @param {HTMLElement} list @param {HTMLElement} banner @param {() => void} viewChanged */
  constructor(editor, list, banner, viewChanged) {
    this.#editor = editor;
    this.#list = list;
    this.#banner = banner;
    this.#viewChanged = viewChanged;
    banner.querySelector("button")?.addEventListener("click", () => this.stop());
    editor.board.addEventListener("moves", () => this.#see());
  }

  /** Lists them anew. */
  list() {
    const { board } = this.#editor;
    const people = [...board.others.people.values()].sort((one, other) => Number(other.number === board.me) - Number(one.number === board.me));
    // Their digests come several times a second, and change nothing here.
    const listed = JSON.stringify([people, board.me, this.#followed]);
    if (listed === this.#listed) return;
    this.#listed = listed;
    const items = people.slice(0, SHOWN_MAX).map((person) => this.#item(person));
    if (people.length > SHOWN_MAX) {
      const more = people.slice(SHOWN_MAX);
      items.push(html("li", { class: "people-more", title: more.map(({ name }) => name).join(", ") }, `+${more.length}`));
    }
    const focused = this.#list.contains(document.activeElement) ? document.activeElement?.getAttribute("data-person") : null;
    this.#list.replaceChildren(...items);
    if (focused) /** @type {HTMLElement | null} */ (this.#list.querySelector(`[data-person="${focused}"]`))?.focus();
    if (this.#followed !== null && !board.others.people.has(this.#followed)) this.stop();
  }

  /** @param {number} number */
  follow(number) {
    const person = this.#editor.board.others.people.get(number);
    if (!person || number === this.#editor.board.me) return;
    this.#followed = number;
    this.#banner.hidden = false;
    /** @type {HTMLElement} */ (this.#banner.firstElementChild).textContent = `You see what ${person.name} sees`;
    this.list();
    this.#see();
  }

  /** One looks by oneself again. */
  stop() {
    if (this.#followed === null) return;
    this.#followed = null;
    this.#banner.hidden = true;
    this.list();
  }

  #see() {
    const sight = this.#followed === null ? undefined : this.#editor.board.others.sights.get(this.#followed);
    if (!sight) return;
    const { view } = this.#editor;
    const zoom = Math.min(view.width / Math.max(sight.width, 1), view.height / Math.max(sight.height, 1)) * UNITS_PER_PIXEL;
    view.zoom = Math.min(Math.max(zoom, ZOOM_MIN), ZOOM_MAX);
    view.goTo(sight.x + sight.width / 2, sight.y + sight.height / 2);
    this.#viewChanged();
  }

  /** @param {{number: number, name: string, color: number, role: number}} person */
  #item({ number, name, color, role }) {
    const isMe = number === this.#editor.board.me;
    const button = html("button", { type: "button", class: "person", "data-person": number });
    const what = isMe ? `${name} (you)` : `${name}: see what they see`;
    button.title = role === 0 ? `${what}; view only` : what;
    if (!isMe) button.setAttribute("aria-pressed", String(number === this.#followed));
    const circle = svg("circle", { cx: 16, cy: 16, r: 15, fill: hexOf(color) });
    const letters = svg("text", { x: 16, y: 20.5 }, initials(name));
    const picture = svg("svg", { viewBox: "0 0 32 32", "aria-hidden": "true" }, circle, letters);
    button.append(picture, html("span", { class: "visually-hidden" }, button.title));
    button.addEventListener("click", () => (this.#followed === number ? this.stop() : this.follow(number)));
    return html("li", {}, button);
  }
}

/** Two letters for a name: Ada Lovelace is AL, Guest 1234 is G4. @param {string} name */
export function initials(name) {
  const words = name.trim().split(/\s+/);
  const first = [...(words[0] ?? "?")][0] ?? "?";
  const last = words.length > 1 ? (/^\d+$/.test(words.at(-1) ?? "") ? (words.at(-1) ?? "").slice(-1) : ([...(words.at(-1) ?? "")][0] ?? "")) : "";
  return (first + last).toUpperCase();
}
