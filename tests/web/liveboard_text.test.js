// Shared text beyond the judge's actions: other inputs, undo steps, growth, and text that cannot apply.

import assert from "node:assert/strict";
import test from "node:test";
import { seeded } from "../../web/assets/random.js";
import { stateBytes } from "../../web/liveboard/client/presence.js";
import { UndoHistory } from "../../web/liveboard/client/undo_history.js";
import { decodeCaret, encodeCaret } from "../../web/liveboard/editor/caret_bytes.js";
import { boxFor } from "../../web/liveboard/editor/fit_text.js";
import { LostWrites } from "../../web/liveboard/editor/lost_writes.js";
import { textEdits } from "../../web/liveboard/editor/text_diff.js";
import { undoCreation } from "../../web/liveboard/editor/undo_creation.js";
import { Desk } from "./text_judge/desk.js";

/** @typedef {import("./text_judge/desk.js").Page} Page */

const [CLOCK, BOARD_FULL] = [5, 10];
const [NO_ACCESS, PASSWORD] = [2, 3];

/** @param {string} text */
function deskOf(text) {
  const desk = new Desk(2, text);
  const [ann, cem] = /** @type {[Page, Page]} */ (desk.pages);
  const texts = () => {
    ann.isOnline = cem.isOnline = true;
    desk.settle();
    return desk.pages.map(({ board }) => board.replica.picture.get(desk.key)?.operation.text);
  };
  const mark = ann.shared.mark;
  const erase = () => {
    desk.close(cem);
    cem.board.do({ kind: "erase", targets: [{ ...mark, ranges: [] }] });
  };
  /** @param {number} reason */
  const refuse = (reason) => {
    const { site, seq } = ann.board.replica.unsaved[0].operation;
    desk.deliver(ann, { type: "refused", site, seq, reason, detail: 0 });
  };
  return { desk, ann, cem, texts, mark, erase, refuse };
}

/** @param {Page} page @param {number} at @param {string} text */
function type({ field }, at, text) {
  field.setSelectionRange(at, at);
  for (const key of text) field.press(key);
}

/** @param {Page} page */
function lossesOf({ board }) {
  /** @type {string[]} */
  const losses = [];
  new LostWrites(board, ({ reason, text }) => losses.push(`${reason}: ${text}`));
  return { losses };
}

test("a spelling correction away from the caret changes only its letters", () => {
  const { ann, cem, texts } = deskOf("teh cat sat");
  ann.field.input("insertReplacementText", "the", 0, 3, [11, 11]);
  type(cem, 7, "s");
  assert.deepEqual(texts(), ["the cats sat", "the cats sat"]);
});

test("dragging text leaves the letters in between alone, and is one undo step", () => {
  const { ann, cem, texts } = deskOf("one two three ");
  ann.field.setSelectionRange(0, 4);
  ann.field.input("deleteByDrag", "");
  ann.field.input("insertFromDrop", "one ", 10, 10, [10, 14]);
  type(cem, 7, "!");
  assert.equal(texts()[1], "two! three one ");
  ann.field.fire("beforeinput", { inputType: "historyUndo" });
  assert.equal(texts()[1], "one two! three ");
});

test("undo takes back a word at a time on any layout, and the whole visit after closing", () => {
  const { desk, ann, texts } = deskOf("");
  type(ann, 0, "one two three");
  ann.field.fire("keydown", { key: "я", code: "KeyZ", ctrlKey: true });
  assert.equal(ann.field.value, "one two ");
  ann.field.fire("keydown", { key: "z", code: "KeyY", ctrlKey: true });
  ann.field.fire("keydown", { key: "y", code: "KeyZ", ctrlKey: true });
  assert.deepEqual([ann.field.value, ann.field.selectionStart], ["one two ", 8]);
  desk.close(ann);
  ann.board.undo();
  assert.deepEqual(texts(), ["", ""]);
});

test("another action during a visit stays a step of its own", () => {
  const { desk, ann, texts, mark } = deskOf("a");
  type(ann, 1, "b");
  desk.settle();
  ann.board.do({ kind: "restyle", targets: [mark], color: 255 });
  type(ann, 2, "c");
  desk.close(ann);
  ann.board.undo();
  assert.deepEqual([texts()[0], ann.board.replica.picture.get(desk.key).color], ["ab", 255]);
});

