// A page whose board lacks content loads it again when it must, and only then.

import assert from "node:assert/strict";
import { test } from "node:test";

import { encodeFrame } from "../../web/liveboard/client/frames.js";
import { BoardCopy } from "../../web/liveboard/client/offline_copy.js";
import { Replica } from "../../web/liveboard/client/replica.js";
import { Viewing } from "../../web/liveboard/client/viewing.js";
import { encodeOperation } from "../../web/liveboard/core/codec.js";

const site = "1".repeat(16);
const NOTE = { kind: "text", form: "note", color: 0, size: 8, opacity: 100, fill: 0, x: 0, y: 0, width: 80, text: "a" };
const PRUNED = { kind: "pruned", hash: "2".repeat(64) };
const FIRST = [{ site, seq: 1 }];
const ERASE = { kind: "erase", targets: [{ site, seq: 1, ranges: [] }] };
const PLACE = { kind: "place", targets: [{ site, seq: 1, dx: 8, dy: 0 }] };
const EDITOR = { title: "", role: 1, mayChangeOthers: true };

/** @param {number} rev of the first, and its number @param {any[]} bodies */
function committed(rev, bodies) {
  const operations = bodies.map((body, at) => ({
    receipt: "0".repeat(32),
    bytes: encodeOperation({ ...body, site, seq: rev + at, lamport: rev + at }),
  }));
  return { type: "committed", rev, operations };
}

/** A page that has said hello and got these operations. @param {any[]} bodies */
function loading(bodies) {
  const replica = new Replica(() => ({ site: "3".repeat(16), token: "" }));
  const viewing = new Viewing(replica);
  viewing.connecting(false);
  replica.receive(committed(1, bodies));
  return { replica, viewing };
}

/** @param {any[]} rows @returns {any} */
const storeOf = (rows) => ({ read: async () => rows, write: async (/** @type {any[]} */ puts) => rows.push(...puts) });

test("a viewer goes on from a whole load, and neither goes on from half a load nor stores it", async () => {
  const half = loading([PRUNED]);
  const copy = new BoardCopy("board", storeOf([]));
  await copy.write(half.replica, { ...EDITOR, role: 0 });
  assert.equal(await copy.read(), null);
  half.viewing.connecting(true);
  assert.equal(half.replica.rev, 0);

  const { replica, viewing } = loading([PRUNED, ERASE]);
  viewing.synced();
  for (let attempt = 0; attempt < 2; attempt += 1) viewing.connecting(true);
  assert.equal(replica.rev, 2);
});

test("a viewer loads again only for an undo or redo that can bring content back", () => {
  /** @param {number} cut the number of the operation whose first letter goes */
  const write = (cut) => ({
    kind: "write",
    targets: FIRST,
    cuts: [{ site, seq: cut, start: 0, length: 1 }],
    inserts: [{ site, seq: 1, at: 1, text: "-b" }],
  });
  /** @type {[object, boolean, boolean][]} with whether its undo and its redo load again */
  const cases = [
    [ERASE, true, false],
    [write(1), true, true],
    [write(2), false, true],
    [PRUNED, false, true],
    [PLACE, false, false],
    [NOTE, false, false],
  ];
  for (const [body, ...wanted] of cases) {
    const { viewing } = loading([NOTE, body]);
    viewing.synced();
    const turn = (/** @type {boolean} */ visible) =>
      viewing.isRevival({ kind: "visibility", site, seq: 3, lamport: 3, seqs: [2], visible });
    assert.deepEqual([turn(false), turn(true)], wanted, JSON.stringify(body));
  }
});

test("a released page's copy, in which places are pruned, is loaded again, and unsaved marks stay", async () => {
  const { replica, viewing } = loading([NOTE, PRUNED]);
  const row = { room: "board", site: "", seq: 1, bytes: encodeFrame(committed(1, [NOTE, PRUNED])), about: EDITOR };
  viewing.hasPartialCopy = (await new BoardCopy("board", storeOf([row])).read())?.isPartial === true;
  const own = new BoardCopy("board", storeOf([]));
  await own.write(replica, EDITOR);
  assert.equal((await own.read())?.isPartial, false);

  replica.make(/** @type {any} */ ({ ...NOTE, text: "unsaved" }));
  viewing.connecting(false);
  replica.receive(committed(1, [NOTE, PLACE]));
  assert.deepEqual(
    [...replica.picture.shown()].map(({ dx }) => dx),
    [8, 0],
  );
});

/** A page that has dropped a deleted note, and keeps another one. */
function leanReplica() {
  const { replica } = loading([NOTE, ERASE, NOTE]);
  const { digest } = replica.saved;
  replica.receive({ type: "synced", rev: 3, digest });
  replica.receive({ type: "live", digest: "0".repeat(64), runs: [] });
  assert.equal(replica.saved.size, 3, "a list for another board drops nothing");
  replica.receive({ type: "live", digest, runs: [{ site, first: 3, last: 3 }] });
  assert.deepEqual([replica.saved.digest, replica.picture.marks.length], [digest, 1]);
  return replica;
}

test("a page goes on from the offline copy of a lean board", async () => {
  const [replica, copy] = [leanReplica(), new BoardCopy("board", storeOf([]))];
  await copy.write(replica, EDITOR);
  replica.receive(committed(4, [NOTE]));
  await copy.write(replica, EDITOR);
  const [next, stored] = [loading([]).replica, await copy.read()];
  for (const frame of stored?.frames ?? []) next.receive(frame);
  assert.deepEqual([next.rev, next.saved.digest, stored?.isPartial], [4, replica.saved.digest, false]);
});

test("a lean page gives the server back what it lost, and ends with its digest", () => {
  const replica = leanReplica();
  const { digest } = replica.saved;
  const { send } = replica.receive({ type: "welcome", resync: true, versions: [[site, 2]] });
  assert.deepEqual(send, [
    { type: "known", versions: [] },
    { type: "restore", operations: committed(3, [NOTE]).operations },
  ]);
  replica.receive({ ...committed(1, [NOTE, ERASE]), rev: 0 });
  assert.equal(replica.saved.digest, digest);
});

test("a note that a closed page left behind stays deleted on a lean page", () => {
  const replica = leanReplica();
  replica.resume(
    { site, token: "" },
    committed(1, [NOTE]).operations.map(({ bytes }) => bytes),
  );
  replica.receive({ type: "have", site, seq: 1 });
  assert.equal(replica.picture.get(`${site}:1`), undefined);
});

test("the copy learns that the limit to own drawings is lifted, although nobody has drawn since", async () => {
  const { replica } = loading([NOTE]);
  /** @type {any[]} */
  const rows = [];
  const copy = new BoardCopy("board", storeOf(rows));
  for (const mayChangeOthers of [false, true, true]) await copy.write(replica, { ...EDITOR, mayChangeOthers });
  assert.deepEqual(
    rows.map(({ about }) => about.mayChangeOthers),
    [false, true],
  );
});
