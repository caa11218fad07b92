// An arrow ends where it was dropped inside a picture or a large shape, and snaps to an outline only near that outline.

import assert from "node:assert/strict";
import test from "node:test";
import { duplicate } from "../../web/liveboard/editor/clipboard.js";
import { reroute, verticesOf } from "../../web/liveboard/editor/routes.js";
import { ShapeTool } from "../../web/liveboard/editor/tools/shape.js";
import { toExcalidraw } from "../../web/liveboard/formats/excalidraw/export.js";
import { Desk } from "./liveboard_desk.js";
import { STYLE, units } from "./liveboard_page_kit.js";

const FILE = { kind: "image", type: "image/png", sha256: "a".repeat(64), fileBytes: 9 };
const picture = (width, height) => ({ ...FILE, x: 0, y: 0, width: units(width), height: units(height) });
const shape = (form, width, height) => ({
  kind: "shape",
  form,
  ...STYLE,
  x0: 0,
  y0: 0,
  x1: units(width),
  y1: units(height),
});
const NOTE = { kind: "text", form: "note", ...STYLE, size: 160, fill: 1, x: 0, y: 0, width: 1600, text: "tea" };
const LARGE = {
  picture: picture(600, 400),
  rectangle: shape("rectangle", 600, 400),
  ellipse: shape("ellipse", 600, 400),
};

function drawArrow(desk, from, to, keys = {}) {
  desk.hold(from.map(units), to.map(units), keys, new ShapeTool(desk.editor, "arrow"))();
  return [...desk.scene.marks()].findLast(({ operation }) => operation.form === "arrow").operation;
}

function assertEnd(desk, { site, seq }, wanted, at = -1) {
  const [x, y] = verticesOf(desk.scene.get(`${site}:${seq}`)).at(at);
  assert.ok(Math.hypot(x / 8 - wanted[0], y / 8 - wanted[1]) < 1.5, `it ends at ${x / 8}, ${y / 8}`);
}

for (const [name, mark] of Object.entries(LARGE)) {
  for (const route of ["straight", "elbow"]) {
    test(`a ${route} arrow ends inside a ${name}, and follows that place on every screen`, () => {
      const desk = new Desk("a");
      const other = new Desk("b");
      const [key] = desk.add(mark);
      desk.editor.style.route = route;
      const arrow = drawArrow(desk, [-200, 100], [410, 260], { isTouch: true });
      assertEnd(desk, arrow, [410, 260]);
      desk.editor.select([key]);
      desk.editor.move(units(50), units(300));
      desk.save(other);
      assertEnd(other, arrow, [460, 560]);
    });
  }
}

test("an end near the edge, in a small shape or in a note stops at the outline", () => {
  const cases = [
    { mark: LARGE.picture, x: 15 },
    { mark: LARGE.picture, x: -10 },
    { mark: LARGE.rectangle, x: 25, keys: { isTouch: true } },
    { mark: shape("rectangle", 220, 140), x: 80 },
    { mark: NOTE, x: 40 },
  ];
  for (const { mark, x, keys } of cases) {
    const desk = new Desk("a");
    desk.add(mark);
    assertEnd(desk, drawArrow(desk, [-200, 70], [x, 70], keys), [-3, 70]);
  }
});

test("another person drags an end into a picture and back to its edge, and the other end stays inside", () => {
  const desk = new Desk("a");
  const other = new Desk("b");
  desk.add(LARGE.picture, { ...LARGE.picture, x: units(1000) });
  const arrow = drawArrow(desk, [300, 100], [1005, 100]);
  desk.save(other);
  other.editor.select([`${arrow.site}:${arrow.seq}`]);
  other.hold([997, 100].map(units), [1200, 100].map(units))();
  assertEnd(other, arrow, [1200, 100]);
  other.hold([1200, 100].map(units), [1005, 100].map(units))();
  assertEnd(other, arrow, [997, 100]);
  assertEnd(other, arrow, [300, 100], 0);
});

test("an inner end survives another route, a copy and an export", () => {
  const desk = new Desk("a");
  const [key] = desk.add(LARGE.rectangle);
  const arrow = drawArrow(desk, [-200, 100], [410, 260]);
  const { elements } = toExcalidraw([...desk.scene.marks()], desk.scene.measure, new Map());
  assert.equal(elements.find(({ type }) => type === "arrow").endBinding.mode, "inside");
  reroute(desk.editor, "elbow");
  assertEnd(desk, arrow, [410, 260]);
  desk.editor.select([key, `${arrow.site}:${arrow.seq}`]);
  duplicate(desk.editor, 0, units(1000));
  assertEnd(desk, desk.editor.marksOf(desk.editor.selected).at(-1).operation, [410, 1260]);
});
