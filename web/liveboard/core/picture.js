// Computes the visible marks, incrementally and in any order of arrival.

import { INTEGER_MAX, Writer, toHex } from "./bytes.js";
import { compareRanks, applyProperties, NAMES } from "./features.js";
import { compare, isMark, isServers, keyOf, rankIn } from "./operations.js";
import { sha256 } from "./sha256.js";
import { slotsOf } from "./words.js";

/** @typedef {import("./types.d.ts").Operation} Operation */
/** @typedef {import("./types.d.ts").Shown} Shown */
/** @typedef {import("./types.d.ts").Range} Range */
/** @typedef {Shown["operation"]} MarkOperation */

/** The rules are those of docs/liveboard/operations.md, "What shows". */
export class Picture {
  /** All marks in the board's order, shown or not. @type {MarkOperation[]} */
  marks = [];
  /** All `attach` operations, in order. @type {(Operation & {kind: "attach"})[]} */
  attachments = [];
  /** @type {Map<string, Operation>} */
  #operations = new Map();
  /** Computed on demand, so many changes of one mark cost one pass. @type {Map<string, Shown | undefined>} */
  #shown = new Map();
  /** @type {{key: string, slots: import("./types.d.ts").Slot[]} | null} the text that was asked for last */
  #text = null;
  /** By target, in order; also for those not here yet. @type {Map<string, {stamp: Operation, at: number}[]>} */
  #changes = new Map();
  /** @type {{operation: Operation, seen: Map<string, number>}[]} */
  #clears = [];
  /** The latest word of a target's own site. @type {Map<string, Operation & {kind: "visibility"}>} */
  #visibility = new Map();
  /** Marks that stand in for others, and the other way round. @type {Map<string, string>} */
  #originals = new Map();
  /** @type {Map<string, import("./types.d.ts").OpId[]>} */
  #standIns = new Map();
  /** Whether some marks were put elsewhere in the pile. */
  #isRanked = false;

  /** The marks that show, the lowest first. @returns {Iterable<Shown>} */
  shown() {
    const shown = this.marks.flatMap((mark) => this.get(keyOf(mark)) ?? []);
    return this.#isRanked ? shown.sort(compareRanks) : shown;
  }

