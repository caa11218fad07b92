// One client of a board: its replica, connection and undo history.

import { idOf, isServers, keyOf } from "../core/operations.js";
import { Author } from "./authors.js";
import { RefusedEdit, whyRefused } from "./edit_rules.js";
import { openOutbox } from "./outbox.js";
import { offersOf } from "./offers.js";
import { Replica } from "./replica.js";
import { BYE, Connection } from "./connection.js";
import { isOwner, Others } from "./presence.js";
import { turning, UndoHistory } from "./undo_history.js";
import { Viewing } from "./viewing.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("./outbox.js").Outbox} Outbox */
/** `token` makes a browser's visits one author. @typedef {{key: string, password: string, name: string, color: number, token?: string}} Person */
/** @typedef {import("./undo_history.js").Turn} Turn */
/** @typedef {import("./edit_rules.js").Rights} Rights */
/** What the next load of this page needs to go on as this one. @typedef {{identity: import("./replica.js").Identity, seq: number, steps: ReturnType<UndoHistory["toJSON"]>}} Past */

const REPORT_EVERY_MS = 300;
const AGAIN_MS = 1000;
const TAKE_OVER_EVERY_MS = 5000;

/**
 * Dispatches `picture` (detail: keys) when marks look different, `people` when somebody came, moved or reported, `change`
 * for anything else that shows in words, `fresh` (detail: others' operations that came), `saved` (detail: keys), `lost`
 * (detail: reasons), `arrived` (detail: any operations since the board was loaded), `renamed` (detail: new ids by key), `state` (detail as of the link), `bye` (detail: the frame),
 * `joined` when somebody came, `rules` (detail: the rules before), `say` (detail: words).
 *
 * Each edit that the person may not make throws `RefusedEdit`, so no tool checks the freeze or the limit itself.
 */
export class Board extends EventTarget {
  others = new Others();
  /** @type {Map<number, {rev: number, digest: string}>} by number of person */
  reports = new Map();
  /** @type {Set<string>} keys of what was handed to this connection */
  sent = new Set();
  /** By hash, the types of images whose marks had to wait. The server may have dropped their files. @type {Map<string, string>} */
  lateImages = new Map();
  savedCount = 0;
  me = 0;
  role = 1;
  mayChangeOthers = true;
  /** The owner's rules, as the server told them last. @type {import("./connection.js").Frame | null} */
  rules = null;
  title = "";
  /** The board was deleted, or this page's link was revoked. */
  hasEnded = false;
  undoHistory = new UndoHistory();
  /** Keeps what is not saved, for when this page is gone; null until it is open. @type {Outbox | null} */
  outbox = null;
  /** Who this page says it is; `password` is of the room. @type {Person} */
  person;
  #reportTimer = 0;
  #againTimer = 0;
  #author;
  #viewing;
  /** @type {Rights | null} */
  #rightsAtStart = null;

