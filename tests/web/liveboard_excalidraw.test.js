import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32, deflateSync } from "node:zlib";

import { Replica } from "../../web/liveboard/client/replica.js";
import { withSettings } from "../../web/liveboard/client/settings.js";
import { Bindings } from "../../web/liveboard/geometry/bindings.js";
import { toExcalidraw } from "../../web/liveboard/formats/excalidraw/export.js";
import { importAny, textInPicture } from "../../web/liveboard/formats/import.js";

/** Letters as wide as half their height. @param {string} text @param {number} size */
const measure = (text, size) => [...text].length * size * 0.5;
const BASE = { x: 10, y: 20, width: 160, height: 80, angle: 0, strokeColor: "#1971c2", backgroundColor: "transparent", strokeWidth: 2, strokeStyle: "solid", opacity: 60 };
const PNG = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR4nGNgYGBgAAAABQABh6FO1AAAAABJRU5ErkJggg==";

/** @param {any[]} elements @param {object} [more] @returns {{bodies: any[], lost: Record<string, number>, images: any[], isLoose: boolean}} */
function taken(elements, more = {}) {
  const { bodies, skipped, ...rest } = importAny(JSON.stringify({ type: "excalidraw", version: 2, elements, ...more }), measure);
  return { bodies, lost: Object.fromEntries(skipped.map(({ what, count }) => [what, count])), ...rest };
}

test("shapes, lines and arrows become marks at their place, with their colours", () => {
  const line = { ...BASE, type: "arrow", points: [[0, 0], [100, 50]] };
  const { bodies, lost } = taken([
    { ...BASE, type: "rectangle", backgroundColor: "#a5d8ff" },
    { ...BASE, type: "ellipse", strokeColor: "transparent", backgroundColor: "#f00" },
    line,
    { ...line, type: "line" },
    { ...line, startArrowhead: "dot", endArrowhead: null },
    { ...line, points: [[0, 0], [100, 0], [100, 100]], endBinding: { elementId: "a" }, strokeStyle: "dashed", groupIds: ["g"] },
    { ...BASE, type: "diamond", groupIds: ["g"] },
    { ...BASE, type: "rectangle", id: "a", angle: Math.PI / 2, locked: true },
  ]);
  const box = { opacity: 60, size: 16, x0: 80, y0: 160, x1: 1360, y1: 800 };
  const path = { ...box, kind: "shape", color: 0x1971c2, fill: 0, x1: 880, y1: 560 };
  assert.deepEqual(bodies.slice(0, 5), [
    { ...box, kind: "shape", form: "rectangle", color: 0x1971c2, fill: 0xa5d8ff + 1 },
    { ...box, kind: "shape", form: "ellipse", color: 0xff0000, fill: 0xff0000 + 1, set: { attachments: [{ key: "style", value: '{"noOutline":true}' }] } },
    { ...path, form: "arrow" },
    { ...path, form: "line" },
    { ...path, form: "arrow", set: { heads: 1 } },
  ]);
  const [bent, diamond, turned] = bodies.slice(5);
  assert.deepEqual(bent.set, { points: [80, 160, 880, 160, 880, 960], dash: 1, groupName: "g", end: { of: "a", x: 500, y: 500 } });
  assert.deepEqual([diamond.set.points.slice(0, 4), diamond.set.groupName], [[720, 160, 1360, 480], "g"]);
  assert.deepEqual([turned.id, turned.set], ["a", { turn: 9000, locked: 1 }]);
  assert.deepEqual(lost, { "special arrowheads": 1 });
});

