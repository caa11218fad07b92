import assert from "node:assert/strict";
import { test } from "node:test";

import { Replica } from "../../web/liveboard/client/replica.js";
import { Picture } from "../../web/liveboard/core/picture.js";
import { pollOf, threadsOf, timerOf } from "../../web/liveboard/meeting/state.js";

const site = "a".repeat(16);

/** Two notes and these attachments, received in reverse order. Target 0 is the board. */
function board(...attachments) {
  const replica = new Replica(() => ({ site, token: "" }));
  for (const text of ["one", "two"]) replica.make({ kind: "text", form: "note", color: 0, size: 8, opacity: 100, fill: 0, x: 0, y: 0, width: 9, text });
  for (const [seq, key, value] of attachments) replica.make({ kind: "attach", targets: seq ? [{ site, seq }] : [], key, value: typeof value === "string" ? value : JSON.stringify(value) });
  const picture = new Picture();
  for (const { operation } of replica.unsaved.toReversed()) picture.add(operation);
  return picture;
}

test("a comment that the resolver had not seen keeps its thread open", () => {
  const comments = ["a", "b"].map((id) => [1, "comment", { id, person: "ada", text: id }]);
  assert.deepEqual([1, 2].map((seen) => threadsOf(board(...comments, [1, "resolved", { seen }]))[0].isResolved), [false, true]);
  assert.deepEqual(threadsOf(board(...comments, [1, "comment", { id: "a", person: "ada" }]))[0].comments.map(({ text }) => text), ["b"]);
});

test("nobody has more votes than allowed, and votes of earlier polls do not count", () => {
  const vote = (seq, person, count, poll = "new") => [seq, "vote", { poll, person, count }];
  const { totals } = pollOf(board([0, "poll", { id: "new", votes: 3 }], vote(1, "ada", 3), vote(1, "ada", 2), vote(2, "ada", 9), vote(1, "ben", 1), vote(2, "ben", 2, "old")));
  assert.deepEqual([...totals.values()], [3, 1]);
});

test("malformed values are ignored", () => {
  for (const value of ["", "{", "null", "7", { id: {}, text: [], endsAt: "soon", leftMs: -1 }]) {
    const picture = board([1, "comment", value], [1, "vote", value], [0, "poll", value], [0, "timer", value]);
    assert.deepEqual([threadsOf(picture), pollOf(picture), timerOf(picture, 0)], [[], null, null]);
  }
});
