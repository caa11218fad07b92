// One page of a board: the real client, editor, outbox and offline copy, without a canvas.

import { createHash } from "node:crypto";
import { Board } from "../../../../web/liveboard/client/board.js";
import { openCopy } from "../../../../web/liveboard/client/offline_copy.js";
import { keyOf } from "../../../../web/liveboard/core/operations.js";
import { EditorState } from "../../../../web/liveboard/editor/editor_state.js";
import { LostWrites } from "../../../../web/liveboard/editor/lost_writes.js";
import { undoCreation } from "../../../../web/liveboard/editor/undo_creation.js";
import { Bindings } from "../../../../web/liveboard/geometry/bindings.js";
import { united } from "../../../../web/liveboard/geometry/boxes.js";
import { groupOf } from "../../../../web/liveboard/geometry/groups.js";
import { Scene } from "../../../../web/liveboard/geometry/scene.js";
import { View } from "../../../../web/liveboard/geometry/view.js";
import { BoardImages } from "../../../../web/liveboard/page/board_images.js";
import { devices, intervals, tick, until } from "./browser.js";

const measure = (text, size) => (text.length * size) / 2;
const hashOf = (text) => createHash("sha256").update(text).digest("hex");

const opening = new Set();
intervals.take = (action) => {
  // A board starts this timer as soon as it has its outbox.
  for (const tab of opening) if (tab.board.outbox) tab.takeOver ??= action;
};

export class Tab extends EventTarget {
  /** What the page has said, the work that it has offered back, and why it said "Not saved". */
  said = [];
  offered = [];
  refusals = [];
  #pongs = 0;

  /** Both boards get the same sites, because sites decide between equal clocks. */
  constructor(room, name, key, chance, past) {
    super();
    this.name = `${room}~${name}`;
    if (!devices.has(this.name)) devices.set(this.name, { isOnline: true, cache: new Map(), stores: {} });
    this.device = devices.get(this.name);
    const [token, random] = [hashOf(name).slice(0, 32), hashOf(String(chance)).slice(0, 10)];
    const explain = async () => ({ state: "offline", words: "" });
    const person = { key, password: "", name, color: 0, token };
    const board = new Board(`/api/liveboard/rooms/${this.name}/socket`, explain, person);
    if (past) board.continueAs(JSON.parse(past));
    else board.replica.continueAs({ site: (random + hashOf(token + random)).slice(0, 16), token }, 0);
    this.board = board;
    this.editor = editorOf(board);
    this.pictures = new BoardImages(this.editor, this.name);
    board.undoHistory.undoInstead = (step) => undoCreation(board, step);
    new LostWrites(board, (loss) => this.offered.push(loss));
    for (const each of [board, this.editor]) each.addEventListener("say", ({ detail }) => this.said.push(detail));
    board.addEventListener("lost", ({ detail }) => this.refusals.push(...detail));
    board.addEventListener("bye", () => queueMicrotask(() => board.link.connect()));
    board.addEventListener("state", ({ detail: { words } }) => {
      if (!words.startsWith("Out of step")) return;
      this.refusals.push(words);
      board.link.connect();
    });
    board.link.addEventListener("frame", ({ detail }) => {
      if (detail.type === "pong") this.#pongs += 1;
      this.dispatchEvent(new Event("news"));
    });
  }

  async open() {
    opening.add(this);
    await this.board.keep(this.name);
    opening.delete(this);
    this.copy = await openCopy(this.name);
    if (this.device.isOnline) return this.board.link.connect();
    this.board.link.setFault("cut", true);
    const copy = await this.copy.read();
    if (copy) this.board.show(copy.frames, copy.about, copy.isPartial);
  }

  /** Returns what a reload keeps. */
  async close() {
    await tick();
    this.board.link.pause();
    this.board.outbox?.close();
    await tick();
    return JSON.stringify(this.board.past);
  }

  /** Waits until the page says "Saved" at this revision. */
  saved(rev) {
    const { replica, link } = this.board;
    const check = () => link.state === "live" && replica.isSynced && !replica.unsaved.length && replica.rev >= rev;
    return until(this, check, `"Saved" of ${this.name} at revision ${rev}`);
  }

  /** The server answers a report with what the page may forget. */
  report() {
    const [{ link, replica }, pongs] = [this.board, this.#pongs];
    link.send(replica.report());
    link.send({ type: "ping", number: 0 });
    return until(this, () => this.#pongs > pongs || !replica.isSynced, "a pong");
  }

  writeCopy() {
    const { replica, title, role, mayChangeOthers } = this.board;
    return this.copy.write(replica, { title, role, mayChangeOthers });
  }

  get marks() {
    return [...this.board.replica.picture.shown()];
  }

  get keys() {
    return this.marks.map(({ operation }) => keyOf(operation));
  }

  /** What the board holds, the lowest mark first, without any ids or clocks. */
  content(leftOut = new Set()) {
    const { picture } = this.board.replica;
    const marks = this.marks.filter(({ operation }) => !leftOut.has(keyOf(operation)));
    const indexOf = (id) => (id ? marks.findIndex(({ operation }) => keyOf(operation) === keyOf(id)) : -1);
    // A view link gets no replaced links or comments.
    const isShared = ({ key }) => this.board.role || !["link", "comment"].includes(key);
    const valuesOf = (attachments) => attachments.filter(isShared).map(({ key, value }) => `${key} ${value}`);
    const lines = marks.map((shown) => {
      const { operation, features, ...look } = shown;
      const { site, seq, lamport, points, ...body } = operation;
      const { rank, ...values } = features?.values ?? {};
      const group = groupOf(shown) && marks.findIndex((other) => groupOf(other) === groupOf(shown));
      const ends = [features?.start, features?.end].map(indexOf);
      const rest = [points?.join(), features?.words ?? "", valuesOf(features?.said ?? [])];
      return JSON.stringify([body, look, values, group, ends, rest]);
    });
    const own = picture.attachments.filter((each) => !each.targets.length && !picture.isHidden(keyOf(each)));
    return [...lines, ...valuesOf(own)];
  }
}

function editorOf(board) {
  const [scene, bindings] = [new Scene(measure), new Bindings(measure)];
  const imageKeys = new Set();
  board.addEventListener("picture", ({ detail }) => {
    for (const [key, shown] of bindings.looks(detail, board.replica.picture)) {
      scene.put(key, shown);
      if (shown?.operation.kind === "image") imageKeys.add(key);
      else imageKeys.delete(key);
    }
  });
  return new EditorState(board, Object.assign(new View(), { width: 1280, height: 800 }), {
    scene,
    imageKeys,
    bindings,
    measure,
    renderer: { picture: () => new Promise(() => {}) },
    around: (keys) => united([...keys].flatMap((key) => scene.boxOf(key) ?? [])),
    preview() {},
    overrideAppearance() {},
    restoreAppearance() {},
  });
}