test("words come in what holds them, free ones in the middle of where they stood", () => {
  const text = { ...BASE, type: "text", text: "Yes", fontSize: 20, textAlign: "center", opacity: 100 };
  const [arrow, ...others] = taken([{ ...BASE, type: "arrow", id: "arrow", points: [[0, 0], [9, 0]] }, { ...text, containerId: "arrow" }]).bodies;
  assert.deepEqual([arrow.set, others], [{ words: "Yes", letters: 160 }, []]);
  const [words] = taken([text]).bodies;
  assert.deepEqual([words.x + measure("Yes", 160) / 2, Math.round(words.y + 0.65 * 160)], [90 * 8, 60 * 8]);
  assert.deepEqual(taken([{ ...text, text: `${"word\n".repeat(2000)}end` }]).bodies.map((each) => each.text).join("\n"), `${"word\n".repeat(2000)}end`);
});
test("freehand becomes strokes; what is deleted, broken or unknown does not come", () => {
  const line = { ...BASE, type: "freedraw" };
  const { bodies, lost } = taken([
    { ...line, points: [[0, 0], [1.5, -2]], pressures: [0.5, 1], simulatePressure: false },
    { ...line, points: [[0, 0], [4, 0]], pressures: [], simulatePressure: true, angle: Math.PI / 2, strokeColor: "#f00" },
    { ...line, points: [[0, 0]], isDeleted: true },
    { ...line, points: Array.from({ length: 9000 }, (_, at) => [at, 0]), simulatePressure: true },
    { ...line, points: [[0, 0], [Number.MAX_VALUE, 0]] },
    { ...line, points: [null, 3] }, { ...line, points: null }, { type: "hologram" }, null,
  ]);
  assert.deepEqual([...bodies[0].points], [80, 160, 92, 144]);
  assert.deepEqual([[...bodies[0].pressures], bodies[0].color, bodies[0].size, bodies[0].opacity], [[128, 255], 0x1971c2, 68, 60]);
  assert.deepEqual([[...bodies[1].points], bodies[1].color], [[96, 144, 96, 176], 0xff0000], "turned about its middle");
  assert.equal(bodies.length, 5);
  assert.deepEqual([bodies[2].points.at(-2), bodies[3].points[0], bodies[4].points.at(-2)], [3999, 3999, 8999].map((x) => (x + 10) * 8));
  assert.deepEqual(lost, { "damaged elements": 3, "elements of the type hologram": 1, "invalid or oversized marks": 1 });
});

test("images come with their files, frames as boxes with names, libraries side by side", () => {
  const image = { ...BASE, type: "image", fileId: "f" };
  const { bodies, images, lost } = taken([image, { ...image, fileId: "none" }, { ...BASE, type: "frame", name: "Plan" }], { files: { f: { dataURL: `data:image/png;base64,${PNG}` } } });
  assert.deepEqual([bodies.map((each) => each.kind), images[0].bytes.length, bodies[0].sha256], [["image", "shape"], bodies[0].fileBytes, images[0].sha256]);
  assert.deepEqual(bodies[1].set, { frame: 1, words: "Plan", letters: 112 });
  assert.deepEqual(lost, { "images that are not in the file": 1 });
  const item = { elements: [{ ...BASE, type: "rectangle" }] };
  for (const library of [{ libraryItems: [item, item] }, { library: [item.elements, item.elements] }]) {
    const { bodies: boxes, isLoose } = importAny(JSON.stringify({ type: "excalidrawlib", ...library }), measure);
    assert.deepEqual([isLoose, ...boxes.map((each) => /** @type {any} */ (each).x0)], [true, 0, 1600]);
  }
});

test("the drawing is found in exported pictures", async () => {
  const scene = JSON.stringify({ type: "excalidraw", elements: [], note: "é" });
  const letters = (/** @type {Uint8Array} */ bytes) => String.fromCharCode(...bytes);
  const packed = JSON.stringify({ version: "1", encoding: "bstring", compressed: true, encoded: letters(deflateSync(scene)) });
  const plain = JSON.stringify({ version: "1", encoding: "bstring", compressed: false, encoded: letters(new TextEncoder().encode(scene)) });
  const chunk = (/** @type {string} */ name, /** @type {string} */ data) => {
    const body = Buffer.from(name + data, "latin1");
    const [size, sum] = [Buffer.alloc(4), Buffer.alloc(4)];
    size.writeUInt32BE(data.length);
    sum.writeUInt32BE(crc32 ? crc32(body) : 0);
    return Buffer.concat([size, body, sum]);
  };
  const png = (/** @type {string} */ text) => Buffer.concat([Buffer.from(PNG, "base64").subarray(0, 33), chunk("tEXt", "Title\0x"), chunk("tEXt", `application/vnd.excalidraw+json\0${text}`), chunk("IEND", "")]);
  const svg = (/** @type {string} */ payload, /** @type {number} */ version) =>
    Buffer.from(`<svg><!-- payload-type:application/vnd.excalidraw+json --><!-- payload-version:${version} --><!-- payload-start -->${payload}<!-- payload-end --></svg>`);
  for (const picture of [png(packed), png(plain), png(JSON.stringify({ type: "excalidraw", elements: [], note: "e" })), svg(btoa(packed), 2), svg(Buffer.from(scene).toString("base64"), 1)]) {
    assert.equal(JSON.parse((await textInPicture(new Uint8Array(picture))) ?? "").type, "excalidraw");
  }
  assert.equal(await textInPicture(new Uint8Array(png(packed))), scene);
  assert.equal(await textInPicture(new Uint8Array(Buffer.from(PNG, "base64"))), null);
  assert.equal(await textInPicture(new Uint8Array(Buffer.from("<svg/>"))), null);
});