  /** @param {string} key of `keyOf`; undefined for what does not show */
  get(key) {
    const mark = /** @type {MarkOperation} */ (this.#operations.get(key));
    if (mark && !this.#shown.has(key) && isMark(mark) && !isServers(mark.site)) this.#shown.set(key, this.#look(key, mark) ?? undefined);
    return this.#shown.get(key);
  }

  /** @param {string} key whether an operation's own site has taken it back */
  isHidden(key) {
    return this.#visibility.get(key)?.visible === false;
  }

  /**
   * Takes one more operation into account.
   * @param {Operation} operation
   * @returns {Set<string>} the keys of the marks whose appearance may have changed
   */
  add(operation) {
    const key = keyOf(operation);
    if (this.#operations.has(key)) return new Set();
    this.#operations.set(key, operation);
    if (isServers(operation.site)) return operation.kind === "standin" ? this.#standIn(operation) : new Set();
    this.#isRanked ||= "rank" in operation;
    if (operation.kind === "attach") this.attachments.splice(rankIn(this.attachments, operation, (each) => each), 0, operation);
    if (isMark(operation)) {
      this.marks.splice(rankIn(this.marks, operation, (mark) => mark), 0, /** @type {MarkOperation} */ (operation));
    } else if (operation.kind === "clear") {
      this.#clears.push({ operation, seen: new Map(operation.seen) });
    } else if ("targets" in operation) {
      operation.targets.forEach((target, at) => {
        const changes = this.#changes.get(keyOf(target)) ?? [];
        this.#changes.set(keyOf(target), changes);
        changes.splice(rankIn(changes, operation, (change) => change.stamp), 0, { stamp: operation, at });
      });
    }
    const affected =
      operation.kind === "visibility" ? operation.seqs.flatMap((seq) => this.#show(operation, seq)) : this.#affected(key);
    return this.#redraw(affected);
  }

  /** SHA-256 of everything that shows, in order, in hex: equal digests are equal pictures. */
  digest() {
    const writer = new Writer();
    for (const { operation, color, size, opacity, fill, dx, dy, removed } of this.shown()) {
      writer.hex(operation.site, 8);
      for (const number of [operation.seq, color, size, opacity, fill ?? 0]) writer.varint(number);
      writer.signed(dx);
      writer.signed(dy);
      for (const number of [removed.length, ...removed.flat()]) writer.varint(number);
    }
    const digest = sha256(writer.bytes());
    // A board on which no property was set has the digest that it had before there were any.
    const features = this.#featureBytes();
    return toHex(features.length ? sha256(digest, features) : digest);
  }

  #featureBytes() {
    const writer = new Writer();
    for (const { operation, features } of this.shown()) {
      if (!features) continue;
      writer.hex(operation.site, 8);
      writer.varint(operation.seq);
      const names = NAMES.filter((name) => features.by[name]);
      writer.varint(names.length);
      for (const name of names) {
        const by = /** @type {import("./types.d.ts").Stamp} */ (features.by[name]);
        writer.varint(NAMES.indexOf(name));
        writer.hex(by.site, 8);
        writer.varint(by.seq);
      }
      writer.text(operation.kind === "text" ? operation.text : features.words, INTEGER_MAX);
    }
    return writer.bytes();
  }

  /** The letters of a mark's words, with their names. @param {string} key */
  letters(key) {
    return this.slots(key).filter(({ isGone }) => !isGone);
  }

  /** The same with the deleted letters. @param {string} key */
  slots(key) {
    const mark = this.#operations.get(key);
    if (mark && this.#text?.key !== key) {
      const writes = this.#changesOf(key).filter(({ operation }) => operation.kind === "write");
      this.#text = { key, slots: slotsOf(mark, mark.kind === "text" ? mark.text : "", writes) };
    }
    return (mark && this.#text?.slots) ?? [];
  }

  /** The keys that a `visibility` shows again, or whose deletion it takes back. @param {Operation} operation */
  broughtBackBy(operation) {
    if (operation.kind !== "visibility") return [];
    const keys = operation.seqs.map((seq) => keyOf({ site: operation.site, seq }));
    const isRemoval = (/** @type {string} */ key) => ["erase", "clear"].includes(this.#operations.get(key)?.kind ?? "");
    return operation.visible ? keys : keys.filter(isRemoval).flatMap((key) => this.#affected(key));
  }

  /** The sites that have rubbed out parts of a mark, and not undone that. @param {string} key */
  erasersOf(key) {
    const erasures = this.#changesOf(key).filter(({ operation, at, counts }) => counts && operation.targets[at].ranges?.length);
    return erasures.map(({ operation }) => operation.site);
  }

  /** The mark that one stands in for, or itself. @param {string} key */
  originalOf(key) {
    return this.#originals.get(key) ?? key;
  }

  /** @param {Operation & {kind: "standin"}} operation */
  #standIn({ site, marks }) {
    for (const { own, ...original } of marks) {
      const [key, other] = [keyOf({ site, seq: own }), keyOf(original)];
      this.#originals.set(key, other);
      // In their order: one operation may change several of them, each in another way.
      const standIns = this.#standIns.get(other) ?? [];
      standIns.splice(standIns.findLastIndex(({ seq }) => seq < own) + 1, 0, { site, seq: own });
      this.#standIns.set(other, standIns);
    }
    return this.#redraw(marks.map(keyOf));
  }

  /** What changes a mark, or what stands in for it, in the board's order. @param {string} key */
  #changesOf(key) {
    let changes = this.#changes.get(key) ?? [];
    const standIns = this.#standIns.get(key);
    if (standIns) {
      const others = standIns.flatMap((each) => this.#changes.get(keyOf(each)) ?? []);
      // One operation may name several: the last of them is as good as any.
      const found = new Map([...others, ...changes].map((change) => [keyOf(change.stamp), change]));
      changes = [...found.values()].sort((one, other) => compare(one.stamp, other.stamp));
    }
    return changes.map(({ stamp: operation, at }) => ({ operation: /** @type {any} */ (operation), at, counts: !this.isHidden(keyOf(operation)) }));
  }

  /** @param {Operation & {kind: "visibility"}} operation @param {number} seq */
  #show(operation, seq) {
    const key = keyOf({ site: operation.site, seq });
    const latest = this.#visibility.get(key);
    if (latest && compare(latest, operation) > 0) return [];
    this.#visibility.set(key, operation);
    return this.#affected(key);
  }

  /** @param {string} key the marks whose look depends on whether it counts */
  #affected(key) {
    const operation = this.#operations.get(key);
    if (!operation) return [];
    if (operation.kind === "clear") {
      const seen = new Map(operation.seen);
      return this.marks.filter((mark) => isSeen(mark, seen)).map(keyOf);
    }
    return "targets" in operation ? operation.targets.map((target) => this.originalOf(keyOf(target))) : [key];
  }

  /** @param {string[]} keys */
  #redraw(keys) {
    /** @type {Set<string>} */
    const redrawn = new Set();
    for (const key of keys) {
      const mark = this.#operations.get(key);
      if (!mark || !isMark(mark)) continue;
      this.#shown.delete(key);
      if (this.#text?.key === key) this.#text = null;
      redrawn.add(key);
    }
    return redrawn;
  }

  /** @param {string} key @param {MarkOperation} mark @returns {Shown | null} */
  #look(key, mark) {
    if (this.isHidden(key)) return null;
    if (this.#clears.some(({ operation, seen }) => isSeen(mark, seen) && !this.isHidden(keyOf(operation)))) return null;
    const { color, size, opacity } = mark.kind === "image" ? { color: 0, size: 1, opacity: 100 } : mark;
    const fill = "fill" in mark ? mark.fill : null;
    const changes = this.#changesOf(key);
    const letters = changes.some(({ operation }) => operation.kind === "write") ? this.letters(key) : [];
    const { operation, features } = applyProperties(mark, changes.filter((change) => !["move", "place", "restyle", "erase"].includes(change.operation.kind)), letters);
    const shown = { operation, dx: 0, dy: 0, color, size, opacity, fill, removed: /** @type {Range[]} */ ([]), features };
    for (const { operation: change, at, counts } of changes) {
      if (!counts) continue;
      if (change.kind === "move") {
        shown.dx += change.dx;
        shown.dy += change.dy;
      } else if (change.kind === "place") {
        shown.dx = change.targets[at].dx;
        shown.dy = change.targets[at].dy;
      } else if (change.kind === "restyle") {
        shown.color = change.color ?? shown.color;
        shown.size = change.size ?? shown.size;
        shown.opacity = change.opacity ?? shown.opacity;
        if (fill !== null) shown.fill = change.fill ?? shown.fill;
      } else if (change.kind === "reshape") shown.removed = [];
      else if (change.kind === "erase") {
        const ranges = change.targets[at]?.ranges ?? [];
        if (ranges.length === 0) return null;
        shown.removed.push(...ranges);
      }
    }
    const count = operation.kind === "stroke" ? operation.points.length / 2 : 0;
    shown.removed = united(shown.removed, count);
    return count > 0 && shown.removed[0]?.[1] === count ? null : shown;
  }
}

/** @param {Operation} mark @param {Map<string, number>} seen */
const isSeen = (mark, seen) => mark.seq <= (seen.get(mark.site) ?? 0);

/**
 * The points 0..count-1 in any of the ranges, as ranges that do not touch.
 * @param {Range[]} ranges
 * @param {number} count
 */
export function united(ranges, count) {
  /** @type {Range[]} */
  const result = [];
  for (const [start, length] of ranges.sort((one, other) => one[0] - other[0])) {
    const end = Math.min(start + length, count);
    const last = result.at(-1);
    if (start >= count) break;
    if (last && start <= last[0] + last[1]) last[1] = Math.max(last[1], end - last[0]);
    else result.push([start, end - start]);
  }
  return result;
}
