// What changes marks that are there: words, sizes, ties, groups, and copies with all that was set on them.

import assert from "node:assert/strict";
import test from "node:test";
import { exportBoard, importBoard } from "../../web/liveboard/client/board_file.js";
import { withSettings } from "../../web/liveboard/client/settings.js";
import { Replica } from "../../web/liveboard/client/replica.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { withGroups } from "../../web/liveboard/geometry/groups.js";
import { resized, scaled } from "../../web/liveboard/geometry/scaling.js";
import { Scene } from "../../web/liveboard/geometry/scene.js";
import { encodePreview } from "../../web/liveboard/client/previews.js";
import { Others } from "../../web/liveboard/client/presence.js";
import { rowsOf, tableOf } from "../../web/liveboard/formats/tables.js";
import { Bindings } from "../../web/liveboard/geometry/bindings.js";
import { textEdits } from "../../web/liveboard/editor/text_diff.js";

/** @typedef {import("../../web/liveboard/core/types.d.ts").Body} Body */

const STYLE = { color: 0, size: 8, opacity: 100 };
/** @type {Body} */
const NOTE = { kind: "text", form: "note", ...STYLE, size: 160, fill: 0, x: 0, y: 0, width: 1600, text: "Helo" };
const shape = (/** @type {any} */ form, /** @type {number[]} */ ...[x0, y0, x1, y1]) => /** @type {Body} */ ({ kind: "shape", form, ...STYLE, fill: 0, x0, y0, x1, y1 });
const measure = (/** @type {string} */ text, /** @type {number} */ size) => (text.length * size) / 2;

/** Two pages and what they say to one another. */
function pages() {
  const [one, other] = ["a", "b"].map((digit) => new Replica(() => ({ site: digit.repeat(16), token: digit.repeat(32) })));
  if (!one || !other) throw new Error("there are two");
  const meet = () => {
    for (const [from, to] of [[one, other], [other, one]]) for (const { operation } of from?.unsaved ?? []) to?.picture.add(operation);
  };
  return { one, other, meet };
}

/** @param {Replica} page @param {string} key @param {string} text */
function write(page, key, text) {
  const [site = "", seq] = key.split(":");
  for (const body of textEdits({ site, seq: Number(seq) }, page.picture.letters(key), text)) page.make(body);
}

/** @param {Replica} page */
const textsOf = (page) => [...page.picture.shown()].map(({ operation, features }) => (operation.kind === "text" ? operation.text : features?.words));

test("what two people write into one note at once is all there, on both pages", () => {
  const { one, other, meet } = pages();
  const key = keyOf(one.make(NOTE).entry.operation);
  meet();
  write(one, key, "Hello");
  write(other, key, "Helo, world 👋");
  meet();
  assert.deepEqual(textsOf(one), ["Hello, world 👋"]);
  assert.deepEqual(textsOf(other), ["Hello, world 👋"]);
  write(other, key, "world");
  write(one, key, "Hello, world 👋!");
  meet();
  assert.deepEqual([textsOf(one), textsOf(other)], [["world!"], ["world!"]]);
  assert.equal(one.picture.digest(), other.picture.digest());
});

test("words that were not changed are no operation, and long ones come whole", () => {
  const { one } = pages();
  const key = keyOf(one.make(shape("rectangle", 0, 0, 800, 400)).entry.operation);
  assert.deepEqual(textEdits(/** @type {any} */ ({ site: "a".repeat(16), seq: 1 }), one.picture.letters(key), ""), []);
  const long = Array.from({ length: 20_000 }, (_, at) => String.fromCodePoint(0x4e00 + (at % 5000))).join("");
  write(one, key, long);
  assert.deepEqual(textsOf(one), [long]);
});

test("a mark that was moved, resized by one and written in by another is one mark with all of it", () => {
  const { one, other, meet } = pages();
  const { operation } = one.make(NOTE).entry;
  const key = keyOf(operation);
  meet();
  const targets = [{ site: operation.site, seq: operation.seq }];
  other.make({ kind: "move", targets, dx: 80, dy: 0 });
  const [shown] = one.picture.shown();
  if (!shown) throw new Error("it shows");
  for (const body of resized([scaled(shown, { x: 0, y: 0, byX: 2, byY: 2 })])) one.make(body);
  write(other, key, "Hello");
  meet();
  const [mark, ...more] = [...other.picture.shown()];
  assert.deepEqual(more, []);
  assert.deepEqual([mark?.dx, mark?.size, /** @type {any} */ (mark?.operation).width, textsOf(one)], [80, 320, 3200, ["Hello"]]);
});

test("a line ends at the edge of what it is tied to, also when that is moved, turned or gone", () => {
  const { one } = pages();
  const box = one.make(shape("rectangle", 0, 0, 800, 400)).entry.operation;
  const line = one.make(shape("arrow", 400, 200, 3000, 200)).entry.operation;
  const idOf = (/** @type {import("../../web/liveboard/core/types.d.ts").OpId} */ { site, seq }) => ({ site, seq });
  one.make({ kind: "bind", targets: [idOf(line)], ends: 1, anchor: { ...idOf(box), x: 500, y: 500 } });
  const ties = new Bindings(measure);
  const startOf = () => {
    const shown = /** @type {any} */ (ties.looks([keyOf(box), keyOf(line)], one.picture).get(keyOf(line)));
    return [shown.operation.x0, shown.operation.y0];
  };
  assert.deepEqual(startOf(), [824, 200]);
  const { changed } = one.make({ kind: "move", targets: [idOf(box)], dx: 400, dy: 0 });
  assert.deepEqual([...ties.looks(changed, one.picture).keys()].sort(), [keyOf(box), keyOf(line)]);
  assert.deepEqual(startOf(), [1224, 200]);
  one.make({ kind: "arrange", targets: [idOf(box)], turn: 9000 });
  assert.deepEqual(startOf(), [1024, 200]);
  const looks = ties.looks([keyOf(line)], one.picture);
  for (const body of ties.released(new Set([keyOf(box)]), looks)) one.make(body);
  one.make({ kind: "erase", targets: [{ ...idOf(box), ranges: [] }] });
  assert.deepEqual(startOf(), [1024, 200]);
});

