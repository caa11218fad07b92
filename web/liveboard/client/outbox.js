// Stores unsaved operations in the browser, so that they survive a reload.

import { signedIn } from "../../assets/person.js";
import { CodecError, fromHex, toHex } from "../core/bytes.js";
import { keyOf } from "../core/operations.js";
import { openKept } from "./storage.js";

/** @typedef {import("./replica.js").Replica} Replica */
/** @typedef {import("./storage.js").Kept} Kept */
/** @typedef {import("./storage.js").Row} Row */

/** As much of the Web Locks API as is needed here. @typedef {Pick<LockManager, "request">} Locks */

/** Pages up to 0.4.0 stored each `place` under the room's name with this suffix. */
const PLACES = " 3";
const LEFT = "liveboard-left ";

/**
 * The outbox of a room. Where the browser keeps nothing (a private window), `isKept` is false, and all the rest goes on.
 * @param {string} room
 */
export async function openOutbox(room) {
  const kept = await openKept("liveboard");
  // Only there in a secure context; without them two pages may offer the same, which the server takes once.
  return new Outbox(room, kept, /** @type {Locks | undefined} */ (navigator.locks));
}

/**
 * Keeps `replica.unsaved`. Each page holds a lock on its sites while it lives, so that another one takes over what a page
 * left behind, and never what a page next door is about to send.
 */
export class Outbox {
  #room;
  #kept;
  #locks;
  /** What the store has of this page, by key of the row. @type {Map<string, Row>} */
  #stored = new Map();
  /** Sites that this page holds, or has taken over. @type {Set<string>} */
  #held = new Set();
  /** @type {Promise<void> | null} */
  #writing = null;
  /** @type {Replica | null} what is to be written after the write under way */
  #waiting = null;
  #closed = new AbortController();
  /** The page is closing, and the browser may abort its writes. */
  isLeaving = false;

  /** @param {string} room @param {Kept | null} kept @param {Locks} [locks] */
  constructor(room, kept, locks) {
    this.#room = room;
    this.#kept = kept;
    this.#locks = locks;
  }

  get isKept() {
    return this.#kept !== null;
  }

  /** Stores nothing from now on, and leaves what is stored to other pages. */
  close() {
    this.#kept = null;
    this.#closed.abort();
  }

  /** Removes what any page has stored of the room. */
  async clear() {
    await this.#kept?.write([], await this.#read()).catch(() => {});
  }

