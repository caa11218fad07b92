// The board itself refuses the edits that its server would refuse or postpone, whichever tool asks for them.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { RefusedEdit } from "../../web/liveboard/client/edit_rules.js";
import { Board } from "./text_judge/desk.js";

// A connection's timers would keep Node running.
mock.timers.enable({ apis: ["setTimeout", "setInterval"] });

const NOTE = {
  kind: "text",
  form: "note",
  color: 0,
  size: 160,
  opacity: 100,
  fill: 0,
  x: 0,
  y: 0,
  width: 1600,
  text: "A",
};
const FOREIGN = { site: "f".repeat(16), seq: 1 };

/** @param {any} target */
const changesOf = (target) => [
  { kind: "erase", targets: [{ ...target, ranges: [] }] },
  { kind: "place", targets: [{ ...target, dx: 5, dy: 5 }] },
  { kind: "restyle", targets: [target], color: 1 },
  { kind: "arrange", targets: [target], locked: 1 },
  { kind: "attach", targets: [target], key: "link", value: "{}" },
  { kind: "clear", seen: [[target.site, target.seq]] },
];

function openBoard() {
  const board = /** @type {any} */ (new Board("", async () => ({}), { key: "", password: "", name: "", color: 0 }));
  board.do(NOTE);
  board.said = [];
  board.addEventListener("say", (/** @type {any} */ event) => board.said.push(event.detail));
  return board;
}

/** @param {any} board @param {() => unknown} edit @param {RegExp} reason */
function assertRefused(board, edit, reason) {
  const before = board.replica.unsaved.length;
  assert.throws(edit, RefusedEdit);
  assert.match(board.said.pop(), reason);
  assert.equal(board.replica.unsaved.length, before);
}

for (const { rule, reason } of [
  { rule: { rules: { frozen: true } }, reason: /frozen/ },
  { rule: { role: 0 }, reason: /only lets you view/ },
]) {
  test(`every way to edit is refused as ${reason}, and the undo step stays`, () => {
    const board = Object.assign(openBoard(), rule);
    assertRefused(board, () => board.do(NOTE), reason);
    assertRefused(board, () => board.attach([], "timer", {}), reason);
    assertRefused(board, () => board.undo(), reason);
    assert.ok(board.undoHistory.canUndo);
    assertRefused(board, () => board.redo(), reason);
  });
}

test("work that began before a freeze is kept, and the next edit is refused", () => {
  const board = openBoard();
  const { rights } = board;
  board.rules = { frozen: true };
  board.finishWork(rights, () => board.do(NOTE));
  assert.equal(board.replica.unsaved.length, 2);
  assertRefused(board, () => board.do(NOTE), /frozen/);
});

test("under the limit, a step that changes another person's object is refused as a whole", () => {
  const board = Object.assign(openBoard(), { mayChangeOthers: false });
  for (const body of changesOf(FOREIGN)) assertRefused(board, () => board.doAll([NOTE, body]), /only edit your own/);
  board.attach([FOREIGN], "comment", {});
  board.doAll(changesOf({ site: board.replica.identity.site, seq: 1 }));
  board.undo();
  board.redo();
  assert.deepEqual(board.said, []);
});

test("under the limit, undo takes back an earlier deletion, and passes over other changes of others' objects", () => {
  const board = openBoard();
  const [erase, place] = changesOf(FOREIGN);
  board.do(place);
  board.do(erase);
  board.mayChangeOthers = false;
  board.undo();
  assertRefused(board, () => board.undo(), /only edit your own/);
  board.undo();
  assert.deepEqual(board.replica.picture.shown(), []);
});
