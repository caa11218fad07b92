// A page's copy of a board: saved and unsaved operations, and the sync protocol. No I/O.

import { INTEGER_MAX } from "../core/bytes.js";
import { encodeOperation } from "../core/codec.js";
import { Digest } from "../core/digests.js";
import { keyOf, MOVER_SITE } from "../core/operations.js";
import { entryOf, OperationSet } from "../core/opset.js";
import { Picture } from "../core/picture.js";
import { PROTOCOL_VERSION } from "./frames.js";
import { isTaken, repeated } from "./giving_way.js";
import { offersOf, parts } from "./offers.js";
import { restamped } from "./restamp.js";
import { needsDropped } from "./revival.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Entry} Entry */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {{type: string, [field: string]: any}} Frame */

/** Why an operation is refused, by the number on the wire. */
export const REFUSALS = [
  "", "malformed", "site", "gap", "equivocation", "clock", "", "", "forbidden", "limit", "board-full", "rate",
];
/** After these, all that is not saved is stamped anew under another site. */
const RESTAMPED = ["equivocation", "clock"];
/** The server ends a connection at the next claim. It saves what came before, and the next connection goes on. */
const CLAIMS_MAX = 63;
const NOTHING = "0".repeat(64);
/** The operation that holds the hashes of all that this page does without; see "Lean clients" in the protocol. */
const BALANCE = { site: MOVER_SITE, seq: INTEGER_MAX };

/**
 * What became of a frame: what to send, which marks look different, which operations were saved or lost for good.
 * `problem` says that the connection is of no more use: close it and connect again.
 * @typedef {object} Effects
 * @property {Frame[]} send
 * @property {Set<string>} changed keys of marks
 * @property {import("../core/types.d.ts").Operation[]} arrived
 * @property {string[]} saved keys of own operations
 * @property {{key: string, reason: string, shown?: import("../core/types.d.ts").Shown | null}[]} lost
 * @property {Map<string, OpId | null>} names what unsaved operations are called from now on, by key; null: lost
 * @property {boolean} [mustReload] an undo needs operations that this page has dropped: connect again
 * @property {string} [problem]
 */

/** A site's identity: `site` in public, `token` to prove it. @typedef {{site: string, token: string}} Identity */

export class Replica {
  /** What the server has said is saved. Its digest is the one to compare. */
  saved = new OperationSet();
  /** What shows: saved and unsaved. */
  picture = new Picture();
  /** The last revision without a gap before it. */
  rev = 0;
  /** What is saved by revision, from 1 on, for time travel; null after a resync and on a lean replica. @type {Entry[] | null} */
  history = [];
  isSynced = false;
  /** @type {Identity} */
  identity;
  /** Own operations that are not saved yet, in the order of their making. @type {Entry[]} */
  unsaved = [];
  /** Earlier identities with operations still unsaved. @type {Identity[]} */
  earlier = [];
  /** @type {Map<string, string>} by key, in hex: the server's word that it had the operation */
  receipts = new Map();
  /** Own operations that the server has confirmed. A lean replica may lack them in `saved`. @type {WeakSet<object>} */
  confirmed = new WeakSet();
  #seq = 0;
  /** The highest clock of what is unsaved. */
  #ownLamport = 0;
  #isResyncing = false;
  /** Whether the server sends the whole board, and whether the picture is from before that. */
  isLoading = true;
  #isPictureOld = false;
  #isViewer = false;
  #drawIdentity;

  /** @param {() => Identity} drawIdentity sixteen and thirty-two random hex digits, new at each call */
  constructor(drawIdentity) {
    this.#drawIdentity = drawIdentity;
    this.identity = drawIdentity();
  }

  /** The last number that was given to an operation of one's own. */
  get seq() {
    return this.#seq;
  }

  /** Whether it lacks operations that can no longer affect the picture. */
  get isLean() {
    return Boolean(this.saved.get(BALANCE));
  }

