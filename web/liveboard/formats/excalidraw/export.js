// A board as an .excalidraw file: shapes, arrows, freehand, texts, notes and images, each as what it is there.

import { fieldsOf, natural } from "../../client/attachments.js";
import { boxOfPoints } from "../../geometry/shapes.js";
import { diamond } from "./points.js";
import { namedMarksOf } from "../../client/board_file.js";
import { hexOf } from "../../render/colours.js";
import { LABEL_SIZE } from "../../geometry/labels.js";
import { layoutOf, LINE_HEIGHT } from "../../geometry/text_layout.js";
import { UNITS_PER_PIXEL } from "../../core/operations.js";

/** @typedef {import("../../core/types.d.ts").Mark} Mark */
/** @typedef {import("../../core/types.d.ts").Text} Text */

/** Excalidraw draws freehand this many times as wide as an element's `strokeWidth`, at the pressure of a mouse. */
const FREEHAND_WIDTH = 4.25;
const MOUSE_PRESSURE = 128;
/** Its number for a face without serifs. */
const SANS_SERIF = 2;
const ROUND_CORNERS = { type: 3 };

/**
 * @param {import("../../core/types.d.ts").Shown[]} shown the lowest first
 * @param {import("../../geometry/text_layout.js").Measure} measure
 * @param {Map<string, Uint8Array>} files of the images, by hash; images without one are left out
 */
export function toExcalidraw(shown, measure, files) {
  const marks = namedMarksOf(shown).filter((mark) => mark.kind !== "image" || files.has(mark.sha256));
  const names = new Map(marks.flatMap(({ id }, at) => (id === undefined ? [] : [[id, `mark-${at}-0`]])));
  const elements = marks.flatMap((mark, at) => {
    const [first = {}, ...others] = elementsOf(mark, measure);
    const id = `mark-${at}-0`;
    const labels = mark.kind === "shape" && mark.set?.words && !mark.set.frame ? [wordsIn(mark, measure)] : others;
    const set = settingsOf(mark, names);
    const { angle, groupIds } = set;
    // In Excalidraw a line cannot hold a label.
    const containerId = first.type === "line" ? null : id;
    return [{ ...first, id, ...set }, ...labels.map((label) => ({ ...label, id: `${id}-words`, containerId, angle, groupIds }))].map(elementWith);
  });
  // Excalidraw moves only the arrows and labels that an element lists.
  const byId = new Map(elements.map((element) => [element.id, element]));
  for (const { id, type, containerId, startBinding, endBinding } of elements) {
    for (const owner of [containerId, startBinding?.elementId, endBinding?.elementId].flatMap((name) => byId.get(name) ?? [])) (owner.boundElements ??= []).push({ type, id });
  }
  const images = marks.flatMap((mark) => (mark.kind === "image" ? [[mark.sha256, fileOf(mark, /** @type {Uint8Array} */ (files.get(mark.sha256)))]] : []));
  return { type: "excalidraw", version: 2, source: "Quartet", elements, appState: { viewBackgroundColor: "#ffffff" }, files: Object.fromEntries(images) };
}

/** What was set on a mark, as an element has it. @param {Mark} mark @param {Map<string, string>} names of elements by those of marks */
function settingsOf({ kind, set = {} }, names) {
  const anchorOf = (/** @type {import("../../core/types.d.ts").Settings["start"]} */ anchor) => {
    const elementId = anchor && names.get(anchor.of);
    return elementId ? { elementId, focus: 0, gap: 3, fixedPoint: [anchor.x / 1000, anchor.y / 1000] } : null;
  };
  return {
    angle: ((set.turn ?? 0) * Math.PI) / 18_000,
    strokeStyle: ["solid", "dashed", "dotted"][set.dash ?? 0],
    groupIds: set.groupName ? [set.groupName] : [],
    ...(set.frame && { type: "frame", name: set.words }),
    ...(kind === "shape" && set.start && { startBinding: anchorOf(set.start) }),
    ...(kind === "shape" && set.end && { endBinding: anchorOf(set.end) }),
  };
}

/** Words that a shape or a line holds. @param {Mark & {kind: "shape"}} shape @param {import("../../geometry/text_layout.js").Measure} measure */
function wordsIn(shape, measure) {
  const { set } = shape;
  const { x0, y0, x1, y1 } = boxOfPoints(set?.points ?? [shape.x0, shape.y0, shape.x1, shape.y1]);
  const { labelColor = shape.color, align = "center", valign = "middle" } = extraOf(shape);
  const text = String(set?.words);
  const size = set?.letters || LABEL_SIZE;
  const room = shape.form === "rectangle" || shape.form === "ellipse" ? x1 - x0 : 0;
  const { lines } = layoutOf({ ...shape, kind: "text", form: "text", x: 0, y: 0, width: room, text }, size, measure);
  const [width, height] = [Math.max(...lines.map((line) => measure(line, size))), lines.length * size * LINE_HEIGHT];
  const x = align === "left" ? x0 : align === "right" ? x1 - width : (x0 + x1 - width) / 2;
  const y = valign === "top" ? y0 : valign === "bottom" ? y1 - height : (y0 + y1 - height) / 2;
  return {
    type: "text", ...boxOf(x, y, width, height), strokeColor: hexOf(natural(labelColor)), text: lines.join("\n"), originalText: text,
    fontSize: pixels(size), fontFamily: SANS_SERIF, lineHeight: LINE_HEIGHT, textAlign: align, verticalAlign: valign, autoResize: true,
  };
}

