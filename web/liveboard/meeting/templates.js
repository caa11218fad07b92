// Templates: ready-made frames and diagrams. They become ordinary marks, in one undo step.

import { button, html } from "/assets/dom.js";
import { UNITS_PER_PIXEL } from "../core/operations.js";
import { add, centred } from "../editor/clipboard.js";
import { grown, middleOf } from "../geometry/boxes.js";
import { panel, stylesLoaded } from "./widgets.js";

/** @typedef {import("../core/types.d.ts").Mark & {kind: "shape"}} Shape */

const [YELLOW, GREEN, BLUE, PINK] = [0xfbe7a1, 0xcdebd0, 0xcfe2fa, 0xfbd7e3];
const GAP_PX = 60;
const STYLE = { color: 0x1d1b17, size: 16, opacity: 100 };

/** @param {string} label @param {number[]} box x, y, width and height in pixels @param {number} fill @param {Shape["form"]} [form] @returns {Shape} */
function node(label, box, fill, form = "rectangle") {
  const [x = 0, y = 0, width = 0, height = 0] = box.map((pixels) => pixels * UNITS_PER_PIXEL);
  return { kind: "shape", form, ...STYLE, fill: fill + 1, x0: x, y0: y, x1: x + width, y1: y + height, id: label, set: { words: label } };
}

/** @param {Shape} box @returns {Shape} */
function diamond(box) {
  const { x0, y0, x1, y1 } = box;
  const [x, y] = [(x0 + x1) / 2, (y0 + y1) / 2];
  return { ...box, form: "line", set: { ...box.set, points: [x, y0, x1, y, x, y1, x0, y, x, y0] } };
}

/** Nodes and the arrows between them. @param {Shape[]} nodes @param {[from: number, to: number, label?: string][]} edges @returns {Shape[]} */
function graph(nodes, edges) {
  return nodes.concat(edges.map(([first, second, words]) => {
    const [from, to] = /** @type {[Shape, Shape]} */ ([nodes[first], nodes[second]]);
    const [start, end] = [from, to].map(({ id }) => ({ of: String(id), x: 500, y: 500 }));
    return { kind: "shape", form: "arrow", ...STYLE, fill: 0, x0: from.x1, y0: from.y1, x1: to.x0, y1: to.y0, set: { start, end, words } };
  }));
}

/** @param {string[]} titles @param {number} columns @param {number} width @param {number} height in pixels @returns {Shape[]} */
function frames(titles, columns, width, height) {
  return titles.map((title, at) => {
    const box = [(at % columns) * (width + GAP_PX), Math.floor(at / columns) * (height + GAP_PX), width, height];
    return { ...node(title, box, 0), fill: 0, color: 0x7a756b, set: { frame: 1, words: title, letters: 320 } };
  });
}

const TEMPLATES = {
  Retrospective: frames(["Went well", "To improve", "Actions"], 3, 460, 700),
  Kanban: frames(["To do", "In progress", "Review", "Done"], 4, 260, 700),
  "SWOT analysis": frames(["Strengths", "Weaknesses", "Opportunities", "Threats"], 2, 680, 460),
  Slides: frames(["Slide 1", "Slide 2", "Slide 3", "Slide 4"], 2, 960, 540),
  Flowchart: graph(
    [node("Start", [20, 0, 160, 70], GREEN, "ellipse"), node("Step", [0, 130, 200, 80], BLUE), diamond(node("Done?", [0, 270, 200, 120], YELLOW)), node("Revise", [340, 290, 200, 80], BLUE), node("End", [20, 490, 160, 70], PINK, "ellipse")],
    [[0, 1], [1, 2], [2, 3, "No"], [3, 1], [2, 4, "Yes"]],
  ),
  "Mind map": graph(
    [node("Topic", [280, 150, 220, 110], YELLOW, "ellipse"), ...[0, 1, 2, 3].map((at) => node(`Idea ${at + 1}`, [(at % 2) * 600, (at >> 1) * 340, 180, 70], BLUE))],
    [[0, 1], [0, 2], [0, 3], [0, 4]],
  ),
};

/** @type {ReturnType<typeof panel> | undefined} */
let side;

/** @param {import("../page/commands.js").App} app */
export async function showTemplates(app) {
  await stylesLoaded;
  side ??= panel(app, "Templates", html("div", { class: "row" }, ...Object.entries(TEMPLATES).map(([name, marks]) => button(name, () => insert(app, marks)))));
  side.open();
}

/** Puts a template in the middle of the view, or beside the marks that are there. @param {import("../page/commands.js").App} app @param {Shape[]} marks */
function insert({ editor, look }, marks) {
  if (editor.isReadOnly) return;
  const [x, y] = middleOf(editor.view.sight);
  add(editor, centred(editor, marks, { x, y }), true);
  const box = editor.stage.around(editor.selected);
  if (box) editor.view.fit(grown(box, GAP_PX * UNITS_PER_PIXEL));
  look(true);
  side?.close();
}
