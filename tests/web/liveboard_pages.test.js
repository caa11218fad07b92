// The order of pages and the edits of the list, against layouts that know their meant order.

import assert from "node:assert/strict";
import test from "node:test";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { chosen } from "../../web/liveboard/editor/clipboard.js";
import { cut } from "../../web/liveboard/editor/cutting.js";
import { deletePage, insertPage, movePage } from "../../web/liveboard/editor/page_edits.js";
import { csvOf, sectionsOf } from "../../web/liveboard/formats/notes_export.js";
import { sheetsOf } from "../../web/liveboard/formats/sheets.js";
import { withGroups } from "../../web/liveboard/geometry/groups.js";
import { homesOf } from "../../web/liveboard/geometry/page_contents.js";
import { placeForDocument } from "../../web/liveboard/geometry/page_layout.js";
import { pagesOf } from "../../web/liveboard/geometry/page_order.js";
import { notesOnOverlaps, notesOnSheets } from "../../web/liveboard/page/export_report.js";
import { Desk } from "./liveboard_desk.js";
import { LAYOUTS, pick, TIDY, whole } from "./liveboard_layouts.js";
import {
  addPage,
  addPdf,
  addShuffled,
  addText,
  cornerOf,
  make,
  messagesOf,
  offsetOf,
  orderOn,
  pageKeyOf,
  STYLE,
  units,
} from "./liveboard_page_kit.js";
import { dice } from "./liveboard_ruler.js";

const SEEDS = Number(process.env.SEEDS ?? 60);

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
  const said = messagesOf(desk);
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

for (const [name, layOut] of Object.entries(TIDY)) {
  test(`${name}: something far away leaves the order of the other pages alone`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const roll = dice(seed);
      const desk = new Desk("a");
      const keys = addShuffled(desk, layOut(roll), roll);
      for (let left = whole(roll, 0, 2); left > 0; left -= 1) insertPage(desk.editor, pick(roll, keys));
      const before = orderOn(desk);
      // A frame with exactly the edges of a PDF continues that PDF, so the new page is never flush with the others.
      const x = pick(roll, [-40_000, 10, 40_000]);
      const y = Math.abs(x) > 10 ? roll(-1500, 1500) : pick(roll, [-40_000, 40_000]);
      addPage(desk, { x, y, width: 827, height: roll(300, 6000), isSheet: roll() < 0.5 });
      const after = orderOn(desk).filter((key) => before.includes(key));
      assert.deepEqual(after, before, `seed ${seed}`);
    }
  });
}

test("pages that two people move to one place keep their pictures and their writing, and all are exported", () => {
  const me = new Desk("a");
  const you = new Desk("b");
  const keys = addPdf(me, 3);
  const texts = keys.map((_, at) => addText(me, 400, at * 1233 + 500));
  const pictures = pagesOf(me.scene).map((page) => keyOf(page.picture?.operation));
  me.save(you);
  movePage(me.editor, keys[0], 1);
  movePage(you.editor, keys[1], 1);
  me.save(you);
  you.save(me);
  const pages = pagesOf(me.scene);
  const sheets = sheetsOf(me.scene, pages, false);
  for (const [at, page] of pages.entries()) {
    const own = keys.indexOf(page.key);
    const shown = sheets[at].layers.flatMap(({ marks }) => marks.map(({ operation }) => keyOf(operation)));
    assert.deepEqual(shown, [pictures[own], texts[own]]);
  }
  assert.match(notesOnOverlaps(pages, [...me.scene.marks()]).join(), /pages 1 and 2 overlap/);
  movePage(me.editor, pages[0].key, 1);
  assertApart(me, "after the move");
  assert.deepEqual(notesOnOverlaps(pagesOf(me.scene), [...me.scene.marks()]), []);
  for (const [at, text] of texts.entries()) assert.deepEqual(offsetOf(me, text, keys[at]), { dx: 3200, dy: 4000 });
});

