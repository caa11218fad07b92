// What a person finds in sight and in a frame, and how votes leave a board and come back.

import assert from "node:assert/strict";
import { test } from "node:test";

import { exportBoard, importBoard } from "../../web/liveboard/client/board_file.js";
import { withSettings } from "../../web/liveboard/client/settings.js";
import { Picture } from "../../web/liveboard/core/picture.js";
import { add, duplicate, textOf } from "../../web/liveboard/editor/clipboard.js";
import { restoring } from "../../web/liveboard/editor/restore.js";
import { fitContent, seesContent } from "../../web/liveboard/editor/sight.js";
import { EraserTool } from "../../web/liveboard/editor/tools/eraser.js";
import { csvOf, sectionsOf } from "../../web/liveboard/formats/notes_export.js";
import { holds } from "../../web/liveboard/geometry/boxes.js";
import { withContents } from "../../web/liveboard/geometry/groups.js";
import { pollsForFile, pollsFromFile, restoringVote } from "../../web/liveboard/meeting/results.js";
import { pollOf, pollsOf, threadsOf } from "../../web/liveboard/meeting/state.js";
import { Desk } from "./liveboard_desk.js";

const STYLE = { color: 0, size: 16, opacity: 100, fill: 0 };
const note = (x, y, text = "note", more = {}) => ({
  kind: "text",
  form: "note",
  ...STYLE,
  fill: 9,
  x,
  y,
  width: 400,
  text,
  ...more,
});
const shape = (x0, y0, x1, y1, set = {}, form = "rectangle") => ({
  kind: "shape",
  form,
  ...STYLE,
  x0,
  y0,
  x1,
  y1,
  set,
});
const frame = (x0, y0, x1, y1, words = "") => shape(x0, y0, x1, y1, { frame: 1, words });
const ink = (...points) => ({ kind: "stroke", tool: "pen", ...STYLE, points, pressures: null });
const attach = (desk, key, value, ...marks) =>
  desk.doAll([{ kind: "attach", targets: desk.editor.idsOf(marks), key, value: JSON.stringify(value) }]);
const totals = (desk, poll = pollOf(desk.replica.picture)) =>
  Object.fromEntries([...poll.totals].map(([key, count]) => [desk.scene.get(key).operation.text, count]));

test("a frame holds what a person would say is in it", () => {
  const grouped = { set: { groupName: "g" } };
  const out = shape(100, 500, 2200, 500, { end: { of: "out", x: 500, y: 500 } }, "arrow");
  for (const [name, marks, count] of [
    ["a note over a corner", [note(1750, 1750)], 1],
    ["a note that only touches", [note(1900, 500)], 0],
    ["ink on the part that sticks out", [note(1750, 500), ink(2050, 600, 2100, 600)], 2],
    ["a background", [shape(-100, -100, 2100, 2100)], 0],
    ["a long line across", [ink(-4000, 900, 6000, 900)], 0],
    ["an overlapping frame", [frame(500, 0, 2500, 2000)], 0],
    ["a small frame with its note", [frame(1300, 0, 2500, 600), note(2050, 100)], 2],
    ["a group", [note(100, 100, "a", grouped), note(2100, 100, "b", grouped)], 2],
    ["an arrow that leads out", [note(2200, 300, "a", { id: "out" }), out], 0],
  ]) {
    const desk = new Desk("a");
    const [key] = desk.add(frame(0, 0, 2000, 2000), ...marks);
    assert.equal(withContents(desk.scene, [key]).size - 1, count, name);
  }
});

test("the eraser for parts takes only ink", () => {
  const desk = new Desk("a");
  const [line] = desk.add(ink(0, 200, 200, 200, 900, 200), note(0, 0), frame(200, 0, 900, 900));
  desk.editor.style.isPart = true;
  desk.hold([200, 200], [210, 200], {}, new EraserTool(desk.editor))();
  assert.deepEqual([desk.scene.size, desk.scene.get(line).removed], [3, [[1, 1]]]);
});

test("the eraser spares the surface beneath ink, and takes a bare one", () => {
  const file = { type: "image/png", sha256: "a".repeat(64), fileBytes: 9 };
  const picture = { kind: "image", ...file, x: 0, y: 0, width: 2000, height: 2000 };
  const filled = { ...shape(0, 0, 2000, 2000), fill: 9 };
  const [line, across] = [ink(900, 400, 900, 600), ink(900, -900, 900, 600)];
  for (const surface of [picture, filled, note(0, 0, "note", { width: 2000 }), frame(0, 0, 2000, 2000)]) {
    for (const [name, marks, from, to, left] of [
      ["from the ink", [surface, across], 900, 0, [0]],
      ["from beside the ink", [surface, across], 0, 900, [0]],
      ["just missing the ink", [surface, line], 0, 600, [0, 1]],
      ["past ink beside it", [ink(-500, 400, -500, 600), surface], -500, 300, [1]],
      ["at an arrow on it", [surface, shape(900, 400, 900, 600, {}, "arrow")], 0, 900, [0]],
      ["bare", [surface], 0, 900, []],
      ["with ink beneath it", [line, surface], 0, 900, []],
    ]) {
      const desk = new Desk("a");
      const keys = desk.add(...marks);
      desk.hold([from, 500], [to, 500], {}, new EraserTool(desk.editor))();
      const found = keys.flatMap((key, at) => (desk.scene.get(key) ? at : []));
      assert.deepEqual(found, left, `${surface.kind}, ${name}`);
    }
  }
});

