// The picture and digest of a board at each revision.

import { Digest } from "../core/digests.js";
import { isServers, keyOf } from "../core/operations.js";
import { PastPicture } from "./past_picture.js";

/** @typedef {import("../core/types.d.ts").Entry} Entry */
/** @typedef {import("../core/types.d.ts").Operation} Operation */

/**
 * `operation` is the last one. `isPartial`: the picture may lack marks whose operations were pruned.
 * @typedef {{rev: number, digest: string, picture: PastPicture, operation: Operation | null, isPartial: boolean}} Moment
 */

/** Revision 0 is the empty board, revision n what its first n operations come to. */
export class History {
  /** @type {Entry[]} */
  #entries = [];
  /** By revision, as far as anybody has asked. */
  #digests = [new Digest().hex()];
  #sum = new Digest();
  #picture = new PastPicture();
  #rev = 0;
  /** The revision of each operation, by key. @type {Map<string, number>} */
  #revs = new Map();
  /** Keys of the pruned operations, and the lowest number among them by site. @type {Set<string>} */
  #pruned = new Set();
  /** @type {Map<string, number>} */
  #firstPruned = new Map();
  /** Pruned marks showed at most from the first one's revision until the last removal of one. */
  #gap = { from: Infinity, until: 0 };

  /** @param {Iterable<Entry>} entries in the order of their revisions, from 1 on */
  constructor(entries) {
    for (const entry of entries) this.push(entry);
  }

  get length() {
    return this.#entries.length;
  }

  /** The operations of the first revisions. @param {number} rev */
  operationsUntil(rev) {
    return this.#entries.slice(0, rev).map(({ operation }) => operation);
  }

  /** The operations that came after a revision. @param {number} rev */
  operationsAfter(rev) {
    return this.#entries.slice(rev).map(({ operation }) => operation);
  }

  /** Whether an operation was saved by a revision. @param {import("../core/types.d.ts").OpId} id */
  has(id, rev = this.length) {
    return (this.#revs.get(keyOf(id)) ?? Infinity) <= rev;
  }

  /** The board has grown. @param {Entry} entry */
  push(entry) {
    const rev = this.#entries.push(entry);
    const { operation } = entry;
    this.#revs.set(keyOf(operation), rev);
    if (operation.kind === "pruned") {
      this.#pruned.add(keyOf(operation));
      if (!this.#firstPruned.has(operation.site)) this.#firstPruned.set(operation.site, operation.seq);
      this.#gap.from = Math.min(this.#gap.from, rev);
    } else if (this.#pruned.size && this.#removesPruned(operation)) this.#gap.until = rev;
  }

  /** @param {Operation} operation */
  #removesPruned(operation) {
    if (isServers(operation.site)) return false;
    if (operation.kind === "clear") return operation.seen.some(([site, seq]) => seq >= (this.#firstPruned.get(site) ?? Infinity));
    if (operation.kind === "erase") return operation.targets.some((target) => this.#pruned.has(keyOf(target)));
    return operation.kind === "visibility" && operation.seqs.some((seq) => this.#pruned.has(keyOf({ site: operation.site, seq })));
  }

  /**
   * The board as it was. The picture is changed by the next call: draw it at once. Each step costs one operation, in
   * either direction.
   * @param {number} rev from 0 to `length`; others are brought into that range
   * @returns {Moment}
   */
  at(rev) {
    const wanted = Math.max(0, Math.min(Math.trunc(rev), this.length));
    for (const { operation } of this.#entries.slice(wanted, this.#rev).reverse()) this.#picture.takeOut(operation);
    for (const { operation } of this.#entries.slice(this.#rev, wanted)) this.#picture.add(operation);
    this.#rev = wanted;
    for (const { leaf } of this.#entries.slice(this.#digests.length - 1, wanted)) {
      this.#sum.add(leaf);
      this.#digests.push(this.#sum.hex());
    }
    const digest = this.#digests[wanted] ?? "";
    const isPartial = this.#gap.from <= wanted && wanted < this.#gap.until;
    return { rev: wanted, digest, picture: this.#picture, operation: this.#entries[wanted - 1]?.operation ?? null, isPartial };
  }
}
