import assert from "node:assert/strict";
import { test } from "node:test";
import { SHAKE_MS, UNREAD_MS, UnreadCode } from "../../web/frontrow/door/unread-code.js";

const STEP_MS = 100;
const READ = { code: "a ticket", seesCode: true };
const SEEN = { code: "", seesCode: true };
const NOTHING = { code: "", seesCode: false };

/**
 * @param {{reading: typeof READ, for_ms: number}[]} film
 * @returns {number} how often the door reports an unread code
 */
function reportsIn(film) {
  const unread = new UnreadCode();
  const readings = film.flatMap(({ reading, for_ms }) => Array(for_ms / STEP_MS).fill(reading));
  return readings.filter((reading, nth) => unread.isDue(reading, nth * STEP_MS)).length;
}

const long = { reading: SEEN, for_ms: 3 * UNREAD_MS };
const short = { reading: SEEN, for_ms: UNREAD_MS - STEP_MS };
const away = { reading: NOTHING, for_ms: 2 * SHAKE_MS };

test("each code that stays unread is reported once", () => {
  assert.equal(reportsIn([long]), 1);
  assert.equal(reportsIn([long, away, long]), 2);
});

test("a shaking hand does not start the wait again", () => {
  assert.equal(reportsIn([short, { reading: NOTHING, for_ms: SHAKE_MS }, short]), 1);
});

test("a ticket that is read now and then, or soon taken away, is not reported", () => {
  assert.equal(reportsIn([short, { reading: READ, for_ms: STEP_MS }, short, away, short]), 0);
});