test("a board saved for Excalidraw comes back as it was", () => {
  const look = { color: 0x2468cf, size: 160, opacity: 80 };
  /** @type {any[]} */
  const bodies = [
    { kind: "shape", form: "ellipse", ...look, fill: 7, x0: 800, y0: 80, x1: 0, y1: 400 },
    { kind: "shape", form: "arrow", ...look, fill: 0, x0: 800, y0: 80, x1: 0, y1: 400 },
    { kind: "stroke", tool: "pen", ...look, size: 68, points: [8, 8, 16, 0, 0, 24], pressures: [0, 128, 255] },
    { kind: "text", form: "text", ...look, fill: 0, x: 80, y: 96, width: 0, text: "two\nlines" },
  ];
  const shown = bodies.map((body) => /** @type {any} */ ({ operation: body, dx: 0, dy: 0, color: body.color, size: body.size, opacity: body.opacity, fill: body.fill ?? null, removed: [] }));
  const back = importAny(JSON.stringify(toExcalidraw(shown, measure, new Map())), measure);
  assert.deepEqual(back.skipped, []);
  const [ellipse, ...others] = JSON.parse(JSON.stringify(back.bodies, (_, value) => (ArrayBuffer.isView(value) ? Array.from(/** @type {any} */ (value)) : value)));
  assert.deepEqual(ellipse, { ...bodies[0], x0: 0, x1: 800 });
  assert.deepEqual(others, bodies.slice(1));
  const note = /** @type {any} */ ({ ...shown[3], fill: 5, operation: { ...bodies[3], form: "note", width: 1600 } });
  const [paper, words] = toExcalidraw([note], measure, new Map()).elements;
  assert.deepEqual([words?.["containerId"], paper?.["boundElements"][0].id], [paper?.["id"], words?.["id"]]);
});

for (const [type, distance] of [["diamond", 51.5], ["ellipse", 72.8]]) {
  test(`${type}: fill, label and arrow survive both ways, and the arrow ends at the outline`, () => {
    const { bodies } = taken([
      { ...BASE, type, id: "a", x: -100, y: -100, width: 200, height: 200, backgroundColor: "#ffec99" },
      { ...BASE, type: "text", text: "Yes?", fontSize: 20, containerId: "a", strokeColor: "#ff0000", opacity: 100 },
      { ...BASE, type: "arrow", x: 300, y: 300, points: [[0, 0], [-9, -9]], endBinding: { elementId: "a" } },
    ]);
    const replica = new Replica(() => ({ site: "a".repeat(16), token: "" }));
    for (const body of withSettings(bodies, replica)) replica.make(body);
    const shown = [...replica.picture.shown()].map((mark) => new Bindings(measure).look(mark, replica.picture));
    assert.ok(Math.abs(shown[1].operation.x1 / 8 - distance) < 0.2);
    const [shape, label, arrow] = toExcalidraw(shown, measure, new Map()).elements;
    assert.deepEqual([shape.type, shape.backgroundColor, label.strokeColor], [type, "#ffec99", "#ff0000"]);
    assert.deepEqual(shape.boundElements.map(({ id }) => id), [label.id, arrow.id]);
  });
}

test("texts keep their room and their place, also in files that programs wrote", () => {
  const text = { ...BASE, type: "text", text: "eighteen letters..", fontSize: 20, fontFamily: 5, lineHeight: 1.25 };
  const [fitted] = taken([text]).bodies;
  assert.ok(measure(fitted.text, fitted.size) <= 8 * 170 && fitted.y < 8 * 22);
  assert.equal(taken([{ ...text, width: undefined, height: undefined }]).bodies.length, 1);
  const zone = { ...BASE, type: "rectangle", id: "zone", height: 600 };
  assert.deepEqual(taken([zone, { ...text, containerId: "zone" }]).lost, { fonts: 1, "labels as free texts": 1 });
  assert.deepEqual(taken([zone, { ...text, y: 308, containerId: "zone" }]).lost, { fonts: 1 });
});

test("an import names embedded pages, lost columns and groups that are too large", () => {
  const table = { ...BASE, type: "text", text: "id    int\nname  text", fontSize: 20, fontFamily: 3 };
  const { lost } = taken([{ ...BASE, type: "embeddable" }, table, ...Array(2049).fill({ ...BASE, type: "ellipse", groupIds: ["all"] })]);
  assert.deepEqual(Object.keys(lost), ["embedded pages", "columns of monospaced text", "grouping of more than 2048 objects"]);
});