  /** @param {string} url of the socket @param {() => Promise<any>} explain @param {Person} person */
  constructor(url, explain, person) {
    super();
    this.person = person;
    this.room = url.split("/").at(-2) ?? "";
    this.#author = new Author(person.token);
    this.replica = new Replica(() => this.#author.newIdentity());
    this.#viewing = new Viewing(this.replica);
    this.link = new Connection(url, explain);
    this.link.addEventListener("open", () => {
      this.#viewing.connecting(this.role === 0);
      this.link.send(this.replica.hello(this.person));
    });
    this.link.addEventListener("frame", (event) => this.#take(/** @type {CustomEvent} */ (event).detail));
    this.link.addEventListener("state", (event) => this.#state(/** @type {CustomEvent} */ (event).detail));
    this.link.addEventListener("bye", (event) => this.#bye(/** @type {CustomEvent} */ (event).detail));
  }

  /** From now on what is not saved outlives this page; takes over what pages that are gone left. @param {string} room */
  async keep(room) {
    const outbox = await openOutbox(room);
    // Before anything of this page is written: under the site that it goes on with, the page before may have left something.
    await this.#takeOver(outbox);
    this.outbox = outbox;
    void outbox.sync(this.replica);
    for (const name of ["pagehide", "pageshow"]) {
      addEventListener(name, () => {
        outbox.isLeaving = name === "pagehide";
        void outbox.sync(this.replica);
      });
    }
    setInterval(() => void this.#takeOver(outbox), TAKE_OVER_EVERY_MS);
  }

  /** For when this page is gone. No two pages may go on as one. @returns {Past} */
  get past() {
    const { identity, seq } = this.replica;
    return { identity, seq, steps: this.undoHistory.toJSON() };
  }

  /** Goes on as a page that is gone, so that its steps can be undone here. @param {Past} past */
  continueAs({ identity, seq, steps }) {
    this.replica.continueAs(identity, seq);
    this.undoHistory.continueAs(steps);
  }

  /** Whether this page's changes must wait until the owner unfreezes the board. */
  get isFrozen() {
    return Boolean(this.rules?.frozen) && !isOwner(this.me);
  }

  /** @returns {Rights} */
  get rights() {
    return { isViewer: this.role === 0, isFrozen: this.isFrozen, mayChangeOthers: this.mayChangeOthers };
  }

  /**
   * Ends a gesture or a text under the rights that it began with, so that a new rule discards no work.
   * The operations wait for the end of a freeze, and the page offers back what the server refuses.
   * @param {Rights} rightsAtStart @param {() => void} action
   */
  finishWork(rightsAtStart, action) {
    const outer = this.#rightsAtStart;
    this.#rightsAtStart = rightsAtStart;
    try {
      action();
    } finally {
      this.#rightsAtStart = outer;
    }
  }

  /** Whether this person made the operations of a site. @param {string} site */
  isMine(site) {
    return site === this.replica.identity.site || this.#author.owns(site);
  }

  /** Shows a copy of the board, until the server is there. @param {import("./replica.js").Frame[]} frames @param {{title: string, role: number, mayChangeOthers: boolean}} about */
  show(frames, about, isPartial = false) {
    // After the hello, the server sends the board itself.
    if (this.replica.rev > 0 || this.link.isOpen) return;
    this.#viewing.hasPartialCopy = isPartial;
    Object.assign(this, about);
    for (const frame of frames) this.#tell("picture", this.replica.receive(frame).changed);
    this.#tell("change");
  }

  /** Comes as somebody else, or with another password. @param {Partial<Person>} person */
  enter(person) {
    Object.assign(this.person, person);
    this.link.connect();
  }

  /**
   * Does something of one's own; it shows at once. Throws `CodecError` when the body is none.
   * @param {Body} body @param {number} [lamport]
   * @returns {string} the key of the operation
   */
  do(body, lamport) {
    return String(this.doAll([body], lamport)[0]);
  }

  /** Does several things that are one step to undo. @param {Body[]} bodies @param {number} [lamport] of the first */
  doAll(bodies, lamport) {
    const ids = this.#make(bodies, lamport);
    this.undoHistory.did(ids);
    this.#tell("change");
    return ids.map(keyOf);
  }

  /** Makes changes that follow from somebody else's step. They are not an undo step. @param {Body[]} bodies */
  adjust(bodies) {
    this.#make(bodies);
    this.#tell("change");
  }

  /** Attaches a value to marks, or to the board, as one step. @param {import("../core/types.d.ts").OpId[]} targets @param {string} key @param {object} value @param {{poll?: string, titles?: string[]}} [about] what its undo must know */
  attach(targets, key, value, about = {}) {
    const ids = this.#make([{ kind: "attach", targets, key, value: JSON.stringify(value) }]);
    this.undoHistory.did(ids, [], { key, ...about });
    this.#tell("change");
  }

  /**
   * Takes back one's own last step, whatever others did since.
   * @returns {Turn | null} a step that cannot be turned like this: its site is not this page's any more
   */
  undo() {
    // The step stays in its place during a freeze. Under the limit it is passed over, or it would block all earlier steps.
    this.requireEditable();
    return this.#turn(this.undoHistory.undo());
  }

  /** The same for doing it again. */
  redo() {
    this.requireEditable();
    return this.#turn(this.undoHistory.redo());
  }

  /** @param {Turn | null} turn */
  #turn(turn) {
    if (!turn) return null;
    const { site } = this.replica.identity;
    const { sites, hidden = {}, visible } = turn;
    if (Object.keys({ ...sites, ...hidden }).some((each) => each !== site)) return turn;
    this.#make([...turning(sites[site] ?? [], visible), ...turning(hidden[site] ?? [], !visible)]);
    this.#tell("change");
    return null;
  }

  /** Throws `RefusedEdit` if the board takes no edit at all now. Call it before slow work, such as an upload. */
  requireEditable() {
    this.#check([]);
  }

  /** @param {Body[]} bodies */
  #check(bodies) {
    const reason = whyRefused(this, this.#rightsAtStart ?? this.rights, bodies);
    if (!reason) return;
    this.#tell("say", reason);
    throw new RefusedEdit(reason);
  }

  /** @param {Body[]} bodies @param {number} [lamport] */
  #make(bodies, lamport) {
    this.#check(bodies);
    /** @type {Set<string>} */
    const keys = new Set();
    const made = bodies.map((body, at) => {
      const { entry, changed } = this.replica.make(body, at === 0 ? lamport : undefined);
      for (const key of changed) keys.add(key);
      return entry;
    });
    if (this.replica.isSynced) for (const frame of offersOf(made)) this.#send(frame);
    void this.outbox?.sync(this.replica);
    this.#tell("picture", keys);
    return made.map(idOf);
  }

  /** What pages that are gone left unsaved becomes this page's to save. @param {Outbox} outbox */
  async #takeOver(outbox) {
    const before = new Set(this.replica.unsaved);
    const keys = await outbox.takeOver(this.replica);
    if (!keys.size && this.replica.unsaved.every((entry) => before.has(entry))) return;
    this.#noteLateImages();
    this.#tell("picture", keys);
    this.#offerAll();
    this.#tell("change");
  }

  #noteLateImages() {
    for (const { operation } of this.replica.unsaved) if (operation.kind === "image") this.lateImages.set(operation.sha256, operation.type);
  }

  /** @param {import("./connection.js").Frame} frame */
  #send(frame) {
    if (this.isFrozen && frame.type === "offer") return;
    if (!this.link.send(frame) || frame.type !== "offer") return;
    const bytes = new Set(frame.operations);
    for (const each of this.replica.unsaved) if (bytes.has(each.bytes)) this.sent.add(keyOf(each.operation));
  }

