// What Undo and Redo bring back lands on its page, wherever that is by then. A rotated page covers no other page.

import assert from "node:assert/strict";
import test from "node:test";
import { arrange } from "../../web/liveboard/editor/arrange.js";
import { insertPage, movePage } from "../../web/liveboard/editor/page_edits.js";
import { middleOf } from "../../web/liveboard/geometry/boxes.js";
import { withGroups } from "../../web/liveboard/geometry/groups.js";
import { coveredBy, pagesOf } from "../../web/liveboard/geometry/page_order.js";
import { pick, TIDY } from "./liveboard_layouts.js";
import { LiveDesk, lesson } from "./liveboard_live_desk.js";
import { addPage, addShuffled, addText, cornerOf, offsetOf, orderOn, pageKeyOf, units } from "./liveboard_page_kit.js";
import { dice } from "./liveboard_ruler.js";

const SEEDS = Number(process.env.SEEDS ?? 12);
const ON_PAGE = { dx: 800, dy: 800 };

function writeOn(desk, frame) {
  const { x, y } = cornerOf(desk, frame);
  return addText(desk, x / 8 + 100, y / 8 + 100);
}

function rotate(desk, ...frames) {
  const keys = withGroups(desk.scene, frames);
  desk.editor.change(keys, (targets) => ({ kind: "arrange", targets, locked: 0 }));
  desk.editor.select(keys);
  arrange(desk.editor, "turn");
}

/** Each way takes an object from its place, and returns the turn that brings it back. */
const WAYS = {
  "a deletion": (desk, key) => {
    desk.editor.erase([key]);
    return () => desk.turn(true);
  },
  "an undone creation": (desk) => {
    desk.turn(true);
    return () => desk.turn(false);
  },
  "a drag off the page": (desk, key) => {
    desk.editor.select([key]);
    desk.editor.move(-units(50_000), 0);
    return () => desk.turn(true);
  },
  "a clearing": (desk) => {
    desk.doAll([{ kind: "clear", seen: [[desk.replica.identity.site, desk.replica.seq]] }]);
    return () => desk.turn(true);
  },
};

for (const layout of ["a PDF with pages of different sizes", "a grid"]) {
  for (const [name, takeAway] of Object.entries(WAYS)) {
    test(`${layout}: after ${name}, an object returns to its page whatever the pages did meanwhile`, () => {
      for (let seed = 1; seed <= SEEDS; seed += 1) {
        const roll = dice(seed);
        const teacher = new LiveDesk("a").follow();
        const pupil = new LiveDesk("b");
        const frame = pick(roll, addShuffled(teacher, TIDY[layout](roll), roll));
        const editPages = () => {
          pupil.save(teacher);
          const order = orderOn(teacher);
          const neighbours = [order.indexOf(frame) - 1, order.indexOf(frame)].map((at) => order.slice(0, -1)[at]);
          const key = pick(roll, neighbours.filter(Boolean));
          if (roll() < 0.6) movePage(teacher.editor, key, 1);
          else insertPage(teacher.editor, key);
          if (roll() < 0.2 && teacher.undoHistory.nextUndo.isPageEdit) teacher.turn(true);
          teacher.save(pupil);
        };
        teacher.save(pupil);
        const text = writeOn(pupil, frame);
        // The pupil has reloaded, so only the board knows where the text lay.
        pupil.save(teacher);
        pupil.follow();
        editPages();
        const bringBack = takeAway(pupil, text);
        editPages();
        editPages();
        bringBack();
        pupil.save(teacher);
        assert.deepEqual(offsetOf(teacher, text, frame), ON_PAGE, `seed ${seed}`);
      }
    });
  }
}

test("an Undo without a connection finds the page that was dragged meanwhile", () => {
  const teacher = new LiveDesk("a").follow();
  const pupil = new LiveDesk("b");
  const frame = addPage(teacher, { x: 0, y: 0, width: 400, height: 400 });
  const text = writeOn(teacher, frame);
  teacher.save(pupil);
  pupil.follow().editor.erase([text]);
  pupil.save(teacher);
  pupil.replica.isSynced = false;
  pupil.turn(true);
  teacher.editor.select([frame]);
  teacher.editor.move(units(900), 0);
  pupil.replica.isSynced = true;
  teacher.save(pupil);
  assert.deepEqual(offsetOf(pupil, text, frame), ON_PAGE);
});

test("an object that comes back rotates as its page has", () => {
  const { teacher, pupil, keys } = lesson();
  const [deleted, stayed] = [1, 2].map(() => writeOn(teacher, keys[1]));
  teacher.save(pupil);
  pupil.follow().editor.erase([deleted]);
  pupil.save(teacher);
  rotate(teacher, keys[1]);
  teacher.save(pupil);
  pupil.turn(true);
  const [one, other] = [deleted, stayed].map((key) => middleOf(pupil.scene.boxOf(key)));
  assert.ok(Math.hypot(one[0] - other[0], one[1] - other[1]) < 8, `${one} is not ${other}`);
  assert.equal(pupil.scene.get(deleted).features.values.turn, 9000);
});

test("an object that lay on no page comes back where it was", () => {
  const { teacher, pupil, keys } = lesson();
  const text = addText(pupil.follow(), 5000, 100);
  pupil.editor.erase([text]);
  pupil.save(teacher);
  movePage(teacher.editor, keys[0], 1);
  teacher.save(pupil);
  pupil.turn(true);
  assert.deepEqual(cornerOf(pupil, text), { x: units(5000), y: units(100) });
});

for (const [layout, pagesFor] of Object.entries(TIDY)) {
  test(`${layout}: rotated pages cover no other page, and keep their order and their contents`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const roll = dice(seed);
      const desk = new LiveDesk("a").follow();
      const frames = addShuffled(desk, pagesFor(roll), roll);
      const texts = frames.map((frame) => writeOn(desk, frame));
      const homes = texts.map((key) => pageKeyOf(desk, key));
      const boxes = () => pagesOf(desk.scene).map(({ box }) => box);
      for (let round = 0; round < 3; round += 1) {
        const before = boxes();
        rotate(desk, pick(roll, frames));
        const pages = pagesOf(desk.scene);
        assert.ok(!pages.some((page) => coveredBy(page, pages)), `seed ${seed}`);
        assert.deepEqual(orderOn(desk), frames, `seed ${seed}`);
        assert.deepEqual(
          texts.map((key) => pageKeyOf(desk, key)),
          homes,
          `seed ${seed}`,
        );
        desk.turn(true);
        assert.deepEqual(boxes(), before, `seed ${seed}`);
        desk.turn(false);
      }
    }
  });
}

test("all pages of a PDF rotate in their places, in one step", () => {
  const { teacher, keys } = lesson();
  const inMargin = addText(teacher, 900, 1100);
  for (const width of [1169, 827]) {
    rotate(teacher, ...keys);
    const boxes = pagesOf(teacher.scene).map(({ box }) => [Math.abs(box.x0), box.x1]);
    assert.deepEqual(boxes, Array(3).fill([0, units(width)]));
    assert.equal(cornerOf(teacher, inMargin).x, units(width + 73));
    assert.equal(pageKeyOf(teacher, inMargin), keys[0]);
    const titleRoom = pagesOf(teacher.scene)[1].box.y0 - teacher.scene.boxOf(keys[1]).y0;
    assert.ok(titleRoom < units(64), "the title lies on the page above");
  }
  teacher.turn(true);
  assert.ok(pagesOf(teacher.scene).every(({ box }) => box.x1 === units(1169)));
});
