// Wrapping in every script. tests/browser/test_liveboard_wrapping.py compares it with the browser's own.

import assert from "node:assert/strict";
import test from "node:test";
import { seeded } from "../../web/assets/random.js";
import { layoutOf } from "../../web/liveboard/geometry/text_layout.js";

const graphemesOf = (text) => Array.from(new Intl.Segmenter().segment(text), ({ segment }) => segment);
const layout = (text, width, measure = (line) => graphemesOf(line).length) =>
  layoutOf({ form: "text", text, width }, 1, measure);

test("a line begins where `starts` says, and never inside a grapheme", () => {
  const pieces = [
    "👨‍👩‍👧‍👦",
    "🇩🇪",
    "👍🏽",
    "e\u0301",
    "क्षि",
    "น้ำ",
    "的",
    "。",
    "𠮷",
    "a",
    " ",
    "\n",
    `o${"\u0308".repeat(600)}`,
  ];
  for (let seed = 1; seed <= 10; seed += 1) {
    const random = seeded(seed);
    const text = Array.from({ length: 300 }, () => pieces[Math.floor(random() ** 2 * pieces.length)]).join("");
    const bounds = new Set([...Array.from(new Intl.Segmenter().segment(text), ({ index }) => index), text.length]);
    const { lines, starts } = layout(text, 1 + seed);
    lines.forEach((line, at) => {
      assert.ok(bounds.has(starts[at]), `seed ${seed}, line ${at}`);
      assert.equal(text.slice(starts[at], starts[at + 1]).trimEnd(), line.trimEnd());
      assert.ok(graphemesOf(line).length <= 1 + seed);
    });
  }
});

test("ideographs fill a line, and punctuation stays with its word", () => {
  assert.deepEqual(layout("ab 一二三四五", 5).lines, ["ab 一二", "三四五"]);
  assert.deepEqual(layout("一二三四。五「六七」", 4).lines, ["一二三", "四。五", "「六七」"]);
  assert.deepEqual(layout("一二三word", 5).lines, ["一二三", "word"]);
});

test("Thai breaks between words", () => {
  assert.deepEqual(layout("ภาษาไทยภาษาไทย", 9).lines, ["ภาษาไทย", "ภาษาไทย"]);
});

test("Latin text breaks at spaces and hyphens, and a long word starts its own line", () => {
  assert.deepEqual(layout("to well-known   abcdefghijklmn op", 10).lines, [
    "to well-",
    "known",
    "abcdefghij",
    "klmn op",
  ]);
});

test("a long text is laid out once for all who ask, and never measured in one piece", () => {
  const measured = [];
  const measure = (line) => measured.push(line.length) && line.length;
  const text = "tea and cake ".repeat(1000);
  layout(text, 20, measure);
  assert.ok(Math.max(...measured) < text.length / 10);
  const count = measured.length;
  layout(text, 20, measure);
  assert.equal(measured.length, count);
  assert.equal(layout(text, 26, measure).lines.length, 500);
});

test("a text may have more lines than a call has arguments", () => {
  assert.equal(layout("a\n".repeat(200_000), 0, (line) => line.length).lines.length, 200_001);
});
