// The server adds a `visibility` to a page's site while the page has unsaved work under the same name.

import assert from "node:assert/strict";
import { test } from "node:test";

import { REFUSALS, Replica } from "../../web/liveboard/client/replica.js";
import { encodeOperation } from "../../web/liveboard/core/codec.js";
import { entryOf } from "../../web/liveboard/core/opset.js";
import { Picture } from "../../web/liveboard/core/picture.js";

const SITE = "a".repeat(16);
const IDENTITY = { site: SITE, token: "b".repeat(32) };
const RECEIPT = "cd".repeat(16);
const EQUIVOCATION = REFUSALS.indexOf("equivocation");

/** @param {string} text @returns {any} */
const note = (text) => ({
  kind: "text",
  form: "note",
  color: 1,
  size: 8,
  opacity: 100,
  fill: 0,
  x: 0,
  y: 0,
  width: 0,
  text,
});

/** Saves what is next of the site, as hosts of all releases do. */
class Host {
  /** @type {Uint8Array[]} */
  log = [];

  /** @param {Uint8Array} bytes */
  save(bytes) {
    this.log.push(bytes);
    return { type: "committed", rev: this.log.length, operations: [{ receipt: RECEIPT, bytes }] };
  }

  /** @param {Uint8Array} bytes @returns {any} */
  answer(bytes) {
    const { seq } = entryOf(bytes).operation;
    const known = this.log[seq - 1];
    if (!known) return this.save(bytes);
    if (String(known) === String(bytes)) return { type: "have", site: SITE, seq };
    return { type: "refused", site: SITE, seq, reason: EQUIVOCATION, detail: 1 };
  }

  /** Takes back the deletion that is the site's second operation. */
  revive() {
    const stamp = { site: SITE, seq: this.log.length + 1, lamport: 50 };
    return this.save(encodeOperation({ kind: "visibility", visible: false, seqs: [2], ...stamp }));
  }

  get picture() {
    const picture = new Picture();
    for (const bytes of this.log) picture.add(entryOf(bytes).operation);
    return picture;
  }
}

/** @param {Picture} picture */
const contentOf = (picture) =>
  [...picture.shown()].map(({ operation, dx }) => `${/** @type {any} */ (operation).text} at ${dx}`);

/** A page that has saved a note and its deletion. */
function deleted() {
  const host = new Host();
  const page = new Replica(() => IDENTITY);
  page.receive({ type: "synced", rev: 0, digest: page.saved.digest });
  page.receive(host.save(page.make(note("restored")).entry.bytes));
  page.receive(host.save(page.make({ kind: "erase", targets: [{ site: SITE, seq: 1, ranges: [] }] }).entry.bytes));
  return { host, page };
}

/** Makes a note, moves it, and makes and undoes another. @param {Replica} page */
function work(page) {
  page.make(note("new"));
  page.make({ kind: "move", targets: [{ site: SITE, seq: 3 }], dx: 80, dy: 0 });
  page.make(note("undone"));
  page.make({ kind: "visibility", visible: false, seqs: [5] });
  return page.unsaved.map(({ bytes }) => bytes);
}

/** @param {Host} host @param {Replica} page @param {any[]} frames */
function settle(host, page, frames) {
  for (const frame of frames) {
    const { send, lost, problem } = page.receive(frame);
    assert.deepEqual({ lost, problem }, { lost: [], problem: undefined });
    for (const offer of send)
      frames.push(...offer.operations.map((/** @type {Uint8Array} */ bytes) => host.answer(bytes)));
  }
  assert.deepEqual(page.unsaved, []);
  assert.deepEqual(contentOf(host.picture), ["restored at 0", "new at 80"]);
  assert.deepEqual(contentOf(page.picture), contentOf(host.picture));
}

test("work that is on its way is there once, with its later changes", () => {
  const { host, page } = deleted();
  const offered = work(page);
  settle(host, page, [host.revive(), ...offered.map((bytes) => host.answer(bytes))]);
});

test("the refusal may come before the server's operation", () => {
  const { host, page } = deleted();
  const offered = work(page);
  const revival = host.revive();
  const [refusal, ...saved] = offered.map((bytes) => host.answer(bytes));
  settle(host, page, [refusal, revival, ...saved]);
});

test("work that a closed page left behind is not taken for saved", () => {
  const { host, page } = deleted();
  const left = work(page);
  host.revive();
  const next = new Replica(() => ({ ...IDENTITY, site: "c".repeat(16) }));
  next.receive({ type: "committed", rev: 1, operations: host.log.map((bytes) => ({ receipt: RECEIPT, bytes })) });
  next.resume(IDENTITY, left);
  const offers = next
    .receive({ type: "synced", rev: 3, digest: next.saved.digest })
    .send.filter(({ type }) => type === "offer");
  for (const { operations } of offers) for (const bytes of operations) next.receive(host.answer(bytes));
  settle(host, next, []);
});

test("a page without unsaved work goes on after the server's operation, under the same site", () => {
  const { host, page } = deleted();
  page.receive(host.revive());
  assert.equal(page.make(note("new")).entry.operation.seq, 4);
});
