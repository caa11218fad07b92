import assert from "node:assert/strict";
import { test } from "node:test";

import { csvOf, draftOfCsv } from "../../web/frontrow/office/static/plan/csv.js";
import { EditorState } from "../../web/frontrow/office/static/plan/editor-state.js";
import { draftOf, emptyDraft, planOf } from "../../web/frontrow/office/static/plan/draft.js";
import { bendOf, bendRow, clearOf, drawnRows, leftToRight } from "../../web/frontrow/office/static/plan/layout.js";
import { labels, numbers } from "../../web/frontrow/office/static/plan/numbering.js";

const STAGE = { x: 0, y: 0 };

/** Two rows of four, drawn in front of a stage. */
function drawn() {
  const desk = new EditorState();
  const rows = drawnRows({ start: { x: -1, y: 5 }, end: { x: 1, y: 5 }, stage: STAGE, seat_m: 0.6, rows: 2, row_m: 1, bend: 0 });
  desk.addRows(rows, { section: "Parterre", tier: "standard" });
  return desk;
}

const near = (a, b) => Math.abs(a - b) < 0.01;

test("labels go on in every script, without those that are left out", () => {
  assert.deepEqual(labels(3, "9"), ["9", "10", "11"]);
  assert.deepEqual(labels(3, "Y", "Z"), ["Y", "AA", "AB"]);
  assert.deepEqual(labels(4, "H", "I O"), ["H", "J", "K", "L"]);
  assert.deepEqual(labels(3, "И", ""), ["И", "К", "Л"]);
  assert.deepEqual(labels(2, "٩"), ["٩", "١٠"]);
  assert.deepEqual(labels(4, "い ろ は"), ["い", "ろ", "は", "に"]);
  assert.deepEqual(labels(3, "A09"), ["A09", "A10", "A11"]);
});

test("seats are numbered to either side, or from the middle", () => {
  assert.deepEqual(numbers("right", 3, 2, "1", "2"), ["1", "3", "4"]);
  assert.deepEqual(numbers("left", 3, 2, "1"), ["3", "2", "1"]);
  assert.deepEqual(numbers("odd-left", 6, 3, "1"), ["5", "3", "1", "2", "4", "6"]);
  assert.deepEqual(numbers("odd-right", 5, 2, "1"), ["4", "2", "1", "3", "5"]);
});

test("drawn rows lie behind each other and are numbered as the audience sees them", () => {
  const { seats } = drawn().draft;
  assert.deepEqual(seats.map(({ row, number }) => row + number).join(" "), "A1 A2 A3 A4 B1 B2 B3 B4");
  assert.ok(near(seats[0].x, -1) && near(seats[3].x, 0.8) && near(seats[4].y, 6));
  // In front of a stage at the bottom, left is on the other side.
  const turned = leftToRight([{ x: 0, y: 0 }, { x: 1, y: 0 }], { x: 0.5, y: 5 });
  assert.equal(turned[0].x, 1);
});

test("a curved row keeps its ends and its aisle", () => {
  const row = [0, 0.5, 1, 2.5, 3, 3.5].map((x) => ({ x, y: 5 }));
  bendRow(row, 0.4, { x: 1.75, y: 0 });
  assert.ok(near(row[0].x, 0) && near(row[0].y, 5) && near(row[5].x, 3.5));
  assert.ok(row[2].y > 5.3);
  const [before, aisle] = [Math.hypot(row[1].x - row[0].x, row[1].y - row[0].y), Math.hypot(row[3].x - row[2].x, row[3].y - row[2].y)];
  assert.ok(aisle > 2.5 * before);
  assert.ok(near(bendOf([{ x: 0, y: 5 }, { x: 1, y: 5.3 }, { x: 2, y: 5 }], { x: 1, y: 0 }), 0.3));
});

test("every change can be taken back and made again", () => {
  const desk = drawn();
  desk.widen("row");
  desk.number("odd-left", "1", "");
  assert.equal(desk.draft.seats[0].number, "3");
  desk.undo();
  assert.equal(desk.draft.seats[0].number, "1");
  assert.equal(desk.selected.size, 8);
  desk.redo();
  assert.equal(desk.draft.seats[0].number, "3");
  desk.remove();
  assert.equal(desk.draft.seats.length, 0);
  desk.undo();
  assert.equal(desk.draft.seats.length, 8);
});

