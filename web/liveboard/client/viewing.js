// A view link gets the board without its deleted content. When an undo brings some back, the page loads the board again.

/** @typedef {import("../core/types.d.ts").Operation} Operation */

/** Whether undoing it may bring something back. A `write` always cuts its own lead-in. @param {Operation} operation */
function isDeleting(operation) {
  if (operation.kind !== "write") return ["erase", "clear", "attach"].includes(operation.kind);
  return operation.cuts.some(({ site, seq }) => site !== operation.site || seq !== operation.seq);
}

/** Whether it may have come without its content because it was undone. @param {Operation} operation */
const mayBeBlank = ({ kind }) => kind === "pruned" || kind === "write";

export class Viewing {
  #replica;
  /** These may have come without their content. @type {WeakSet<import("../core/types.d.ts").Entry>} */
  #redacted = new WeakSet();
  /** Keys of the marks that stay on the screen while the board loads again. @type {string[]} */
  #stale = [];
  /** The board is a stored copy that lacks operations. This holds for editors too. */
  hasPartialCopy = false;
  /** The revision of the last hello, until the board is synced. @type {number | null} */
  #helloRev = null;

  /** @param {import("./replica.js").Replica} replica */
  constructor(replica) {
    this.#replica = replica;
  }

  /** Call this before each hello. @param {boolean} isViewer */
  connecting(isViewer) {
    const { rev, isLean } = this.#replica;
    // Half a load may lack content without having the operation that deleted it, whose undo would then go unnoticed.
    const isHalfLoaded = rev === 0 || rev !== (this.#helloRev ?? rev);
    if (this.hasPartialCopy || (isViewer && (isHalfLoaded || isLean))) this.startOver();
    this.#helloRev = this.#replica.rev;
    this.#redacted = new WeakSet(this.#replica.saved.entries);
  }

  /** @returns {string[]} the keys of marks to draw again */
  synced() {
    this.#helloRev = null;
    this.#redacted = new WeakSet(this.#replica.saved.entries);
    return this.#stale.splice(0);
  }

  /** Whether the operation may bring back content that this page never got. @param {Operation} operation */
  isRevival(operation) {
    if (operation.kind !== "visibility") return false;
    const { site, seqs, visible } = operation;
    return seqs.some((seq) => {
      const named = this.#replica.saved.get({ site, seq });
      return named && this.#redacted.has(named) && (visible ? mayBeBlank : isDeleting)(named.operation);
    });
  }

  startOver() {
    this.#stale = this.#stale.concat([...this.#replica.startOver()]);
    this.hasPartialCopy = false;
  }
}
