// The heads of dashed and dotted arrows are solid.

import assert from "node:assert/strict";
import test from "node:test";
import { svgOf } from "../../web/liveboard/formats/svg_export.js";
import { Painter } from "../../web/liveboard/render/painter.js";
import { Desk } from "./liveboard_desk.js";
import { markOf } from "./liveboard_ruler.js";

/** A path that counts its segments. */
class Path {
  segments = 0;
  moveTo() {}
  lineTo() {
    this.segments += 1;
  }
}
Object.assign(globalThis, { Path2D: Path });

/** Segments per stroke, and whether it is dashed. A head has two. @type {[dash: number, strokes: string[]][]} */
const WANTED = [
  [0, ["5 solid"]],
  [1, ["1 dashed", "4 solid"]],
  [2, ["1 dashed", "4 solid"]],
];

for (const [dash, wanted] of WANTED) {
  test(`an arrow with stroke style ${dash} has solid heads on the canvas and in SVG`, () => {
    const desk = new Desk("a");
    desk.add(markOf("arrow", [0, 0], [2000, 800], { dash, heads: 3 }));
    const [marks, { measure }] = [desk.drawn(), desk.scene];
    /** @type {string[]} */
    const strokes = [];
    const context = {
      style: "solid",
      setTransform() {},
      fill() {},
      setLineDash: (/** @type {number[]} */ lengths) => (context.style = lengths.length ? "dashed" : "solid"),
      stroke: (/** @type {Path} */ { segments }) => strokes.push(`${segments} ${context.style}`),
    };
    const painter = new Painter("", measure, () => undefined);
    for (const shown of marks) painter.draw(/** @type {any} */ (context), shown, { scale: 1, left: 0, top: 0 });
    const paths = svgOf(marks, { x0: 0, y0: 0, x1: 8, y1: 8 }, measure, new Map()).match(/<path .*?>/g) ?? [];
    const saved = paths.map((path) => `${path.match(/L/g)?.length} ${path.includes("dasharray") ? "dashed" : "solid"}`);
    assert.deepEqual([strokes, saved], [wanted, wanted]);
  });
}
