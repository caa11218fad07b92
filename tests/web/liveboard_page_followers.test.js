// Work stays with its page through Undo, Redo, typing, and time without a connection.

import assert from "node:assert/strict";
import test from "node:test";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { draftOf } from "../../web/liveboard/editor/editor_state.js";
import { deletePage, insertPage, movePage } from "../../web/liveboard/editor/page_edits.js";
import { onTodaysPages, sceneOf } from "../../web/liveboard/geometry/page_past.js";
import { pick, TIDY } from "./liveboard_layouts.js";
import { LiveDesk, lesson } from "./liveboard_live_desk.js";
import {
  addShuffled,
  addText,
  cornerOf,
  messagesOf,
  offsetOf,
  orderOn,
  pageKeyOf,
  STYLE,
} from "./liveboard_page_kit.js";
import { dice } from "./liveboard_ruler.js";

const SEEDS = Number(process.env.SEEDS ?? 20);

for (const name of ["a PDF with pages of different sizes", "a grid"]) {
  test(`${name}: Undo and Redo of page edits leave later work on its own page, or on none`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const roll = dice(seed);
      const teacher = new LiveDesk("a").follow();
      const pupil = new LiveDesk("b");
      addShuffled(teacher, TIDY[name](roll), roll);
      const writing = [];
      const write = () => {
        teacher.save(pupil);
        for (const frame of orderOn(pupil)) {
          const { x, y } = cornerOf(pupil, frame);
          writing.push({ frame, key: addText(pupil, x / 8 + 100, y / 8 + 100) });
        }
        pupil.save(teacher);
      };
      for (let edit = 0; edit < 3; edit += 1) {
        const key = pick(roll, orderOn(teacher).slice(0, -1));
        if (roll() < 0.5) movePage(teacher.editor, key, 1);
        else insertPage(teacher.editor, key);
        write();
      }
      for (const isUndo of [true, true, false, true, true, false, false, false]) {
        teacher.turn(isUndo);
        for (const { frame, key } of writing) {
          if (teacher.scene.get(frame))
            assert.deepEqual(offsetOf(teacher, key, frame), { dx: 800, dy: 800 }, `seed ${seed}`);
          else assert.equal(pageKeyOf(teacher, key), undefined, `seed ${seed}`);
        }
        write();
      }
    }
  });
}

test("undoing an insertion tells both people where the work on that page is", () => {
  const { teacher, pupil, keys } = lesson();
  pupil.follow();
  insertPage(teacher.editor, keys[0]);
  teacher.save(pupil);
  addText(pupil, 400, 1500);
  pupil.save(teacher);
  const said = [teacher, pupil].map(messagesOf);
  teacher.turn(true);
  teacher.save(pupil);
  for (const messages of said) assert.match(messages.join(), /is kept/);
});

test("offline work on a deleted page is kept apart, and returns with the page", () => {
  const { teacher, pupil, keys } = lesson();
  pupil.follow();
  const text = addText(pupil, 400, 2200);
  const said = messagesOf(pupil);
  deletePage(teacher.editor, keys[1]);
  teacher.save(pupil);
  assert.equal(pageKeyOf(pupil, text), undefined);
  assert.deepEqual(said, ["Your page was deleted. What you wrote on it is kept to the left of the pages."]);
  teacher.turn(true);
  teacher.save(pupil);
  assert.deepEqual(offsetOf(pupil, text, keys[1]), { dx: 3200, dy: 8 * (2200 - 1233) });
});

test("offline work finds its moved page after the board was closed", () => {
  const { teacher, pupil, keys } = lesson();
  const later = new LiveDesk("c");
  const operations = teacher.replica.saved.entries.map(({ bytes }) => ({ receipt: "", bytes }));
  later.replica.receive({ type: "committed", rev: 1, operations });
  for (const shown of later.replica.picture.shown()) later.scene.put(keyOf(shown.operation), shown);
  pupil.follow();
  const text = addText(pupil, 400, 1500);
  later.stored = pupil.stored;
  movePage(teacher.editor, keys[1], 1);
  teacher.save(later);
  pupil.save(later);
  later.follow();
  assert.equal(pageKeyOf(later, text), keys[1]);
  assert.equal(later.stored, "");
});

test("a field that has no letter yet is carried with its page", () => {
  const { teacher, pupil, keys } = lesson();
  pupil.follow();
  pupil.editor.draft = [draftOf({ kind: "text", form: "note", ...STYLE, x: 800, y: 12_000, width: 1600, text: "" })];
  const shifts = [];
  pupil.editor.addEventListener("carried", (event) => shifts.push(event.detail));
  insertPage(teacher.editor, keys[0]);
  teacher.save(pupil);
  assert.deepEqual(shifts, [{ dx: 0, dy: 8 * 1233 }]);
});

test("a pupil's Restore under the limit puts old work where its page is today", () => {
  const { teacher, keys } = lesson();
  const text = addText(teacher, 400, 500);
  const old = [...teacher.scene.marks()];
  movePage(teacher.editor, keys[0], 1);
  const { measure } = teacher.scene;
  const wanted = sceneOf(
    onTodaysPages(old, teacher.replica.picture, measure, () => true),
    measure,
  );
  assert.deepEqual(wanted.boxOf(text), teacher.scene.boxOf(text));
});