test("merging leaves steps alone that were not named", () => {
  const history = new UndoHistory();
  const steps = [1, 2, 3].map((seq) => {
    history.did([{ site: "a", seq }]);
    return history.nextUndo;
  });
  history.merge([steps[0], steps[2]]);
  assert.deepEqual(history.undo()?.sites, { a: [3] });
});

test("undoing my note keeps the letters that a colleague added, and redo brings mine back", () => {
  const { ann, cem, texts } = deskOf("tea");
  ann.board.undoHistory.undoInstead = (/** @type {any} */ step) => undoCreation(ann.board, step);
  type(cem, 3, " cake");
  texts();
  ann.board.undo();
  assert.deepEqual(texts(), [" cake", " cake"]);
  ann.board.redo();
  assert.deepEqual(texts(), ["tea cake", "tea cake"]);
});

test("a colleague's accent stays on its letter when I type behind it", () => {
  const { ann, cem, texts } = deskOf("cafe");
  cem.field.input("insertText", "\u0301");
  texts();
  ann.field.press("s");
  assert.equal(texts()[1], "cafe\u0301s");
});

test("carriage returns of another client do not shift the caret", () => {
  const { ann, texts } = deskOf("a\r\nb");
  type(ann, 3, "c");
  assert.equal(texts()[1], "a\r\nbc");
});

test("two long pastes at one place stay whole, and half a surrogate pair is replaced", () => {
  const { ann, cem, texts } = deskOf("");
  const [one, other] = [0x1f400, 0x4e00].map((first) =>
    Array.from({ length: 12_000 }, (_, at) => String.fromCodePoint(first + (at % 61))).join(""),
  );
  ann.field.input("insertFromPaste", `${one}\ud83d`);
  cem.field.input("insertFromPaste", `${other}`);
  assert.ok([`${one}\ufffd${other}`, `${other}${one}\ufffd`].includes(texts()[0]));
});

test("typing goes on in its place after the server has made the page rename its operations", () => {
  const { ann, texts, refuse } = deskOf("<>");
  type(ann, 1, "one two");
  refuse(CLOCK);
  assert.equal(texts()[1], "<one two>");
});

test("the edits between two texts give the second, and keep the words that both have", () => {
  const chance = seeded(1);
  const random = () =>
    Array.from({ length: chance() * 30 }, () => ["a", "b", " ", "\n", "字", "🐀"][Math.floor(chance() * 6)]).join("");
  const { desk, ann, cem, texts, mark } = deskOf("");
  const rewrite = (/** @type {string} */ text) =>
    ann.board.doAll(textEdits(mark, ann.board.replica.picture.letters(desk.key), text));
  for (const text of [...Array.from({ length: 100 }, random), "one two three"]) {
    rewrite(text);
    assert.equal(ann.field.value, text);
  }
  texts();
  type(cem, 7, "!");
  rewrite("1 two 3");
  assert.equal(texts()[0], "1 two! 3");
});

test("text typed offline into a note that was deleted is offered back once", () => {
  const { desk, ann, texts, erase } = deskOf("tea");
  const { losses } = lossesOf(ann);
  ann.isOnline = false;
  type(ann, 3, " and cake");
  desk.close(ann);
  erase();
  desk.settle();
  texts();
  assert.deepEqual(losses, ["deleted: tea and cake"]);
});

test("saved text is offered back when somebody deleted the note without having seen it", () => {
  const { desk, ann, cem, texts, erase } = deskOf("tea");
  const { losses } = lossesOf(ann);
  cem.isOnline = false;
  type(ann, 3, "s");
  erase();
  desk.settle();
  texts();
  assert.deepEqual(losses, ["deleted: teas"]);
});

test("saved text is offered back when the deleter did much else while offline", () => {
  const { desk, ann, cem, texts, mark, erase } = deskOf("tea");
  const { losses } = lossesOf(ann);
  cem.isOnline = false;
  type(ann, 3, "s");
  for (const dx of [1, 2, 3]) cem.board.do({ kind: "place", targets: [{ ...mark, dx, dy: 0 }] });
  erase();
  desk.settle();
  texts();
  assert.deepEqual(losses, ["deleted: teas"]);
});

