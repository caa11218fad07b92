// Which messages the live ring shows, and when the page draws.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Frames } from "../../web/raft-lab/frames.js";
import { Routine } from "../../web/raft-lab/ring/routine.js";

const FOLLOWERS = [2, 3, 4, 5];
const WELL = { state: "up", role: "follower", disk: "ok", clock: 1000 };

/** @param {object} [second] how n2 differs @returns {any} */
const cluster = (second = {}) => ({
  leader: 1,
  links: new Map(),
  nodes: new Map([1, ...FOLLOWERS].map((id) => [id, { ...WELL, ...(id === 2 ? second : {}) }])),
});

/** A round of heartbeats or entries, in which each follower answers twice. @param {number} t */
const round = (t, kind = "H") => ({
  t,
  m: FOLLOWERS.flatMap((id) => [
    [kind, 1, id, t, 1, 0, 0, 1],
    ["a", id, 1, t, 1, 0, 0, 1],
    ["a", id, 1, t, 1, 0, 0, 1],
  ]),
});

/** The rounds shown in ten seconds, as time, kind and number of messages. @param {(t: number) => string} kindAt */
function shownOf(kindAt) {
  const routine = new Routine();
  return Array.from({ length: 200 }, (_, at) => 50 * at).flatMap((t) => {
    const messages = routine.choose(round(t, kindAt(t)), cluster());
    return messages.length === 0 ? [] : [`${t} ${messages[0]?.[0]} ${messages.length}`];
  });
}

test("a healthy ring shows entries and heartbeats in turns, about every 2 s", () => {
  assert.deepEqual(
    shownOf((t) => (t % 1000 === 0 ? "A" : "H")),
    ["0 A 8", "1800 H 8", "4000 A 8", "5800 H 8", "8000 A 8", "9800 H 8"],
  );
});

test("a ring without writes still shows heartbeats", () => {
  assert.deepEqual(
    shownOf(() => "H"),
    ["0 H 8", "3000 H 8", "6000 H 8", "9000 H 8"],
  );
});

test("a round's answers are shown if they come in the next frame", () => {
  const routine = new Routine();
  const { m } = round(0);
  assert.equal(routine.choose({ t: 0, m: m.filter(([kind]) => kind === "H") }, cluster()).length, 4);
  assert.equal(routine.choose({ t: 40, m: m.filter(([kind]) => kind === "a") }, cluster()).length, 4);
});

/** @type {Record<string, [object, any]>} */
const UNUSUAL = {
  "a node that is down": [{}, cluster({ state: "down" })],
  "a candidate": [{}, cluster({ role: "precandidate" })],
  "a fast clock": [{}, cluster({ clock: 2000 })],
  "a cut link": [{}, { ...cluster(), links: new Map([["1>2", { cut: true }]]) }],
  "a cluster without a leader": [{}, { ...cluster(), leader: 0 }],
  "an event": [{ e: [{ kind: "heal" }] }, cluster()],
  "a visitor's write": [{ n: { 1: { log: [7, [[7, 1, "command", "put guest-1/x=1"]]] } } }, cluster()],
  "a vote": [{ m: [["V", 2, 1, 0, 1, 0, 0, 2]] }, cluster()],
  "a lost message": [{ m: [["H", 1, 2, 0, -1, 0, 0, 1]] }, cluster()],
};
for (const [name, [news, model]] of Object.entries(UNUSUAL)) {
  test(`after ${name}, the ring shows every message for a while`, () => {
    const routine = new Routine();
    const delta = { ...round(100), ...news };
    assert.deepEqual(routine.choose(delta, model), delta.m);
    assert.deepEqual(routine.choose(round(1000), cluster()), round(1000).m);
    routine.choose(round(2000), cluster());
    assert.ok(routine.isCalm);
  });
}

test("the lab's own write is routine", () => {
  const routine = new Routine();
  routine.choose({ ...round(0, "A"), n: { 1: { log: [7, [[7, 1, "command", "put heartbeat=3"]]] } } }, cluster());
  assert.ok(routine.isCalm);
});

test("the refusal of a heartbeat that overtook entries is routine", () => {
  const routine = new Routine();
  routine.choose({ t: 0, m: [["a", 2, 1, 0, 1, 1, 0, 1]], e: [{ kind: "refused" }] }, cluster());
  assert.ok(routine.isCalm);
});

test("rounds go on when a restarted host's clock begins anew", () => {
  const routine = new Routine();
  routine.choose(round(90_000), cluster());
  assert.equal(routine.choose(round(100), cluster()).length, 8);
});

test("the page draws once for many requests, at the earliest time asked for, and then rests", (context) => {
  context.mock.timers.enable({ apis: ["setTimeout"] });
  context.mock.method(performance, "now", () => 0);
  /** @type {((now_ms: number) => void)[]} */
  const waiting = [];
  Object.assign(globalThis, { requestAnimationFrame: waiting.push.bind(waiting) });
  let drawn = 0;
  const frames = new Frames(() => {
    drawn += 1;
  });

  for (const within_ms of [500, 20, 500]) frames.request(within_ms);
  assert.equal(waiting.length, 0);
  context.mock.timers.tick(20);
  frames.request();
  waiting.pop()?.(0);
  context.mock.timers.tick(1000);

  assert.deepEqual([drawn, waiting.length], [1, 0]);
});
