// Whatever a file holds is on the board afterwards, or in the report.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { importAny } from "../../web/liveboard/formats/import.js";
import { EXCALIDRAW } from "../../web/liveboard/formats/known_fields.js";

const TYPES = "../../node_modules/@excalidraw/excalidraw/dist/types/excalidraw/element/types.d.ts";
const BOX = { id: "box", type: "rectangle", x: 0, y: 0, width: 100, height: 100 };
const STROKE = {
  ...BOX,
  type: "freedraw",
  strokeWidth: 1,
  points: [
    [0, 0],
    [50, 100],
    [100, 0],
  ],
};
const ARROW = {
  id: "arrow",
  type: "arrow",
  x: 300,
  y: 50,
  points: [
    [0, 0],
    [-190, 0],
  ],
  endBinding: { elementId: "box", focus: 0, gap: 10 },
};
const LABEL = { type: "text", x: 0, y: 0, text: "label", fontSize: 20, containerId: "box" };
const LONG = Array.from({ length: 4100 }, (_, at) => [at, 0]);
const MARK = { kind: "shape", form: "arrow", color: 0, size: 8, opacity: 100, fill: 0, x0: 0, y0: 0, x1: 80, y1: 80 };

function read(file) {
  const { bodies, skipped } = importAny(JSON.stringify(file), (text, size) => (text.length * size) / 2);
  return { bodies, lost: skipped.map(({ what }) => what) };
}
const excalidraw = (...elements) => ({ type: "excalidraw", version: 2, elements });
const tldraw = (...records) => ({
  tldrawFileFormatVersion: 1,
  records: [{ typeName: "page", id: "page", name: "Page 1" }, ...records],
});
const own = (marks, more) => ({ format: "liveboard-board-1", marks, ...more });
function shape(props, more) {
  return {
    typeName: "shape",
    id: "a",
    type: "geo",
    parentId: "page",
    x: 0,
    y: 0,
    meta: {},
    props: { geo: "rectangle", size: "m", w: 9, h: 9, ...props },
    ...more,
  };
}

test("an arrow stays connected to a stroke and to an embedded page", () => {
  for (const target of [STROKE, { ...BOX, type: "embeddable", link: "https://example.com" }]) {
    const { bodies, lost } = read(excalidraw(target, ARROW));
    assert.equal(bodies.at(-1).set.end.of, bodies[0].id);
    assert.ok(!lost.some((what) => what.includes("connections")));
  }
});

test("every field in Excalidraw's own types is known", () => {
  const types = readFileSync(new URL(TYPES, import.meta.url), "utf8");
  const elements = types.match(/type _?Excalidraw\w*Element(Base)? = [^;]*\{\n[\s\S]*?\n\}/g).join("\n");
  const fields = [...elements.matchAll(/^ {4}(\w+)\??:/gm)].map(([, name]) => name);
  assert.ok(fields.length > 45);
  assert.deepEqual(
    fields.filter((name) => !EXCALIDRAW.element.has(name)),
    [],
  );
});

test("every part of a locked object is locked", () => {
  const parts = read(excalidraw({ ...STROKE, points: LONG, locked: true })).bodies;
  const members = read(
    tldraw(shape({}, { id: "g", type: "group", isLocked: true }), shape({}, { parentId: "g" })),
  ).bodies;
  assert.deepEqual(
    [...parts, ...members].map(({ set }) => set.locked),
    [1, 1, 1],
  );
});

test("an unknown setting costs only itself", () => {
  const { bodies, lost } = read(own([{ ...MARK, set: { glow: 3 } }]));
  assert.equal(bodies.length, 1);
  assert.deepEqual(lost, ['the unknown field "glow"']);
});

const linked = { type: "doc", content: [{ type: "text", text: "a", marks: [{ type: "link" }] }] };
const tied = { ...MARK, set: { end: { of: "gone", x: 0, y: 0 } } };
const REPORTS = [
  [excalidraw({ ...BOX, seed: 4, future: null, customData: {} }, LABEL, ARROW), []],
  [excalidraw({ ...BOX, isDeleted: true }, ARROW), []],
  [excalidraw({ ...BOX, x: "10" }), ["damaged elements"]],
  [excalidraw(ARROW), ["connections to groups, labels or missing objects"]],
  [
    excalidraw({ ...BOX, type: "cloud" }, ARROW),
    ["elements of the type cloud", "connections to groups, labels or missing objects"],
  ],
  [excalidraw(BOX, { ...ARROW, points: LONG }), ["heads, labels and connections of very long lines"]],
  [excalidraw(STROKE, LABEL), ["labels as free texts"]],
  [excalidraw({ ...BOX, link: "https://a.example" }, { ...LABEL, link: "https://b.example" }), ["links of labels"]],
  [excalidraw({ ...BOX, customData: { ticket: 7 } }), ["data of other programs"]],
  [{ ...excalidraw({ ...BOX, label: { text: "a" } }), comments: ["a"] }, ['the unknown fields "comments", "label"']],
  [{ type: "excalidrawlib", libraryItems: [{ name: "Box", elements: [BOX] }] }, ["names of library items"]],
  [tldraw(shape({}), { typeName: "camera", id: "c" }), []],
  [tldraw({ typeName: "page", id: "two", name: "Homework" }), ["names of pages"]],
  [tldraw({ typeName: "comment", id: "c" }), ["records of the type comment"]],
  [tldraw({ typeName: "binding", type: "sticker" }), ["connections of the type sticker"]],
  [
    tldraw(shape({ altText: "a", glow: 1 }, { meta: { a: 1 } })),
    ["data of other programs", "descriptions of images", 'the unknown field "glow"'],
  ],
  [tldraw(shape({ richText: linked })), ["links inside texts", "text formatting"]],
  [tldraw(shape({}), shape({}, { id: "b", parentId: "a" })), ["attachment of objects to other shapes"]],
  [
    tldraw(shape({ start: { x: 0, y: 0 }, end: { x: 9, y: 9, boundShapeId: "gone" } }, { type: "arrow" })),
    ["connections to groups, labels or missing objects"],
  ],
  [own([MARK], { title: "a", rev: 1, polls: [] }), []],
  [own([tied]), ["connections to groups, labels or missing objects"]],
  [own([tied], { lacks: ["connections"] }), []],
  [own([{ ...MARK, colour: 1 }], { pages: [1] }), ['the unknown fields "pages", "colour"']],
  [
    own([MARK], { polls: [{ ballots: [{ of: "gone", person: "a" }, 7] }] }),
    ["votes for missing objects", "unreadable votes"],
  ],
];

for (const [at, [file, report]] of REPORTS.entries()) {
  test(`file ${at} reports ${report.join(" and ") || "nothing"}`, () => assert.deepEqual(read(file).lost, report));
}