test("the view finds the content between far strays, and none inside an empty frame", () => {
  const desk = new Desk("a");
  desk.add(frame(-90_000, -90_000, 90_000, 90_000), note(-900_000, 0), note(900_000, 900_000));
  const keys = desk.add(note(50_000, 50_000), note(51_000, 50_000), note(52_000, 50_000));
  assert.ok(!seesContent(desk.editor));
  fitContent(desk.editor);
  assert.ok(holds(desk.view.sight, desk.editor.stage.around(keys)) && desk.view.zoom === 1);
});

test("a copy hides no twin, and a frame's copy takes no neighbour's notes", () => {
  const desk = new Desk("a");
  for (let times = 0; times < 3; times += 1) add(desk.editor, [note(5000, 500)]);
  assert.equal(new Set(desk.drawn().map(({ operation }) => operation.x)).size, 3);
  desk.add(frame(0, 0, 4000, 2000));
  duplicate(desk.editor);
  assert.equal(withContents(desk.scene, desk.editor.selected).size, 1);
  assert.ok(holds(desk.view.sight, desk.editor.stage.around(desk.editor.selected)));
});

test("notes are listed once, under the smallest frame, by votes and then by rows", () => {
  const desk = new Desk("a");
  const [voted] = desk.add(
    note(0, 900, "top"),
    note(500, 0, "right"),
    note(0, 30, "left"),
    note(1300, 1300, "@in"),
    note(5000, 0, "out"),
  );
  desk.add(frame(1200, 1200, 1900, 1900), frame(0, 0, 2000, 2000, "+"));
  const rows = csvOf(sectionsOf(desk.drawn(), desk.scene, new Map([[voted, 2]])));
  assert.deepEqual(rows.replaceAll('"', "").split("\r\n").slice(1, -1), [
    "'+,top,,2",
    "'+,left,,0",
    "'+,right,,0",
    "Frame 2,'@in,,0",
    ",out,,0",
  ]);
});

function voted() {
  const desk = new Desk("a");
  const keys = desk.add(note(0, 0, "a"), note(500, 0, "b"), note(1000, 0, "c"));
  const vote = (at, count) => attach(desk, "vote", { poll: "p", person: "ada", count }, keys[at]);
  vote(0, 2);
  vote(1, 1);
  attach(desk, "poll", { id: "p", votes: 3, open: false });
  return { desk, keys, vote, picture: desk.replica.picture };
}

test("a file brings its votes, and leaves the board's own vote alone", () => {
  const { desk, picture } = voted();
  const file = exportBoard(picture, { polls: pollsForFile(picture, desk.drawn()) });
  const { bodies } = importBoard(JSON.stringify(file));
  for (const each of [new Desk("b"), desk]) {
    each.doAll([...withSettings(bodies, each.replica), ...pollsFromFile(file.polls, bodies, each.replica)]);
    for (const poll of [undefined, ...pollsOf(each.replica.picture)])
      assert.deepEqual(totals(each, poll), { a: 2, b: 1 });
  }
  for (const damaged of [7, [null], [{ ballots: [null, { of: "x" }] }]])
    desk.doAll(pollsFromFile(damaged, bodies, desk.replica));
  assert.equal(pollOf(picture).id, "p");
});

test("Restore brings a result back after its notes and ballots have changed", () => {
  const { desk, keys, vote, picture } = voted();
  const past = new Picture();
  for (const { operation } of desk.replica.unsaved) past.add(operation);
  assert.deepEqual(restoringVote(past, picture, []), []);
  desk.editor.erase([keys[0]]);
  vote(1, 0);
  vote(2, 3);
  attach(desk, "poll", {});
  const marks = restoring(desk.replica, past.shown());
  desk.doAll([...marks, ...restoringVote(past, picture, marks)]);
  assert.deepEqual(totals(desk), { a: 2, b: 1 });
});

test("no file holds a deleted comment, and the clipboard holds no comment", () => {
  const desk = new Desk("a");
  const [key] = desk.add(note(0, 0));
  const comment = (id, text) => attach(desk, "comment", { id, person: "ada", text }, key);
  const opened = (file) => {
    const other = new Desk("b");
    other.doAll(withSettings(importBoard(file).bodies, other.replica));
    return threadsOf(other.replica.picture).map(({ comments, isResolved }) => [comments.length, isResolved]);
  };
  const file = () => JSON.stringify(exportBoard(desk.replica.picture, {}));
  comment("1", "SECRET");
  comment("1");
  comment("2", "VISIBLE");
  attach(desk, "resolved", { seen: 2 }, key);
  assert.doesNotMatch(file(), /SECRET/);
  assert.deepEqual(opened(file()), [[1, true]]);
  comment("3", "LATER");
  assert.deepEqual(opened(file()), [[2, false]]);
  assert.doesNotMatch(textOf(desk.editor, desk.drawn()), /SECRET|VISIBLE/);

  const earlierFile = JSON.parse(file());
  earlierFile.marks[0].set.attachments = desk.replica.picture.get(key).features.said;
  assert.doesNotMatch(JSON.stringify(importBoard(JSON.stringify(earlierFile)).bodies), /SECRET/);
});
