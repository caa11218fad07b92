// The order of pages and the edits of the list, against layouts that know their meant order.

import assert from "node:assert/strict";
import test from "node:test";
import { withSettings } from "../../web/liveboard/client/settings.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { deletePage, insertPage, movePage } from "../../web/liveboard/editor/page_edits.js";
import { csvOf, sectionsOf } from "../../web/liveboard/formats/notes_export.js";
import { homesOf } from "../../web/liveboard/geometry/page_contents.js";
import { framesOf, pagesOf } from "../../web/liveboard/geometry/page_order.js";
import { Desk } from "./liveboard_desk.js";
import { LAYOUTS, pick, TIDY, whole } from "./liveboard_layouts.js";
import { dice } from "./liveboard_ruler.js";

/** @typedef {import("./liveboard_layouts.js").Meant} Meant */

const SEEDS = Number(process.env.SEEDS ?? 60);
const STYLE = { color: 0, size: 8, opacity: 100, fill: 0 };
const SHEET = { width: 827, height: 1169, isSheet: true };

/** @param {number} pixels */
const units = (pixels) => Math.round(8 * pixels);

/** @param {Desk} desk @param {any[]} marks */
const make = (desk, marks) => desk.doAll(withSettings(marks, desk.replica));

/** @param {Desk} desk @param {Meant} page @returns {string} the key of the frame */
function addPage(desk, { x, y, width, height, isSheet, turn = 0 }, words = "Frame") {
  const box = { x0: units(x), y0: units(y), x1: units(x) + units(width), y1: units(y) + units(height) };
  const set = isSheet ? { turn, locked: 1, groupName: "page" } : { turn };
  const frame = { kind: "shape", form: "rectangle", ...STYLE, ...box, set: { ...set, frame: 1, words } };
  const file = { kind: "image", type: "image/webp", sha256: "a".repeat(64), fileBytes: 9 };
  const picture = { ...file, x: box.x0, y: box.y0, width: units(width), height: units(height), set };
  return make(desk, isSheet ? [frame, picture] : [frame])[0] ?? "";
}

/** @param {Desk} desk @param {number} x @param {number} y */
function addText(desk, x, y, text = "x") {
  return (
    make(desk, [{ kind: "text", form: "text", ...STYLE, size: 80, x: units(x), y: units(y), width: 0, text }])[0] ?? ""
  );
}

/** Makes the pages in a random order. @param {Desk} desk @param {Meant[]} meant @param {() => number} roll @returns {string[]} the keys in the meant order */
function addShuffled(desk, meant, roll) {
  const lots = meant.map((page) => ({ page, lot: roll(), key: "" }));
  for (const each of lots.toSorted((one, other) => one.lot - other.lot)) each.key = addPage(desk, each.page);
  return lots.map(({ key }) => key);
}

/** @param {Desk} desk @param {number} count @returns {string[]} */
function addPdf(desk, count) {
  return Array.from({ length: count }, (_, at) => addPage(desk, { x: 0, y: at * 1233, ...SHEET }, `Page ${at + 1}`));
}

/** @param {Desk} desk */
const orderOn = (desk) => framesOf(desk.scene).map((frame) => keyOf(frame.operation));

/** The upper left corner of a frame or a text. @param {Desk} desk @param {string} key */
function cornerOf(desk, key) {
  const { operation, dx, dy } = /** @type {any} */ (desk.scene.get(key));
  return { x: (operation.x0 ?? operation.x) + dx, y: (operation.y0 ?? operation.y) + dy };
}

/** @param {Desk} desk @param {string} key @param {string} frame */
function offsetOf(desk, key, frame) {
  const mark = cornerOf(desk, key);
  const page = cornerOf(desk, frame);
  return { dx: mark.x - page.x, dy: mark.y - page.y };
}

/** @param {Desk} desk @param {string} message */
function assertApart(desk, message) {
  const boxes = pagesOf(desk.scene).map((page) => page.box);
  for (const [at, one] of boxes.entries()) {
    const covers = (/** @type {typeof one} */ other) =>
      one.x0 + 16 < other.x1 && other.x0 + 16 < one.x1 && one.y0 + 16 < other.y1 && other.y0 + 16 < one.y1;
    assert.ok(!boxes.slice(at + 1).some(covers), `${message}: pages overlap`);
  }
}

for (const [name, layOut] of Object.entries(LAYOUTS)) {
  test(`${name}: two screens read it as it is meant, however it was made`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const roll = dice(seed);
      const me = new Desk("a");
      const you = new Desk("b");
      const meant = addShuffled(me, layOut(roll), roll);
      me.save(you);
      assert.deepEqual(orderOn(me), meant, `seed ${seed}`);
      assert.deepEqual(orderOn(you), meant, `seed ${seed}`);
    }
  });
}

