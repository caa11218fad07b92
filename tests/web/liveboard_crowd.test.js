import assert from "node:assert/strict";
import { test } from "node:test";
import { Others, stateBytes } from "../../web/liveboard/client/presence.js";

const LAPTOP = { x: 0, y: 0, width: 1280, height: 800 };
const OWNER = 2 ** 28 + 1;

/** @param {number[]} people */
function seeing(people, isIdle = false) {
  const others = new Others();
  const state = stateBytes({ x: 1, y: 1, tool: "pen", isDown: false, isLaser: false, isIdle, view: LAPTOP });
  others.moved({ moves: people.map((person) => ({ person, state, inks: [] })) }, 0);
  return others;
}

test("in a crowd only the owner and the followed person have a name tag", () => {
  const people = [OWNER, ...Array.from({ length: 44 }, (_, at) => at + 1)];
  const others = Object.assign(seeing(people), { followed: 7 });
  const tagged = people.filter((person) => others.hasTag(person, LAPTOP));
  assert.deepEqual(tagged, [OWNER, 7]);
});

test("five name tags fit a laptop but not a phone", () => {
  const others = seeing([1, 2, 3, 4, 5]);
  assert.deepEqual([others.hasTag(1, LAPTOP), others.hasTag(1, { width: 390, height: 800 })], [true, false]);
});

test("an idle person has a view to follow and no cursor", () => {
  const others = seeing([1], true);
  assert.deepEqual([others.sights.get(1), others.cursors.size], [LAPTOP, 0]);
});
