// Notices when text that this page wrote does not reach the board: the server refused it, or somebody deleted its mark.

import { fieldsOf } from "../client/attachments.js";
import { wordsOf } from "../client/links.js";
import { keyOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";
import { LostUndos } from "./lost_undos.js";
import { placeAfter } from "./typing.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {{mark: string, text: string, reason: "deleted" | "locked" | "refused" | "commented" | "unposted" | "undone" | "drawn", marks?: import("../core/types.d.ts").Mark[], page?: {key: string, dx: number, dy: number}}} Loss */

/** Reasons of `bye` after which the page can come back: a password, and a site that is in use. */
const PASSING_BYES = [3, 6, 7];
const REMOVALS = ["erase", "clear", "visibility"];

export class LostWrites {
  #board;
  #report;
  #undos;
  /** Whether the server has ended the connection for good, as for a deleted board or a revoked link. */
  #isStopped = false;
  /** @type {WeakSet<Operation>} */
  #known = new WeakSet();
  /** Texts, writes and comments that were not yet seen saved, by key. @type {Map<string, Operation>} */
  #unsaved = new Map();
  /** The clock of this page's latest write, by mark. @type {Map<string, number>} */
  #clocks = new Map();
  /** The text that those marks last showed. Compaction can remove it while the page is away. @type {Map<string, string>} */
  #texts = new Map();
  /** This page's saved comments, by mark. @type {Map<string, Operation[]>} */
  #comments = new Map();
  /** A page that was offline sends its operations together. By key, each removal has the clock of the first. @type {Map<string, number>} */
  #sentAt = new Map();
  /** Marks among those that have changed since the last check. @type {Set<string>} */
  #changed = new Set();
  /** By mark. Later writes build on them. @type {Map<string, Operation[]>} */
  #refused = new Map();

  /** @param {import("../client/board.js").Board} board @param {(loss: Loss) => void} report gets the whole text as its author meant it */
  constructor(board, report) {
    this.#board = board;
    this.#report = report;
    this.#undos = new LostUndos(board, report);
    board.addEventListener("picture", (event) => {
      this.watch(board.replica.unsaved, /** @type {CustomEvent} */ (event).detail);
      for (const key of /** @type {CustomEvent} */ (event).detail) {
        if (this.#clocks.has(key) || this.#comments.has(key)) this.#changed.add(key);
        this.#keepText(key);
      }
    });
    board.addEventListener("arrived", (event) => {
      /** @type {Map<string, number>} */
      const firsts = new Map();
      for (const each of /** @type {CustomEvent<Operation[]>} */ (event).detail) {
        if (!firsts.has(each.site)) firsts.set(each.site, each.lamport);
        if (REMOVALS.includes(each.kind)) this.#sentAt.set(keyOf(each), firsts.get(each.site) ?? each.lamport);
      }
    });
    board.addEventListener("renamed", (event) => {
      for (const [key, id] of /** @type {CustomEvent} */ (event).detail) if (id) this.#unsaved.delete(key);
    });
    board.link.addEventListener("open", () => {
      this.#isStopped = false;
    });
    board.addEventListener("bye", (event) => {
      const { retryMs, reason } = /** @type {CustomEvent} */ (event).detail;
      this.#isStopped = retryMs === 0 && !PASSING_BYES.includes(reason);
    });
    for (const name of ["lost", "change", "bye"]) board.addEventListener(name, () => this.check());
    this.watch(board.replica.unsaved);
  }

  /** @param {{operation: Operation}[]} entries of this person, which may be saved or refused by now @param {Iterable<string>} [changed] keys of marks */
  watch(entries, changed) {
    const made = entries.map(({ operation }) => operation).filter((operation) => !this.#known.has(operation));
    this.#undos.watch(made, changed);
    for (const operation of made) {
      this.#known.add(operation);
      if (operation.kind === "text" || operation.kind === "write" || commentIn(operation))
        this.#unsaved.set(keyOf(operation), operation);
    }
  }

  /** The text was given back or dismissed, and a later loss starts anew. */
  forget() {
    this.#refused.clear();
  }

  check() {
    const { replica } = this.#board;
    const isStopped = this.#isStopped;
    if (replica.isSynced && !replica.isUndoing) this.#undos.check();
    else if (!isStopped) return;
    if (this.#unsaved.size + this.#changed.size === 0) return;
    const waiting = new Set(isStopped ? [] : replica.unsaved.map(({ operation }) => keyOf(operation)));
    /** @type {Map<string, Operation[]>} */
    const deleted = new Map([...this.#changed].filter((mark) => !replica.picture.get(mark)).map((mark) => [mark, []]));
    /** @type {Set<string>} */
    const refused = new Set();
    this.#changed.clear();
    for (const [key, operation] of this.#unsaved) {
      const mark = markOf(operation);
      const isGone = operation.kind !== "text" && !replica.picture.get(mark);
      if (waiting.has(key) && !isGone) continue;
      this.#unsaved.delete(key);
      const isRefused = !waiting.has(key) && !replica.saved.get(operation) && !replica.confirmed.has(operation);
      if (operation.kind === "attach") {
        if (isRefused) this.#report({ mark: key, reason: "refused", text: commentIn(operation) });
        else if (!isGone) append(this.#comments, mark, operation);
        else append(deleted, mark, operation);
      } else if (isRefused) {
        append(this.#refused, mark, operation);
        if (this.#hasText(operation)) refused.add(mark);
      } else if (operation.kind === "write" && this.#hasText(operation)) {
        if (!isGone) this.#clocks.set(mark, operation.lamport);
        else append(deleted, mark, operation);
        this.#keepText(mark);
      }
    }
    if (refused.size + deleted.size) this.#reportAll(refused, deleted);
  }

  /** @param {Set<string>} refused @param {Map<string, Operation[]>} deleted the writes and comments that came after the deletion, by mark */
  #reportAll(refused, deleted) {
    const { saved, unsaved, picture } = this.#board.replica;
    // The server takes a write even if it has refused the mark.
    for (const [mark, writes] of deleted)
      if (writes.length && this.#refused.get(mark)?.some(({ kind }) => kind === "text")) refused.add(mark);
    const operations = [...saved.entries, ...unsaved].map(({ operation }) => operation);
    if (refused.size) {
      const meant = new Picture();
      for (const operation of [...operations, ...[...this.#refused.values()].flat()]) meant.add(operation);
      for (const mark of refused)
        this.#report({ mark, reason: "refused", text: textIn(meant, mark, this.#refused.get(mark) ?? []) });
    }
    const removals = operations.filter((each) => REMOVALS.includes(each.kind) && !picture.isHidden(keyOf(each)));
    for (const [mark, late] of deleted) {
      const [site = "", seq] = mark.split(":");
      const deletions = removals.filter((each) => removes(each, { site, seq: Number(seq) }, picture));
      const removal = deletions.at(-1);
      const [clock = -1, comments = []] = [this.#clocks.get(mark), this.#comments.get(mark)];
      const lastText = this.#texts.get(mark) ?? "";
      this.#texts.delete(mark);
      this.#clocks.delete(mark);
      this.#comments.delete(mark);
      if (deletions.some((each) => this.#isOwn(each))) continue;
      // A higher clock alone does not prove that the deleter saw the write, but an equal or lower one proves the opposite.
      const deletedAt = removal ? (this.#sentAt.get(keyOf(removal)) ?? removal.lamport) : 0;
      const writes = late.filter(({ kind }) => kind === "write");
      if (!refused.has(mark) && (writes.length || deletedAt <= clock))
        this.#report({ mark, reason: "deleted", text: textIn(picture, mark, writes) || lastText });
      const unseen = [...comments.filter(({ lamport }) => deletedAt <= lamport), ...late].map(commentIn);
      for (const text of unseen.filter(Boolean)) this.#report({ mark, reason: "commented", text });
    }
  }

  /** @param {string} mark */
  #keepText(mark) {
    const shown = this.#clocks.has(mark) && this.#board.replica.picture.get(mark);
    if (shown) this.#texts.set(mark, wordsOf(shown));
  }

  /** @param {Operation} operation */
  #hasText(operation) {
    return (
      (operation.kind !== "write" || operation.inserts.length > 0) &&
      !this.#board.replica.picture.isHidden(keyOf(operation))
    );
  }

  /** @param {Operation} operation */
  #isOwn(operation) {
    return (
      this.#known.has(operation) ||
      operation.site === this.#board.replica.identity.site ||
      this.#board.isMine(operation.site)
    );
  }
}

/** @param {Operation} operation */
const markOf = (operation) => keyOf(("targets" in operation && operation.targets[0]) || operation);

/** The text of a comment; "" for any other operation. @param {Operation} operation */
const commentIn = (operation) =>
  operation.kind === "attach" && operation.key === "comment" ? String(fieldsOf(operation.value).text ?? "") : "";

/** @param {Map<string, Operation[]>} lists @param {string} mark @param {Operation} operation */
function append(lists, mark, operation) {
  if (!lists.get(mark)?.push(operation)) lists.set(mark, [operation]);
}

/** @param {Operation} operation @param {OpId} mark @param {Picture} picture */
function removes(operation, mark, picture) {
  if (operation.kind === "erase")
    return operation.targets.some(
      (target) => !target.ranges.length && picture.originalOf(keyOf(target)) === keyOf(mark),
    );
  if (operation.kind === "clear") return operation.seen.some(([site, seq]) => site === mark.site && mark.seq <= seq);
  return (
    operation.kind === "visibility" &&
    operation.site === mark.site &&
    operation.seqs.includes(mark.seq) &&
    picture.isHidden(keyOf(mark))
  );
}

/** The mark's text. If compaction has removed the mark, the letters of the writes alone. @param {Picture} picture @param {string} mark @param {Operation[]} writes */
function textIn(picture, mark, writes) {
  const letters = picture.letters(mark);
  if (letters.length || !writes.length) return letters.map(({ letter }) => letter).join("");
  const [site = "", seq] = mark.split(":");
  const stand = new Picture();
  const id = { site, seq: Number(seq) };
  stand.add({
    kind: "shape",
    form: "rectangle",
    color: 0,
    size: 1,
    opacity: 100,
    fill: 0,
    x0: 0,
    y0: 0,
    x1: 0,
    y1: 0,
    ...id,
    lamport: 0,
  });
  const keys = new Set(writes.map(keyOf));
  for (const write of writes) {
    if (write.kind !== "write") continue;
    // A run whose place is gone goes to the end.
    const end = () => placeAfter(stand, id, stand.letters(mark).at(-1) ?? null);
    stand.add({
      ...write,
      inserts: write.inserts.map((insert) => (keys.has(keyOf(insert)) ? insert : { ...insert, ...end() })),
    });
  }
  return stand
    .letters(mark)
    .map(({ letter }) => letter)
    .join("");
}
