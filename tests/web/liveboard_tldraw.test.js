import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { importAny } from "../../web/liveboard/formats/import.js";

const read = (file) => importAny(JSON.stringify(file), (text, size) => (text.length * size) / 2);
const page = (id) => ({ typeName: "page", id });
const shape = (id, type, props, more) => ({ typeName: "shape", id, index: id, type, parentId: "page", x: 0, y: 0, props: { size: "m", ...props }, ...more });
const open = (...records) => read({ tldrawFileFormatVersion: 1, records: [page("page"), ...records] });
const BOX = { geo: "rectangle", w: 100, h: 50 };

test("shapes keep their labels and follow their parent's position and rotation", () => {
  const richText = { type: "doc", content: ["one", "two"].map((text) => ({ type: "paragraph", content: [{ type: "text", text }] })) };
  const [box] = open(shape("b", "geo", { ...BOX, richText }, { parentId: "a" }), shape("a", "group", {}, { x: 200, rotation: Math.PI / 2 })).bodies;
  assert.deepEqual([box.x0 / 8, box.y0 / 8, box.set.turn, box.set.words, box.set.groupName], [125, 25, 9000, "one\ntwo", "a"]);
});

test("arrows stay bound in old and new files", () => {
  const [start, anchor] = [{ x: 300, y: 0 }, { normalizedAnchor: { x: 1, y: 0.5 }, isPrecise: true }];
  const old = [shape("b", "arrow", { start, end: { ...anchor, boundShapeId: "a" } })];
  const recent = [shape("b", "arrow", { start, end: start }), { typeName: "binding", fromId: "b", toId: "a", props: { ...anchor, terminal: "end" } }];
  for (const records of [old, recent]) assert.deepEqual(open(shape("a", "geo", BOX), ...records).bodies[1].set.end, { of: "a", x: 1000, y: 500 });
});

test("all three encodings of a stroke give the same points", () => {
  const base64 = (hex) => Buffer.from(hex, "hex").toString("base64");
  for (const segment of [{ points: [{ x: 1, y: 2 }, { x: 2, y: 0 }] }, { points: base64("003c00400000004000000000") }, { path: base64("0000803f0000004000000000003c00c00000") }]) {
    assert.deepEqual([...open(shape("a", "draw", { segments: [segment] })).bodies[0].points], [8, 16, 16, 0]);
  }
});

test("pages lie side by side, and every loss is named", () => {
  const { bodies, skipped } = open(page("two"), shape("a", "geo", BOX), shape("b", "geo", BOX, { parentId: "two" }), shape("c", "video", BOX), shape("d", "draw", {}), shape("e", "geo", BOX, { parentId: "e" }));
  assert.ok(bodies[0].x1 < bodies[1].x0);
  assert.deepEqual(skipped.map(({ what }) => what), ["damaged elements", "shapes without a page", "elements of the type video"]);
  assert.throws(() => read({ document: { pages: {} } }), /tldraw 1/);
  assert.throws(() => read({ type: "excalidrawlib", library: 3 }), /damaged/);
});

test("a numbered list keeps its numbers", () => {
  const items = ["c", "d"].map((text) => ({ type: "listItem", content: [{ type: "paragraph", content: [{ type: "text", text }] }] }));
  const lists = [{ type: "orderedList", attrs: { start: 3 }, content: items }, { type: "bulletList", content: items }];
  const [box] = open(shape("a", "geo", { ...BOX, richText: { type: "doc", content: lists } })).bodies;
  assert.equal(box.set.words, "3. c\n4. d\n• c\n• d");
});

/** tldraw 5.1.1 wrote this file with `serializeTldrawJson`. Each of its twelve shapes has its own name as its label. */
const recorded = () => read(JSON.parse(readFileSync(new URL("saved_by_tldraw_5.tldr", import.meta.url), "utf8")));
const labelled = (bodies, words) => bodies.find(({ set }) => set?.words === words);

test("a file that tldraw wrote keeps its objects, connections, groups and locks", () => {
  const { bodies, skipped } = recorded();
  assert.equal(bodies.length, 23);
  assert.deepEqual(skipped.map(({ what }) => what), ["outlines of the shape check-box", "outlines of the shape oval"]);
  assert.deepEqual(bodies.flatMap(({ text }) => text ?? []), ["A note\nsecond line", "Plain text", "Turned"]);
  const { start, end } = labelled(bodies, "label").set;
  assert.deepEqual([start.of, end.of], ["shape:n", "shape:hexagon"]);
  assert.equal(bodies.filter(({ set }) => set?.groupName).length, 2);
  assert.ok(labelled(bodies, "inside").set.locked);
  // The pointer drew this stroke 280 pixels wide.
  const across = bodies.find(({ tool }) => tool === "pen").points.filter((_, at) => at % 2 === 0);
  assert.equal(Math.round((Math.max(...across) - Math.min(...across)) / 8), 280);
});

test("a label shows on a shape that is filled with the label's colour", () => {
  const colourOf = ({ color, set }) => JSON.parse(set.attachments?.find(({ key }) => key === "style").value ?? "{}").labelColor ?? color;
  const { bodies } = recorded();
  assert.equal(colourOf(labelled(bodies, "star")), 0xffffff);
  assert.equal(colourOf(labelled(bodies, "check-box")), 0x1d1b17);
});