  /** @param {import("./connection.js").Frame} frame */
  #take(frame) {
    if (frame.type === "welcome") this.#welcome(frame);
    else if (frame.type === "rules") this.#takeRules(frame);
    else if (frame.type === "people") this.#people(frame);
    else if (frame.type === "moves") this.others.moved(frame, this.me);
    else if (frame.type === "reports") {
      for (const { person, rev, digest } of frame.reports) this.reports.set(person, { rev, digest });
    }
    if (["people", "moves", "reports"].includes(frame.type)) return this.#tell(frame.type === "moves" ? "moves" : "people");
    if (frame.type === "pong") return;
    const { isLoading } = this.replica;
    const effects = this.replica.receive(frame);
    if (!isLoading && effects.arrived.length) this.#tell("arrived", effects.arrived);
    if (this.role === 0 && effects.arrived.some((operation) => this.#viewing.isRevival(operation))) {
      this.#viewing.startOver();
      this.link.connect();
      return;
    }
    if (effects.problem) {
      this.replica.isSynced = false;
      this.link.resync(`Out of step: ${effects.problem}.`);
      return;
    }
    if (effects.mustReload) this.link.connect();
    for (const each of effects.send) this.#send(each);
    if (frame.type === "committed") this.#came(effects.arrived);
    if (frame.type === "refused" && frame.reason === 11) this.#againTimer ||= setTimeout(() => ((this.#againTimer = 0), this.#offerAll()), AGAIN_MS);
    if (frame.type === "synced") {
      for (const key of this.#viewing.synced()) effects.changed.add(key);
      this.#noteLateImages();
      this.link.settled();
    }
    for (const key of [...effects.saved, ...effects.names.keys()]) this.sent.delete(key);
    this.savedCount += effects.saved.length;
    if (effects.saved.length) this.#tell("saved", effects.saved);
    if (effects.names.size) this.undoHistory.rename(effects.names);
    if (effects.names.size) this.#tell("renamed", effects.names);
    if (effects.lost.length) this.#tell("lost", effects.lost);
    if (effects.changed.size) this.#tell("picture", effects.changed);
    if (effects.saved.length || effects.names.size) void this.outbox?.sync(this.replica);
    this.#reportSoon();
    this.#tell("change");
  }

  /** Announces what others have saved just now. @param {import("../core/types.d.ts").Operation[]} operations */
  #came(operations) {
    const { isSynced, identity } = this.replica;
    const fresh = isSynced ? operations.filter(({ site }) => site !== identity.site && !isServers(site)) : [];
    for (const { kind, site } of fresh) {
      if (kind === "stroke") this.others.done(site);
      this.others.did(site);
    }
    if (fresh.length) this.#tell("fresh", fresh);
  }