  /**
   * Makes the store what `replica.unsaved` is, in one transaction: of operations that were stamped anew it has the old
   * names or the new ones, never both and never neither. Resolves when that is on disk, or cannot be (`isKept`).
   * Sending need not wait for it: a page that comes after a crash draws under a site of its own.
   * @param {Replica} replica
   */
  sync(replica) {
    if (!this.#kept) return Promise.resolve();
    if (this.isLeaving) this.#leave(replica);
    this.#waiting = replica;
    this.#writing ??= this.#write().finally(() => (this.#writing = null));
    return this.#writing;
  }

  /**
   * Gives the replica what pages that are gone left unsaved in this room; sends nothing. Every page may ask, at any time:
   * each operation is taken over by one.
   * @param {Replica} replica
   * @returns {Promise<Set<string>>} keys of the marks that look different
   */
  async takeOver(replica) {
    /** @type {Set<string>} */
    const changed = new Set();
    try {
      const own = (await this.#read()).filter(({ person }) => !person || person === signedIn?.id);
      const sites = new Set(own.map(({ site }) => site));
      for (const site of sites) if (this.#held.has(site) || !(await this.#hold(site))) sites.delete(site);
      // Read again: until it was gone, its page may have said that something is saved.
      const rows = (await this.#read()).filter(({ site }) => sites.has(site));
      for (const site of sites) {
        const left = rows.filter((row) => row.site === site);
        for (const key of resume(replica, site, left)) changed.add(key);
        for (const row of left) this.#stored.set(keyOf(row), row);
      }
    } catch {
      this.#kept = null;
    }
    return changed;
  }

  /** Notes the outstanding write in localStorage, which needs no waiting. The next page carries it out. @param {Replica} replica */
  #leave(replica) {
    const changes = this.#changes(replica);
    const text = JSON.stringify(changes, (name, value) => (name === "bytes" ? toHex(value) : value));
    try {
      if (changes.flat().length) localStorage.setItem(LEFT + replica.identity.site, text);
    } catch {
      // It is full. The write itself may still succeed.
    }
  }

  /** @param {Replica} replica @returns {[puts: Row[], deletes: Row[]]} */
  #changes(replica) {
    const wanted = rowsOf(this.#room, replica);
    const puts = [...wanted].filter(([key]) => !this.#stored.has(key)).map(([, row]) => row);
    return [puts, [...this.#stored].filter(([key]) => !wanted.has(key)).map(([, row]) => row)];
  }

  async #read() {
    for (const item of this.#kept ? Object.keys(globalThis.localStorage ?? {}) : []) {
      const text = item.startsWith(LEFT) && localStorage.getItem(item);
      if (!text || !this.#kept) continue;
      const [puts, deletes] = JSON.parse(text, (name, value) => (name === "bytes" ? fromHex(value) : value));
      await this.#kept.write(puts, deletes);
      localStorage.removeItem(item);
    }
    const shelves = await Promise.all([this.#room, this.#room + PLACES].map((name) => this.#kept?.read(name) ?? []));
    return shelves.flat().sort((one, other) => one.seq - other.seq);
  }

  async #write() {
    while (this.#kept && this.#waiting) {
      const [puts, deletes] = this.#changes(this.#waiting);
      this.#waiting = null;
      if (puts.length + deletes.length === 0) continue;
      const newSites = [...new Set(puts.map(({ site }) => site))].filter((site) => !this.#held.has(site));
      try {
        // The write does not wait for the locks: a page that is closing gets no more answers.
        await Promise.all([...newSites.map((site) => this.#hold(site)), this.#kept.write(puts, deletes)]);
      } catch {
        // The disk is full, or the browser has closed the store: the page draws on, and says that nothing is kept.
        this.#kept = null;
        return;
      }
      for (const row of deletes) this.#stored.delete(keyOf(row));
      for (const row of puts) this.#stored.set(keyOf(row), row);
    }
  }

  /** Takes a site until this page ends or closes its outbox; false when another page has it. @param {string} site */
  async #hold(site) {
    if (!this.#locks) {
      this.#held.add(site);
      return true;
    }
    const name = `liveboard:${this.#room}:${site}`;
    const locks = this.#locks;
    const isOurs = await new Promise((tell) => {
      void locks.request(name, { ifAvailable: true }, (lock) => {
        tell(lock !== null);
        const { signal } = this.#closed;
        return lock && !signal.aborted ? new Promise((release) => signal.addEventListener("abort", release)) : undefined;
      });
    });
    if (isOurs) this.#held.add(site);
    return isOurs;
  }
}

/** @param {Replica} replica @param {string} site @param {Row[]} rows */
function resume(replica, site, rows) {
  try {
    return replica.resume({ site, token: rows[0]?.token ?? "" }, rows.map(({ bytes }) => bytes));
  } catch (error) {
    // Written by a page of another version, perhaps: it must not stop the rest.
    if (!(error instanceof CodecError)) throw error;
    return [];
  }
}

/** @param {string} room @param {Replica} replica @returns {Map<string, Row>} by key */
function rowsOf(room, replica) {
  const tokens = new Map([replica.identity, ...replica.earlier].map(({ site, token }) => [site, token]));
  return new Map(
    replica.unsaved.map(({ operation: { site, seq }, bytes }) => {
      const row = { room, site, seq, token: tokens.get(site) ?? "", bytes, ...(signedIn && { person: signedIn.id }) };
      return [keyOf(row), row];
    }),
  );
}
