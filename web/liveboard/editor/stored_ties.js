// Keeps ties in the browser, so that work finds its page also when the board was closed before it could be saved.

import { fieldsOf } from "../client/attachments.js";

/** @typedef {import("./page_ties.js").Tie} Tie */
/** @typedef {{read: () => string, write: (text: string) => void}} Shelf */

/** Several tabs share the shelf, so each one changes only the entries that it knows. */
export class StoredTies {
  #shelf;
  /** The keys that this tab has read or written. @type {Set<string>} */
  #known = new Set();
  #writtenLast = "";

  /** @param {Shelf} shelf */
  constructor(shelf) {
    this.#shelf = shelf;
  }

  /** @returns {Map<string, Tie>} */
  read() {
    const entries = Object.entries(fieldsOf(this.#shelf.read()));
    const ties = new Map(entries.flatMap(([key, tie]) => (isTie(tie) ? [[key, tie]] : [])));
    for (const key of ties.keys()) this.#known.add(key);
    return ties;
  }

  /** @param {string} key of an object */
  readOne(key) {
    const tie = fieldsOf(this.#shelf.read())[key];
    if (!isTie(tie)) return undefined;
    this.#known.add(key);
    return tie;
  }

  /** @param {[string, Tie][]} ties all that this tab wants to keep */
  write(ties) {
    const own = JSON.stringify(ties);
    if (own === this.#writtenLast) return;
    this.#writtenLast = own;
    const others = Object.entries(fieldsOf(this.#shelf.read())).filter(([key]) => !this.#known.has(key));
    for (const [key] of ties) this.#known.add(key);
    const all = [...others, ...ties];
    this.#shelf.write(all.length ? JSON.stringify(Object.fromEntries(all)) : "");
  }
}

/** @param {any} tie @returns {tie is Tie} */
function isTie(tie) {
  const numbers = [tie?.dx, tie?.dy, tie?.box?.x0, tie?.box?.y0, tie?.box?.x1, tie?.box?.y1];
  return typeof tie?.pageKey === "string" && numbers.every(Number.isFinite);
}