test("deleting a blank page leaves the page beneath it whole", () => {
  const desk = new Desk("a");
  const [first, last] = addPdf(desk, 2);
  const old = addText(desk, 400, 1500);
  deletePage(desk.editor, last);
  const deletion = desk.replica.seq;
  const blank = insertPage(desk.editor, first);
  const fresh = addText(desk, 400, 1600);
  desk.doAll([{ kind: "visibility", visible: false, seqs: [deletion] }]);
  const said = messagesOf(desk);
  deletePage(desk.editor, blank);
  assert.match(said.join(), /with 1 object\./);
  assert.ok(desk.scene.get(old) && pagesOf(desk.scene)[1].picture);
  assert.equal(desk.scene.get(fresh), undefined);
});

test("a note stays with the page that it lies beside when a wider page comes next to it", () => {
  const desk = new Desk("a");
  const [first] = addPdf(desk, 2);
  const wide = addPage(desk, { x: 0, y: 2466, width: 1169, height: 827, isSheet: true });
  const near = addText(desk, 1150, 1100);
  const far = addText(desk, 1900, 1100);
  movePage(desk.editor, wide, -1);
  assert.equal(pageKeyOf(desk, near), first);
  assert.equal(pageKeyOf(desk, far), undefined);
});

test("a move says when a note from below its page comes to lie on another", () => {
  const desk = new Desk("a");
  const [, last] = addPdf(desk, 2);
  addText(desk, 400, 2700);
  const said = messagesOf(desk);
  movePage(desk.editor, last, -1);
  assert.match(said.join(), /now belong to page 2 \(1\)/);
});

test("an arrow between two pages is no part of a page that it passes", () => {
  const desk = new Desk("a");
  const [, middle] = addPdf(desk, 3);
  const box = (/** @type {number} */ y) => ({ ...STYLE, kind: "shape", x0: 3000, y0: y, x1: 3500, y1: y + 500 });
  const [start, end] = ["from", "to"].map((of) => ({ of, x: 500, y: 500 }));
  const [, , arrow] = make(desk, [
    { ...box(8000), form: "rectangle", id: "from" },
    { ...box(21_000), form: "rectangle", id: "to" },
    { ...box(0), form: "arrow", set: { start, end } },
  ]);
  const sheets = sheetsOf(desk.scene, pagesOf(desk.scene), false);
  const showing = sheets.map(({ layers }) => layers[0].marks.includes(desk.scene.get(arrow)));
  assert.deepEqual(showing, [true, false, true]);
  assert.deepEqual(notesOnSheets(sheets).slice(0, 1), [
    "Arrows between two pages end at the edges of their pages (1).",
  ]);
  deletePage(desk.editor, middle);
  assert.ok(desk.scene.get(arrow));
});

test("a copy and a cut of a page include its margin", () => {
  const desk = new Desk("a");
  const [first] = addPdf(desk, 2);
  const note = addText(desk, 1000, 500);
  const other = addText(desk, 1000, 1800);
  desk.editor.select(withGroups(desk.scene, [first]));
  desk.editor.change(desk.editor.selected, (targets) => ({ kind: "arrange", targets, locked: 0 }));
  const marks = chosen(desk.editor);
  assert.ok(marks.includes(desk.scene.get(note)));
  cut(desk.editor, marks);
  assert.equal(desk.scene.get(note), undefined);
  assert.ok(desk.scene.get(other));
});

test("the margins of a further PDF and of the one before it do not meet", () => {
  const desk = new Desk("a");
  addPdf(desk, 1);
  const [x] = placeForDocument(desk.scene, pagesOf(desk.scene), units(1169));
  assert.ok(x - units(1169) > units(2 * 827));
});

test("selected slides get a sheet each, and an inserted slide looks like its neighbour", () => {
  const desk = new Desk("a");
  const set = { frame: 1, words: "Slide 1", letters: 320 };
  const [slide] = make(desk, [
    { kind: "shape", form: "rectangle", ...STYLE, size: 16, x0: 0, y0: 0, x1: 7680, y1: 4320, set },
  ]);
  const blank = desk.scene.get(insertPage(desk.editor, slide));
  assert.deepEqual([blank.size, blank.features.values.letters], [16, 320]);
  const kinds = () => sheetsOf(desk.scene, pagesOf(desk.scene), true).map(({ kind }) => kind);
  assert.deepEqual(kinds(), ["frame", "frame"]);
  addText(desk, 0, 2000);
  assert.deepEqual(kinds(), ["board", "frame", "frame"]);
});