  /** @param {import("./connection.js").Frame} frame */
  #welcome(frame) {
    this.me = frame.person;
    this.role = frame.role;
    this.mayChangeOthers = frame.others;
    this.title = frame.title;
    this.reports.clear();
    this.sent.clear();
    if (this.role !== 0) return;
    // The server would refuse what an edit link left unsaved in this browser. It waits for the next edit link.
    this.outbox?.close();
    if (this.replica.unsaved.length) this.#tell("picture", this.replica.dropUnsaved());
  }

  /** @param {import("./connection.js").Frame} frame */
  #takeRules(frame) {
    const before = this.rules;
    this.rules = frame;
    this.mayChangeOthers = frame.others || isOwner(this.me);
    if (before?.frozen && !frame.frozen) this.#offerAll();
    this.#tell("rules", before);
  }

  /** @param {import("./connection.js").Frame} frame */
  #bye(frame) {
    if (frame.reason === BYE.siteTaken) this.#author.leaveSite(this.replica);
    this.#tell("bye", frame);
  }

  /** @param {import("./connection.js").Frame} frame */
  #people(frame) {
    this.others.listed(frame);
    if (frame.people.length) this.#tell("joined");
    for (const number of [...this.reports.keys()]) if (!this.others.people.has(number)) this.reports.delete(number);
  }

  /** @param {{state: string, words: string}} detail */
  #state(detail) {
    if (detail.state !== "live") {
      this.replica.isSynced = false;
      this.sent.clear();
      this.others.clear();
      this.reports.clear();
      this.#tell("people");
    }
    this.#tell("state", detail);
  }

  #offerAll() {
    if (this.replica.isSynced) for (const frame of this.replica.offers()) this.#send(frame);
  }

  #reportSoon() {
    if (this.#reportTimer) return;
    this.#reportTimer = setTimeout(() => {
      this.#reportTimer = 0;
      if (this.replica.isSynced) this.link.send(this.replica.report());
    }, REPORT_EVERY_MS);
  }

  /** @param {string} type @param {unknown} [detail] */
  #tell(type, detail) {
    this.dispatchEvent(new CustomEvent(type, { detail }));
  }
}
