// The Raft lab's caption for each kind of state, and the sides of its partition.

import assert from "node:assert/strict";
import { test } from "node:test";

import { situation, splitOff } from "../../web/raft-lab/ring/situation.js";

const IDS = [1, 2, 3, 4, 5];
const FOLLOWER = { state: "up", role: "follower", term: 7, member: "voter", disk: "ok", clock: 1000 };
const LEADER = { role: "leader" };
const DOWN = { state: "down" };
const SPLIT = [1, 2].flatMap((a) => [3, 4, 5].flatMap((b) => [`${a}>${b}`, `${b}>${a}`]));
const IS_SPLIT = "The network is split (n1, n2 | n3, n4, n5).";

/** @type {[Record<number, object>, string[], string][]} nodes that are no plain followers, cut links, caption */
const CASES = [
  [{ 1: LEADER }, [], "n1 leads term 7 and copies each write to the other nodes."],
  [{ 1: DOWN }, [], "n1 is down. Nobody leads until an election timer runs out."],
  [{ 1: DOWN, 2: { role: "candidate" } }, [], "n1 is down. n2 asks for votes."],
  [{ 1: { ...LEADER, state: "paused" } }, [], "n1 is paused. Nobody leads until an election timer runs out."],
  [
    { 1: LEADER, 2: DOWN, 3: DOWN, 4: DOWN },
    [],
    "n2, n3 and n4 are down. No node reaches a majority, so no write can commit.",
  ],
  [{ 1: LEADER }, SPLIT, `${IS_SPLIT} n1 still acts as leader, but cannot commit.`],
  [
    { 1: LEADER, 4: { ...LEADER, term: 8 } },
    SPLIT,
    `${IS_SPLIT} n4 leads term 8 with a majority. n1 still acts as leader, but cannot commit.`,
  ],
  [{ 1: LEADER }, ["2>3"], "One link is cut. n1 leads term 7 with a majority."],
  [{ 1: LEADER, 2: { disk: "slow" } }, [], "n2 has a faulty disk or clock. n1 leads term 7 with a majority."],
];

for (const [changes, cut, caption] of CASES) {
  test(caption, () => {
    const nodes = new Map(IDS.map((id) => [id, /** @type {any} */ ({ ...FOLLOWER, ...changes[id] })]));
    const links = new Map(cut.map((name) => [name, { cut: true }]));
    assert.equal(situation({ nodes, links, ids: IDS, document: { cluster: { voters: IDS } } }), caption);
  });
}

test("a partition leaves the leader without a majority, and the others with one", () => {
  for (let size = 3; size <= 7; size += 1) {
    const ids = Array.from({ length: size }, (_, place) => place + 1);
    for (const leader of ids) {
      const [few = [], many = []] = splitOff(ids, leader);
      assert.ok(few.includes(leader) && 2 * many.length > size);
      assert.deepEqual([...few, ...many].sort(), ids);
    }
  }
});