  /** Whether an undo or redo is unsaved. It may bring back marks that are deleted for the server. */
  get isUndoing() {
    return this.unsaved.some(({ operation }) => operation.kind === "visibility");
  }

  /**
   * Goes on as a page that is gone, before anything was made here: its site speaks of what it did.
   * @param {Identity} identity @param {number} seq the last number that it gave
   */
  continueAs(identity, seq) {
    this.identity = identity;
    this.#seq = seq;
  }

  /** The clock for the next operation: reserved at pointer-down, a stroke keeps its place in the order of marks. */
  get nextLamport() {
    return Math.min(Math.max(this.saved.lamportMax, this.#ownLamport) + 1, INTEGER_MAX);
  }

  /**
   * Makes an operation of one's own; it shows at once. Keep its bytes (IndexedDB) before sending `offers`.
   * Throws `CodecError` when the body is not one.
   * @param {Body} body
   * @param {number} [lamport] as reserved
   * @returns {{entry: Entry, changed: Set<string>}}
   */
  make(body, lamport = this.nextLamport) {
    const stamp = { site: this.identity.site, seq: this.#seq + 1, lamport };
    const entry = entryOf(encodeOperation(/** @type {any} */ ({ ...body, ...stamp })));
    this.#seq += 1;
    this.#ownLamport = Math.max(this.#ownLamport, stamp.lamport);
    this.unsaved.push(entry);
    return { entry, changed: this.picture.add(entry.operation) };
  }

  /**
   * Takes up what an earlier page left unsaved, under the identity it had.
   * @param {Identity} identity
   * @param {Uint8Array[]} operations in the order of their seq
   */
  resume(identity, operations) {
    const entries = operations.map(entryOf).filter((entry) => !this.saved.get(entry.operation) || isTaken(this.saved, entry));
    if (entries.length === 0) return new Set();
    if (identity.site !== this.identity.site) this.earlier.push(identity);
    this.unsaved.unshift(...entries);
    this.#ownLamport = Math.max(this.#ownLamport, highest(entries));
    return new Set(entries.flatMap(({ operation }) => [...this.picture.add(operation)]));
  }

  /**
   * The first frame of a connection.
   * @param {{key?: string, password?: string, name: string, color: number}} person
   * @returns {Frame}
   */
  hello({ key = "", password = "", name, color }) {
    this.isSynced = false;
    this.isLoading = !this.rev;
    if (!this.rev) this.#dropBalance();
    const digest = this.rev ? this.saved.digest : NOTHING;
    return { type: "hello", version: PROTOCOL_VERSION, ...this.identity, key, password, name, color, rev: this.rev, digest };
  }

  /** Forgets what is saved. The next connection brings the whole board. @returns {Set<string>} keys of marks to draw again */
  startOver() {
    Object.assign(this, { saved: new OperationSet(), rev: 0, history: [], receipts: new Map() });
    this.isSynced = this.#isResyncing = false;
    this.isLoading = true;
    return this.#redraw(new Set());
  }

  /** The same, but the picture stays until the board is there again, and people can go on working. */
  #reload() {
    this.#ownLamport = this.nextLamport - 1;
    Object.assign(this, { saved: new OperationSet(), rev: 0, history: null, receipts: new Map() });
    this.isSynced = this.#isResyncing = false;
    this.isLoading = this.#isPictureOld = true;
  }

  /** Forgets what is not saved. @returns {Set<string>} keys of marks to draw again */
  dropUnsaved() {
    Object.assign(this, { unsaved: [], earlier: [] });
    return this.#redraw(new Set());
  }

  /** Everything unsaved, as frames to send once synced; sending it again does no harm. @returns {Frame[]} */
  offers() {
    /** @param {Identity[]} claimed @param {Identity[]} writers */
    const offers = (claimed, writers) => [
      ...claimed.map((identity) => ({ type: "claim", ...identity })),
      ...offersOf(this.unsaved.filter(({ operation }) => writers.some(({ site }) => site === operation.site))),
    ];
    const [first, rest] = [this.earlier.slice(0, CLAIMS_MAX), this.earlier.slice(CLAIMS_MAX)];
    return [...offers(first, [this.identity, ...first]), ...offers(rest, rest)];
  }

  /** What this replica has, for everybody to compare. @returns {Frame} */
  report() {
    return { type: "report", rev: this.rev, digest: this.saved.digest };
  }

  /**
   * Takes in a frame of the server; those that say nothing of operations have no effect here.
   * @param {Frame} frame
   * @returns {Effects}
   */
  receive(frame) {
    /** @type {Effects} */
    const effects = { send: [], changed: new Set(), arrived: [], saved: [], lost: [], names: new Map() };
    if (frame.type === "welcome") this.#welcome(frame, effects);
    else if (frame.type === "committed") this.#committed(frame, effects);
    else if (frame.type === "synced") this.#synced(frame, effects);
    else if (frame.type === "have") this.#have(frame, effects);
    else if (frame.type === "live") this.#live(frame);
    else if (frame.type === "copied") this.#standAt(frame.rev);
    else if (frame.type === "refused") this.#refused(frame, effects);
    else if (frame.type === "pruned") this.#pruned(frame);
    return effects;
  }

  /** @param {Frame} frame @param {Effects} effects */
  #welcome(frame, effects) {
    this.#isViewer = frame.role === 0;
    if (!frame.resync) return;
    this.#dropBalance();
    // What this replica has is no beginning of the server's board: both send what the other lacks.
    effects.send.push({ type: "known", versions: this.saved.sortedVersions() });
    const missing = this.saved.missingIn(new Map(frame.versions));
    const operations = missing.map(({ operation, bytes }) => ({ receipt: this.receipts.get(keyOf(operation)) ?? "", bytes }));
    for (const part of parts(operations.filter(({ receipt }) => receipt))) effects.send.push({ type: "restore", operations: part });
    this.rev = 0;
    this.history = null;
    this.#isResyncing = true;
  }

  /** @param {Frame} frame @param {Effects} effects */
  #committed(frame, effects) {
    if (frame.rev > this.rev + 1) effects.problem = `revision ${this.rev + 1} is missing`;
    if (effects.problem) return;
    /** @type {Set<string>} */
    const keys = new Set();
    for (const [at, { receipt, bytes }] of frame.operations.entries()) {
      // The entries keep the whole message in memory. A copy for each would take more.
      const entry = entryOf(bytes);
      const key = keyOf(entry.operation);
      const added = this.saved.add(entry);
      if (added === "equivocation") effects.problem = `the server has another ${key}`;
      if (added === "new") effects.arrived.push(entry.operation);
      this.receipts.set(key, receipt);
      if (frame.rev && this.history?.length === frame.rev + at - 1) this.history.push(entry);
      for (const mark of this.picture.add(entry.operation)) effects.changed.add(mark);
      keys.add(key);
      const { kind, site, seq } = entry.operation;
      // The server has added it to this page's site.
      if (kind === "visibility" && site === this.identity.site) this.#seq = Math.max(this.#seq, seq);
    }
    // What a resync brings stands under revision 0: it has its places, but not one after another.
    if (frame.rev) this.rev = Math.max(this.rev, frame.rev + frame.operations.length - 1);
    if (this.unsaved.length) this.#drop((entry) => keys.has(keyOf(entry.operation)) && !isTaken(this.saved, entry), effects);
    if (this.isSynced) this.#giveWay(effects);
    if (this.isLoading || !effects.arrived.some((operation) => this.#mayRevive(operation))) return;
    this.#reload();
    effects.mustReload = true;
  }

  /** @param {import("../core/types.d.ts").Operation} operation */
  #mayRevive(operation) {
    if (operation.kind !== "visibility") return false;
    if (this.isLean && needsDropped(this, operation)) return true;
    // A page that was away may have a mark, and only the hashes of its later edits. A viewer always has hashes.
    const isHash = (/** @type {Entry} */ { operation: { kind, site } }) => kind === "pruned" && site !== MOVER_SITE;
    const isNeeded = needsDropped(this, operation) || (!this.#isViewer && this.picture.broughtBackBy(operation).length > 0);
    return isNeeded && this.saved.entries.some(isHash);
  }

  /** @param {Frame} frame @param {Effects} effects */
  #synced(frame, effects) {
    this.#standAt(frame.rev);
    if (frame.digest !== this.saved.digest && !this.#isResyncing) effects.problem = `the digest at revision ${frame.rev} differs`;
    this.isSynced = true;
    if (this.#isPictureOld) this.#redraw(effects.changed);
    this.#isResyncing = this.isLoading = this.#isPictureOld = false;
    const { site } = this.identity;
    // A browser that comes back from a crash may remember less of a page than that had done: its numbers are taken.
    if ((this.saved.versions.get(site) ?? 0) > this.#seq) {
      this.#restamp(site, this.unsaved.filter(({ operation }) => operation.site === site), [], effects);
    }
    this.#giveWay(effects);
    effects.send.push(...this.offers());
  }

  /** Repeats the unsaved operations whose names the server has used. @param {Effects} effects @param {Entry} [refused] one more of them */
  #giveWay(effects, refused) {
    const taken = this.unsaved.filter((entry) => entry === refused || isTaken(this.saved, entry));
    // The offer of any other site brings a refusal.
    const ofOneSite = taken.filter(({ operation }) => operation.site === taken[0]?.operation.site);
    if (ofOneSite.length === 0) return;
    const { made, names } = repeated(this, ofOneSite);
    this.unsaved = this.unsaved.filter((entry) => !ofOneSite.includes(entry)).concat(made);
    for (const { operation } of made) if (operation.site === this.identity.site) this.#seq = operation.seq;
    this.#ownLamport = highest(this.unsaved);
    for (const [key, id] of names) effects.names.set(key, id);
    this.#redraw(effects.changed);
    effects.send.push(...this.offers());
  }

  /** @param {Frame} frame @param {Effects} effects */
  #refused({ site, seq, reason, detail }, effects) {
    const key = keyOf({ site, seq });
    const name = REFUSALS[reason] || `reason ${reason}`;
    const at = this.unsaved.findIndex(({ operation }) => keyOf(operation) === key);
    if (at < 0) return;
    if (name === "gap" && this.unsaved.some(({ operation }) => operation.site === site && operation.seq === detail)) {
      effects.send.push(...offersOf(this.unsaved.filter(({ operation }) => operation.site === site)));
      return;
    }
    if (name === "rate") return;
    if (name === "equivocation" && detail) return this.#giveWay(effects, this.unsaved[at]);
    const rest = this.unsaved.filter(({ operation }) => operation.site === site && operation.seq >= seq);
    const dropped = [...RESTAMPED, "gap"].includes(name) ? [] : rest.splice(0, 1);
    for (const { operation } of dropped) effects.lost.push({ key: keyOf(operation), reason: name, shown: this.picture.get(keyOf(operation)) });
    this.#restamp(site, rest, dropped, effects);
  }

  /**
   * Gives what is not saved a new site: a number that was refused is never used for anything else.
   * @param {string} site
   * @param {Entry[]} entries
   * @param {Entry[]} dropped
   * @param {Effects} effects
   */
  #restamp(site, entries, dropped, effects) {
    const gone = new Set([...entries, ...dropped]);
    this.unsaved = this.unsaved.filter((entry) => !gone.has(entry));
    this.earlier = this.earlier.filter((identity) => identity.site !== site);
    if (site === this.identity.site) {
      if (this.unsaved.some(({ operation }) => operation.site === site)) this.earlier.push(this.identity);
      this.identity = this.#drawIdentity();
      this.#seq = 0;
      effects.send.push({ type: "claim", ...this.identity });
    }
    this.#ownLamport = highest(this.unsaved);
    const { made, names } = restamped(entries, this.identity.site, this.#seq, this.nextLamport);
    this.#seq += made.length;
    this.unsaved.push(...made);
    this.#ownLamport = highest(this.unsaved);
    for (const [key, id] of names) if (!id) effects.lost.push({ key, reason: "restamped" });
    for (const { operation } of dropped) names.set(keyOf(operation), null);
    effects.names = names;
    this.#redraw(effects.changed);
    effects.send.push(...offersOf(made));
  }

  /** @param {(entry: Entry) => boolean} isSaved @param {Effects} effects */
  #drop(isSaved, effects) {
    for (const { operation } of this.unsaved.filter(isSaved)) {
      effects.saved.push(keyOf(operation));
      this.confirmed.add(operation);
    }
    this.unsaved = this.unsaved.filter((entry) => !isSaved(entry));
    this.earlier = this.earlier.filter(({ site }) => this.unsaved.some(({ operation }) => operation.site === site));
  }