test("a comment is offered back if the deleter had not seen it, or the server refuses it", () => {
  const outcomes = ["author offline", "deleter offline", "seen", "refused"].map((story) => {
    const { desk, ann, cem, texts, mark, erase, refuse } = deskOf("tea");
    const { losses } = lossesOf(ann);
    ann.isOnline = story !== "author offline";
    cem.isOnline = story !== "deleter offline";
    ann.board.attach([mark], "comment", { id: "1", text: "with milk?" });
    if (story === "refused") refuse(BOARD_FULL);
    desk.settle();
    erase();
    desk.settle();
    texts();
    return losses.join();
  });
  assert.deepEqual(outcomes, ["commented: with milk?", "commented: with milk?", "", "refused: with milk?"]);
});

test("nothing is offered when the deleter saw the text, or wrote it", () => {
  const { desk, ann, cem, texts, erase } = deskOf("tea");
  const [anns, cems] = [lossesOf(ann), lossesOf(cem)];
  type(ann, 3, "s");
  texts();
  type(cem, 0, "x");
  erase();
  desk.settle();
  assert.deepEqual([anns.losses, cems.losses], [[], []]);
});

test("refused writes are offered back with all that was typed after them", () => {
  const { desk, ann, refuse } = deskOf("tea");
  const { losses } = lossesOf(ann);
  type(ann, 3, " and cake");
  desk.close(ann);
  while (ann.board.replica.unsaved.length) refuse(BOARD_FULL);
  assert.deepEqual([...new Set(losses)], ["refused: tea and cake"]);
});

test("unsaved text is offered back when the link is revoked, but not when a password is missing", () => {
  const { desk, ann } = deskOf("tea");
  const { losses } = lossesOf(ann);
  ann.isOnline = false;
  type(ann, 3, "s");
  desk.settle();
  const bye = (/** @type {number} */ reason) =>
    ann.board.link.dispatchEvent(new CustomEvent("bye", { detail: { reason, retryMs: 0 } }));
  bye(PASSWORD);
  assert.deepEqual(losses, []);
  bye(NO_ACCESS);
  assert.deepEqual(losses, ["refused: teas"]);
});

test("a shape grows until its label is inside, and a rotated rectangle keeps its upper edge", () => {
  const measure = (/** @type {string} */ text, /** @type {number} */ size) => (text.length * size) / 2;
  const words = "many words that need several lines";
  /** @param {string} form @param {object} box @returns {any} */
  const shape = (form, box, turn = 0) => ({
    operation: { kind: "shape", form, ...box },
    dx: 0,
    dy: 0,
    features: { words, values: { turn }, said: [] },
  });
  const box = { x0: 0, y0: 0, x1: 800, y1: 200 };
  for (const form of ["rectangle", "ellipse"]) {
    const grown = boxFor(shape(form, box), measure);
    assert.ok(grown && grown.y1 - grown.y0 > 400);
    assert.equal(boxFor(shape(form, grown), measure), null);
  }
  const diamond = shape("line", { x0: 400, y0: 0, x1: 400, y1: 0 });
  diamond.features.points = [400, 0, 800, 100, 400, 200, 0, 100, 400, 0];
  const wrapped = boxFor(diamond, measure);
  assert.ok(wrapped && wrapped.x1 - wrapped.x0 < measure(words, 160));
  const turned = boxFor(shape("rectangle", box, 9000), measure);
  // After a quarter turn, the upper edge is on the right.
  assert.equal(turned && (turned.x0 + turned.x1 + turned.y1 - turned.y0) / 2, 500);
  assert.equal(boxFor(shape("arrow", box), measure), null);
});

test("the largest caret fits into the presence state, and other bytes are no caret", () => {
  const id = { site: "f".repeat(16), seq: 2 ** 53 - 1 };
  const caret = {
    mark: id,
    ends: [
      { ...id, at: 32_767 },
      { ...id, at: 32_767 },
    ],
  };
  const far = -(2 ** 30);
  const view = { x: far, y: far, width: 2 ** 31, height: 2 ** 31 };
  assert.ok(
    stateBytes({ x: far, y: far, tool: "text", isDown: true, isLaser: true, view, caret: encodeCaret(caret) }).length <=
      128,
  );
  assert.deepEqual(decodeCaret(encodeCaret(caret)), caret);
  assert.equal(decodeCaret(Uint8Array.of(1, 2)), null);
});