test("copies are further rows, and an aisle pushes the rest of the row on", () => {
  const desk = drawn();
  desk.copy();
  assert.deepEqual([...new Set(desk.draft.seats.map(({ row }) => row))], ["A", "B", "C", "D"]);
  const [, second, third] = desk.draft.seats;
  desk.select([second]);
  const before = third.x;
  desk.openAisles(1.2);
  assert.ok(near(third.x, before + 1.2) && near(second.x, -0.4));
});

test("rows are named from the stage on", () => {
  const desk = drawn();
  desk.nameRows("10", "");
  assert.deepEqual([...new Set(desk.draft.seats.map(({ row }) => row))], ["10", "11"]);
});

test("a plan comes out of the editor as it went in", () => {
  const seats = [{ number: "1", x: -0.5, y: 5, aisle_after: true }, { number: "2", x: 0.5, y: 5, kind: "accessible" }];
  const back = { label: "B", tier: "p2", seats: [{ number: "1", x: 0, y: 6, blocked: true }] };
  const plan = {
    ...{ format: "frontrow-venue/1", name: "Œuvre", currency: "JPY", stage: { x: 0, y: 2 } },
    tiers: [{ code: "p1", name: "1ʳᵉ", price: 8800 }, { code: "p2", name: "2ᵉ", price: 0 }],
    sections: [{ name: "Parterre", tier: "p1", rows: [{ label: "A", seats }, back] }],
    areas: [{ name: "Floor", tier: "p2", capacity: 40, x: 0, y: 9 }],
  };
  assert.deepEqual(planOf(draftOf(plan)), plan);
});

test("a row that is a line has its seats", () => {
  const line = { count: 3, first: 5, start: { x: 0, y: 1 }, end: { x: 1, y: 1 } };
  const draft = draftOf({ name: "Hall", tiers: [{ code: "a", name: "A", price: 1 }], sections: [{ name: "Main", tier: "a", rows: [{ label: "A", line }] }] });
  assert.deepEqual(draft.seats.map(({ number, x }) => [number, x]), [["5", 0], ["6", 0.5], ["7", 1]]);
});

test("a table keeps seats and categories, whatever parts its cells", () => {
  const desk = drawn();
  desk.draft.seats[0].section = 'Loge "1", links';
  desk.draft.seats[1].kind = "accessible";
  const again = draftOfCsv(csvOf(desk.draft), desk.draft);
  assert.deepEqual(again.seats.map((seat) => [seat.section, seat.kind, seat.tier]), desk.draft.seats.map((seat) => [seat.section, seat.kind, seat.tier]));
  const german = draftOfCsv("Row;Number;Category\r\nA;1;Rang\r\nA;2;Rang\r\nB;1;Loge\r\n", emptyDraft());
  assert.deepEqual(german.tiers.map(({ code, name }) => [code, name]), [["rang", "Rang"], ["loge", "Loge"]]);
  // Without coordinates the rows are set out one behind the other.
  assert.ok(german.seats[2].y > german.seats[0].y && german.seats[1].x > german.seats[0].x);
  assert.throws(() => draftOfCsv("a;b\n1;2", emptyDraft()), SyntaxError);
});

test("a seat keeps another category than its row in a plan and in a table", () => {
  const draft = draftOfCsv("row,number,category\nA,1,Pillar\nA,2,Gold\nA,3,Gold", emptyDraft());
  for (const again of [draftOf(planOf(draft)), draftOfCsv(csvOf(draft), draft)]) {
    assert.deepEqual(again.seats.map((seat) => seat.tier), ["pillar", "gold", "gold"]);
  }
});

test("new rows that would cover seats go behind them", () => {
  const hall = { stage: STAGE, seat_m: 0.6, row_m: 1 };
  const rowsAt = (x, y) => drawnRows({ start: { x, y }, end: { x: x + 2, y }, rows: 2, bend: 0, ...hall });
  const { seats } = drawn().draft;
  assert.deepEqual(clearOf(rowsAt(-1.3, 5.5), seats, hall), rowsAt(-1.3, 7));
  for (const free of [rowsAt(3, 5), rowsAt(-1, 2)]) assert.equal(clearOf(free, seats, hall), free);
});