/** @param {Mark} mark @param {import("../../geometry/text_layout.js").Measure} measure @returns {Record<string, any>[]} */
function elementsOf(mark, measure) {
  if (mark.kind === "image") {
    return [{ type: "image", ...boxOf(mark.x, mark.y, mark.width, mark.height), fileId: mark.sha256, status: "saved", scale: [1, 1], crop: null }];
  }
  if (mark.kind === "text") return textOf(mark, measure);
  const style = { strokeColor: hexOf(mark.color), opacity: mark.opacity };
  if (mark.kind === "stroke") return [{ ...style, ...freehand(mark) }];
  const { form, fill, size, x0, y0, x1, y1 } = mark;
  const { radius, noOutline } = extraOf(mark);
  const extra = { roundness: radius ? { ...ROUND_CORNERS, value: pixels(natural(radius)) } : null, ...(noOutline === true && { strokeColor: "transparent" }) };
  const look = { ...style, ...extra, type: mark.set?.start || mark.set?.end ? "arrow" : form, strokeWidth: pixels(size), backgroundColor: fill ? hexOf(fill - 1) : "transparent" };
  if (form === "rectangle" || form === "ellipse") return [{ ...look, ...boxOf(Math.min(x0, x1), Math.min(y0, y1), Math.abs(x1 - x0), Math.abs(y1 - y0)) }];
  const heads = mark.set?.heads ?? (form === "arrow" ? 2 : 0);
  const ends = { startBinding: null, endBinding: null, startArrowhead: heads & 1 ? "arrow" : null, endArrowhead: heads & 2 ? "arrow" : null };
  const bends = mark.set?.points ?? [x0, y0, x1, y1];
  const box = boxOfPoints(bends);
  const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
  const corners = diamond({ x: box.x0, y: box.y0, width, height }).flat();
  if (bends.every((value, at) => Math.abs(value - Number(corners[at])) <= 2) && bends.length === corners.length) return [{ ...look, type: "diamond", ...boxOf(box.x0, box.y0, width, height) }];
  const points = Array.from({ length: bends.length / 2 }, (_, at) => [pixels(Number(bends[2 * at]) - x0), pixels(Number(bends[2 * at + 1]) - y0)]);
  return [{ ...look, ...ends, ...boxOf(x0, y0, extentOf(points, 0) * UNITS_PER_PIXEL, extentOf(points, 1) * UNITS_PER_PIXEL), points }];
}

/** @param {import("../../core/types.d.ts").Stroke} stroke */
function freehand({ points, pressures, size }) {
  const [x, y] = [Number(points[0]), Number(points[1])];
  const count = points.length / 2;
  const places = Array.from({ length: count }, (_, at) => [pixels(Number(points[2 * at]) - x), pixels(Number(points[2 * at + 1]) - y)]);
  return {
    type: "freedraw",
    x: pixels(x),
    y: pixels(y),
    width: extentOf(places, 0),
    height: extentOf(places, 1),
    strokeWidth: pixels(size) / FREEHAND_WIDTH,
    points: places,
    pressures: Array.from({ length: count }, (_, at) => Number(pressures?.[at] ?? MOUSE_PRESSURE) / 255),
    simulatePressure: false,
  };
}

/** How far points reach from the first. @param {number[][]} points @param {0 | 1} axis */
function extentOf(points, axis) {
  const values = points.map((point) => Number(point[axis]));
  return values.reduce((most, value) => Math.max(most, value), 0) - values.reduce((least, value) => Math.min(least, value), 0);
}

/** A note is a box with words bound to it. @param {Text} text @param {import("../../geometry/text_layout.js").Measure} measure */
function textOf(text, measure) {
  const { x, y, size, color, fill, opacity, form } = text;
  const { lines, places, margin, width, height } = layoutOf(text, size, measure);
  const words = {
    type: "text",
    ...boxOf(x + margin, y + margin, width - 2 * margin, lines.length * size * LINE_HEIGHT),
    strokeColor: hexOf(color),
    opacity,
    text: lines.join("\n"),
    originalText: text.text,
    fontSize: pixels(size),
    fontFamily: SANS_SERIF,
    lineHeight: LINE_HEIGHT,
    textAlign: extraOf(text).align ?? (places[0]?.direction === "rtl" ? "right" : "left"),
    verticalAlign: "top",
    containerId: null,
    autoResize: text.width === 0,
  };
  if (!fill) return [words];
  const paper = { type: "rectangle", ...boxOf(x, y, width, height), strokeColor: "transparent", backgroundColor: hexOf(fill - 1), opacity, roundness: form === "note" ? ROUND_CORNERS : null };
  return [paper, words];
}

/** @param {Record<string, any>} element gets the default fields @returns {Record<string, any>} */
const elementWith = (element) => ({
  angle: 0, strokeColor: "#1e1e1e", backgroundColor: "transparent", fillStyle: "solid", strokeWidth: 1, strokeStyle: "solid", roughness: 0, opacity: 100,
  groupIds: [], frameId: null, roundness: null, seed: 1, version: 1, versionNonce: 1, isDeleted: false, boundElements: null, updated: 1, link: null, locked: false,
  ...element,
});

/** @param {import("../../core/types.d.ts").Image} image @param {Uint8Array} bytes */
function fileOf({ type, sha256 }, bytes) {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return { id: sha256, mimeType: type, dataURL: `data:${type};base64,${btoa(text)}`, created: 1 };
}

/** @param {number} x @param {number} y @param {number} width @param {number} height in units */
const boxOf = (x, y, width, height) => ({ x: pixels(x), y: pixels(y), width: pixels(width), height: pixels(height) });

/** @param {Mark} mark */
const extraOf = ({ set }) => fieldsOf(set?.attachments?.findLast(({ key }) => key === "style")?.value);

/** @param {number} units */
const pixels = (units) => units / UNITS_PER_PIXEL;