for (const [name, layOut] of Object.entries(TIDY)) {
  test(`${name}: moving, inserting and deleting do what they do to a list, and writing stays on its page`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const roll = dice(seed);
      const desk = new Desk("a");
      const meant = layOut(roll);
      const list = addShuffled(desk, meant, roll);
      const writing = meant.map((page, at) => {
        const frame = list[at] ?? "";
        const key = addText(desk, page.x + page.width / 2, page.y + page.height / 2);
        return { key, frame, offset: offsetOf(desk, key, frame) };
      });
      for (let step = 0; step < 8 && list.length > 1; step += 1) {
        const at = whole(roll, 0, list.length - 2);
        const key = list[at] ?? "";
        const next = list[at + 1] ?? "";
        const edit = pick(roll, ["down", "up", "insert", "append", "delete"]);
        if (edit === "down") movePage(desk.editor, key, 1);
        if (edit === "up") movePage(desk.editor, next, -1);
        if (edit === "down" || edit === "up") list.splice(at, 2, next, key);
        if (edit === "insert") list.splice(at + 1, 0, insertPage(desk.editor, key) ?? "refused");
        if (edit === "append") list.push(insertPage(desk.editor, list.at(-1) ?? "") ?? "refused");
        if (edit === "delete") deletePage(desk.editor, list.splice(at, 1)[0] ?? "");
        const where = `seed ${seed}, step ${step}, ${edit} at ${at}`;
        assert.deepEqual(orderOn(desk), list, where);
        assertApart(desk, where);
        for (const text of writing) {
          if (list.includes(text.frame)) assert.deepEqual(offsetOf(desk, text.key, text.frame), text.offset, where);
          else assert.equal(desk.scene.get(text.key), undefined, where);
        }
      }
    }
  });
}

test("a note in the margin moves and goes with its page, and a far note stays", () => {
  const desk = new Desk("a");
  const [first = "", second = ""] = addPdf(desk, 3);
  const near = addText(desk, 1000, 1300);
  const far = addText(desk, 5000, 1300);
  const offset = offsetOf(desk, near, second);
  const farCorner = cornerOf(desk, far);
  movePage(desk.editor, first, 1);
  assert.deepEqual(offsetOf(desk, near, second), offset);
  assert.equal(homesOf(desk.scene, pagesOf(desk.scene)).get(near)?.isInMargin, true);
  deletePage(desk.editor, second);
  assert.equal(desk.scene.get(near), undefined);
  assert.deepEqual(cornerOf(desk, far), farCorner);
});

test("an inserted page leaves the place of a deleted page free for Undo", () => {
  for (const after of [0, 1]) {
    const me = new Desk("a");
    const you = new Desk("b");
    const keys = addPdf(me, 4);
    deletePage(me.editor, keys[2] ?? "");
    const deletion = me.replica.seq;
    me.save(you);
    const blank = insertPage(you.editor, keys[after] ?? "");
    you.save(me);
    me.doAll([{ kind: "visibility", visible: false, seqs: [deletion] }]);
    assert.deepEqual(orderOn(me).toSorted(), [...keys, blank].toSorted());
    assertApart(me, `after page ${after + 1}`);
  }
});

test("an inserted page takes over no loose object", () => {
  const desk = new Desk("a");
  const [only = ""] = addPdf(desk, 1);
  const loose = addText(desk, 400, 2200);
  insertPage(desk.editor, only);
  assert.notEqual(homesOf(desk.scene, pagesOf(desk.scene)).get(loose)?.isInMargin, false);
});

test("two blank pages that were inserted at once can be moved apart", () => {
  const me = new Desk("a");
  const you = new Desk("b");
  const [first = ""] = addPdf(me, 2);
  me.save(you);
  for (const desk of [me, you]) insertPage(desk.editor, first);
  me.save(you);
  you.save(me);
  assert.deepEqual(orderOn(me), orderOn(you));
  movePage(me.editor, orderOn(me)[1] ?? "", 1);
  assertApart(me, "after the move");
});

test("a frame takes the frames within it along, and those move only within it", () => {
  const desk = new Desk("a");
  const left = addPage(desk, { x: 0, y: 0, width: 900, height: 500 });
  const inner = addPage(desk, { x: 50, y: 50, width: 200, height: 200 });
  const right = addPage(desk, { x: 1000, y: 0, width: 900, height: 500 });
  /** @type {string[]} */
  const said = [];
  desk.editor.addEventListener("say", (event) => said.push(/** @type {CustomEvent} */ (event).detail));
  movePage(desk.editor, left, 1);
  movePage(desk.editor, inner, -1);
  assert.deepEqual(orderOn(desk), [right, left, inner]);
  assert.deepEqual(said, ["Page 1 is now page 2.", "This is already the first page within page 2."]);
});

test("CSV follows the order, and says where a label differs from it", () => {
  const desk = new Desk("a");
  const [first = ""] = addPdf(desk, 3);
  for (const [at, text] of ["one", "two", "three"].entries()) addText(desk, 900, at * 1233 + 500, text);
  movePage(desk.editor, first, 1);
  const rows = csvOf(sectionsOf(desk.drawn(), desk.scene, new Map())).split("\r\n");
  assert.deepEqual(rows.slice(1, 4), [
    '"Page 1 (labelled “Page 2”)","two","",0',
    '"Page 2 (labelled “Page 1”)","one","",0',
    '"Page 3","three","",0',
  ]);
});