  /** The picture anew: an operation that was shown is no more. @param {Set<string>} changed gets the keys of all marks */
  #redraw(changed) {
    const before = this.picture.marks.map(keyOf);
    this.picture = new Picture();
    for (const { operation } of [...this.saved.entries, ...this.unsaved]) this.picture.add(operation);
    for (const key of [...before, ...this.picture.marks.map(keyOf)]) changed.add(key);
    return changed;
  }

  /** @param {number} rev */
  #standAt(rev) {
    this.rev = rev;
    if (this.history?.length !== rev) this.history = null;
  }

  /** A mark that a closed page left behind may have been saved and deleted long ago. @param {Frame} frame @param {Effects} effects */
  #have({ site, seq }, effects) {
    this.#drop(({ operation }) => operation.site === site && operation.seq <= seq, effects);
    if (this.isLean && effects.saved.some((key) => !this.receipts.has(key))) this.#redraw(effects.changed);
  }

  /** Keeps only the operations that the server names. The digest and the picture stay the same. @param {Frame} frame */
  #live({ digest, runs }) {
    const { saved } = this;
    if (digest !== saved.digest || this.isUndoing) return;
    const spent = new Set(/** @type {(Entry | undefined)[]} */ (saved.entries));
    for (const { site, first, last } of runs) for (let seq = first; seq <= last; seq += 1) spent.delete(saved.get({ site, seq }));
    if (spent.size <= Number(this.isLean)) return;
    const sum = new Digest();
    for (const { leaf, operation } of /** @type {Set<Entry>} */ (spent)) {
      sum.add(leaf);
      this.receipts.delete(keyOf(operation));
    }
    this.#keep((entry) => !spent.has(entry));
    this.saved.add(entryOf(encodeOperation({ kind: "pruned", ...BALANCE, lamport: saved.lamportMax, hash: sum.hex() })));
    this.receipts.set(keyOf(BALANCE), NOTHING.slice(32));
    this.#redraw(new Set());
  }

  /** The server is about to send what the balance stands for. */
  #dropBalance() {
    const balance = this.saved.get(BALANCE);
    if (balance) this.#keep((entry) => entry !== balance);
  }

  /** @param {(entry: Entry) => boolean} isKept */
  #keep(isKept) {
    const entries = this.saved.entries.filter(isKept);
    [this.saved, this.history] = [new OperationSet(), null];
    for (const entry of entries) this.saved.add(entry);
  }

  /** @param {Frame} frame */
  #pruned({ operations }) {
    for (const bytes of operations) this.saved.replacePruned(entryOf(bytes.slice()));
  }
}

/** @param {Entry[]} entries the highest clock among them */
const highest = (entries) => entries.reduce((most, { operation }) => Math.max(most, operation.lamport), 0);
