// Caches a board's saved operations in the browser, for a reload without the host.

import { decodeOperation } from "../core/codec.js";
import { decodeFrame, encodeFrame, FRAME_OPERATIONS_MAX, PROTOCOL_VERSION } from "./frames.js";
import { openKept } from "./storage.js";
import { keyOf } from "../core/operations.js";

/** @typedef {import("./storage.js").Kept} Kept */
/** @typedef {import("./replica.js").Replica} Replica */
/** What the server said of the board and of this page's part in it. @typedef {{title: string, role: number, mayChangeOthers: boolean}} About */
/** A part of the copy: a frame as the server sends it, under its first revision. @typedef {import("./storage.js").Row & {about: About, version?: number | string, rev?: number}} Part */

/** More parts are written as one. */
const PARTS_MAX = 100;
/** The `version` of the parts that a lean replica writes. */
const LEAN = "lean";

/** The copy of a board; where the browser keeps nothing, all of it does nothing. @param {string} board */
export const openCopy = async (board) => new BoardCopy(board, await openKept("liveboard-copies"));

/** @param {Replica["saved"]} saved @param {Replica["receipts"]} receipts */
function arrivalsOf(saved, receipts) {
  const entries = new Map(saved.entries.map((entry) => [keyOf(entry.operation), entry]));
  return [...receipts.keys()].flatMap((key) => entries.get(key) ?? []);
}

export class BoardCopy {
  #board;
  #kept;
  /** What this page has written: so many parts and operations, up to a revision, and under which rule. */
  #written = { parts: 0, operations: 0, rev: 0, mayChangeOthers: true };
  /** The set that it is a copy of. @type {Replica["saved"] | null} */
  #source = null;

  /** @param {string} board @param {Kept | null} kept */
  constructor(board, kept) {
    this.#board = board;
    this.#kept = kept;
  }

  /**
   * `isPartial`: an older page wrote the copy, and got the operations that it did not know as pruned ones.
   * @returns {Promise<{frames: import("./replica.js").Frame[], about: About, isPartial: boolean} | null>} null when there is none
   */
  async read() {
    const parts = /** @type {Part[]} */ ((await this.#kept?.read(this.#board).catch(() => [])) ?? []);
    const about = parts.at(-1)?.about;
    const frames = parts.map(({ bytes }) => decodeFrame(bytes));
    const older = frames.filter((_, at) => ![PROTOCOL_VERSION, LEAN].includes(parts[at]?.version ?? 0)).flatMap((frame) => frame.operations);
    const rev = parts.at(-1)?.rev;
    if (rev) frames.push({ type: "copied", rev });
    return about ? { frames, about, isPartial: older.some(({ bytes }) => decodeOperation(bytes).kind === "pruned") } : null;
  }

  /**
   * Writes what has been saved since the last time; all of it the first time, and after the page has dropped operations or the rule has changed.
   * @param {Replica} replica @param {About} about
   * @returns {Promise<boolean>} false once, when the browser's storage is full; the copy then stays as it was
   */
  async write({ history, receipts, saved, isSynced, isLean, rev }, about) {
    // Without revisions, a page cannot go on from half a load. Nor can a viewer; see viewing.js.
    const hasRevisions = history?.length === saved.size;
    if (!this.#kept || (!isSynced && (about.role === 0 || !hasRevisions))) return true;
    const isWhole = this.#source !== saved || this.#written.parts >= PARTS_MAX || this.#written.mayChangeOthers !== about.mayChangeOthers;
    const before = isWhole ? { parts: 0, operations: 0, rev: 0 } : this.#written;
    if (saved.size === before.operations) return true;
    const fresh = (hasRevisions ? history : arrivalsOf(saved, receipts)).slice(before.operations);
    const common = { room: this.#board, site: "", token: "", about, version: isLean ? LEAN : PROTOCOL_VERSION, rev: hasRevisions || about.role === 0 ? 0 : rev };
    /** @type {Part[]} */
    const parts = [];
    for (let first = 0; first < fresh.length; first += FRAME_OPERATIONS_MAX) {
      const operations = fresh.slice(first, first + FRAME_OPERATIONS_MAX).map(({ operation, bytes }) => ({ receipt: receipts.get(keyOf(operation)) ?? "", bytes }));
      const seq = before.rev + first + 1;
      parts.push({ ...common, seq, bytes: encodeFrame({ type: "committed", rev: hasRevisions ? seq : 0, operations }) });
    }
    [this.#source, this.#written] = [saved, { parts: before.parts + parts.length, operations: saved.size, rev: Math.max(rev, saved.size), mayChangeOthers: about.mayChangeOthers }];
    try {
      const old = isWhole ? await this.#kept.read(this.#board) : [];
      await this.#kept.write(parts, old.filter(({ seq }) => parts.every((part) => part.seq !== seq)));
      return true;
    } catch {
      this.#kept = null;
      return false;
    }
  }

  /** Forgets the board. */
  async remove() {
    await this.#kept?.write([], await this.#kept.read(this.#board)).catch(() => {});
  }
}