test("marks lie where they were put, and those of a group are taken together", () => {
  const { one } = pages();
  const marks = [0, 100, 200].map((at) => one.make(shape("rectangle", at, 0, at + 500, 400)).entry.operation);
  const ids = marks.map(({ site, seq }) => ({ site, seq }));
  one.make({ kind: "arrange", targets: ids.slice(2), rank: 0 });
  one.make({ kind: "arrange", targets: ids.slice(0, 2), group: 1 });
  const scene = new Scene(measure);
  for (const shown of one.picture.shown()) scene.put(keyOf(shown.operation), shown);
  const order = scene.in({ x0: 0, y0: 0, x1: 900, y1: 900 }).map(({ operation }) => operation.seq);
  assert.deepEqual(order, [3, 1, 2]);
  const [first = "", , third = ""] = marks.map(keyOf);
  assert.equal(withGroups(scene, [first]).size, 2);
  assert.equal(withGroups(scene, [third]).size, 1);
});

test("copies and files keep the words, the bends, the turn and the heads of a mark", () => {
  const { one, other } = pages();
  const [box, line] = [shape("rectangle", 0, 0, 800, 400), shape("arrow", 0, 0, 800, 400)].map((body) => one.make(body).entry.operation);
  if (!box || !line) throw new Error("there are two");
  write(one, keyOf(box), "Hello");
  one.make({ kind: "arrange", targets: [{ site: box.site, seq: box.seq }], turn: 4500, dash: 1, locked: 1 });
  one.make({ kind: "reshape", targets: [{ site: line.site, seq: line.seq }], points: [0, 0, 900, 0, 900, 900], pressures: null });
  one.make({ kind: "move", targets: [{ site: line.site, seq: line.seq }], dx: 8, dy: 16 });
  const text = JSON.stringify(exportBoard(one.picture, { title: "", rev: 0, digest: "" }));
  const { bodies, skipped } = importBoard(text);
  assert.deepEqual(skipped, []);
  for (const body of withSettings(bodies, other)) other.make(body);
  const [copy, bent] = [...other.picture.shown()];
  assert.deepEqual([copy?.features?.words, copy?.features?.values], ["Hello", { turn: 4500, dash: 1, locked: 1 }]);
  assert.deepEqual(Array.from(bent?.features?.points ?? []), [8, 16, 908, 16, 908, 916]);
  const damaged = text.replace('"turn":4500', '"turn":-1');
  assert.equal(importBoard(damaged).bodies.length, 1);
});

test("others see what somebody is about to do, until it is done or let go", () => {
  const others = new Others();
  others.listed({ whole: true, people: [{ number: 2, site: "b".repeat(16), name: "B" }], left: [] });
  const hear = (/** @type {Uint8Array} */ bytes) => others.moved({ moves: [{ person: 2, state: new Uint8Array(), inks: [bytes] }] }, 1);
  const kinds = () => others.previews.get(2)?.operations.map(({ kind }) => kind);
  const move = /** @type {Body} */ ({ kind: "move", targets: [{ site: "a".repeat(16), seq: 1 }], dx: 8, dy: 0 });
  const named = (/** @type {Body[]} */ bodies) => bodies.map((body, at) => ({ ...body, site: "b".repeat(16), seq: at + 1, lamport: 2 }));
  hear(encodePreview(named([move, shape("ellipse", 0, 0, 8, 8), { ...move, targets: [] }])));
  assert.deepEqual(kinds(), ["move", "shape"]);
  assert.equal(others.ink.size, 0);
  hear(encodePreview([]));
  assert.deepEqual(kinds(), []);
  hear(encodePreview(named([move])));
  others.did("b".repeat(16));
  assert.equal(kinds(), undefined);
});

test("cells of a spreadsheet become a table of one group, and other texts none", () => {
  const rows = rowsOf("Name\tAge\nAda\t36\nAlan\n");
  assert.deepEqual(rows, [["Name", "Age"], ["Ada", "36"], ["Alan", ""]]);
  const cells = /** @type {any[]} */ (tableOf(rows ?? [], { color: 0, size: 100 }, measure));
  assert.deepEqual(cells.map(({ set }) => set.words), ["Name", "Age", "Ada", "36", "Alan", undefined]);
  assert.deepEqual(cells.slice(1, 3).map(({ x0, y0, x1, y1 }) => [x0, y0, x1, y1]), [[456, 0, 862, 200], [0, 200, 456, 400]]);
  const { other } = pages();
  for (const body of withSettings(cells, other)) other.make(body);
  assert.deepEqual([...other.picture.shown()].map(({ features }) => features?.values.group), Array(6).fill(1));
  for (const text of ["two\nlines", "\tindented", "if\n\tthis:\n\t\tthat"]) assert.equal(rowsOf(text), null);
});
