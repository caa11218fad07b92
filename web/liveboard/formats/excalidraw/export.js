// A board as an .excalidraw file: shapes, arrows, freehand, texts, notes and images, each as what it is there.

import { extraStyle, fieldsOf, natural } from "../../client/attachments.js";
import { linkOf } from "../../client/links.js";
import { boxOfPoints, pairsOf } from "../../geometry/shapes.js";
import { bindingOf } from "./bindings.js";
import { diamond, knotsOf, placed } from "./points.js";
import { marksOf, toBase64 } from "../../client/board_file.js";
import { alphaOf, hexOf } from "../../render/colours.js";
import { endsInside } from "../../geometry/bindings.js";
import { rotationOf, turned } from "../../geometry/boxes.js";
import { withContents } from "../../geometry/groups.js";
import { authorOf, labelOf } from "../../geometry/labels.js";
import { Scene } from "../../geometry/scene.js";
import { layoutOf, LINE_HEIGHT } from "../../geometry/text_layout.js";
import { keyOf, UNITS_PER_PIXEL } from "../../core/operations.js";

/** @typedef {import("../../core/types.d.ts").Shown} Shown */
/** @typedef {import("../../geometry/text_layout.js").Measure} Measure */
/** @typedef {Record<string, any>} Element */
/** @typedef {import("../../core/types.d.ts").Mark} Mark */
/** @typedef {import("../../core/types.d.ts").Text} Text */

/** Excalidraw draws freehand this many times as wide as an element's `strokeWidth`, at the pressure of a mouse. */
const FREEHAND_WIDTH = 4.25;
const MOUSE_PRESSURE = 128;
/** Its number for a face without serifs. */
const SANS_SERIF = 2;
const ROUND_CORNERS = { type: 3 };
const CURVED = { type: 2 };
/** In pixels, as the board draws a note. */
const NOTE_RADIUS = 6;

/**
 * @param {import("../../core/types.d.ts").Shown[]} shown the lowest first
 * @param {import("../../geometry/text_layout.js").Measure} measure
 * @param {Map<string, Uint8Array>} files of the images, by hash; images without one are left out
 */
export function toExcalidraw(shown, measure, files) {
  const kept = shown.filter(({ operation }) => operation.kind !== "image" || files.has(operation.sha256));
  const frames = framesByContent(kept, measure);
  /** The first element of each mark. @type {Map<string, Element>} */
  const firsts = new Map();
  const made = kept.map((each, at) => {
    const parts = partsOf(each, `mark-${at}`, measure);
    if (parts[0]) firsts.set(keyOf(each.operation), parts[0]);
    return { each, parts };
  });
  for (const { each, parts } of made) {
    for (const part of parts) part.frameId = firsts.get(frames.get(keyOf(each.operation)) ?? "")?.id ?? null;
    if (parts[0]?.type === "arrow") bind(parts[0], each, firsts);
  }
  const elements = made.flatMap(({ parts }) => parts);
  // Excalidraw moves only the arrows and labels that an element lists.
  const byId = new Map(elements.map((element) => [element.id, element]));
  for (const { id, type, containerId, startBinding, endBinding } of elements) {
    for (const owner of [...new Set([containerId, startBinding?.elementId, endBinding?.elementId])].flatMap((name) => byId.get(name) ?? [])) (owner.boundElements ??= []).push({ type, id });
  }
  const images = kept.flatMap(({ operation: mark }) => (mark.kind === "image" ? [[mark.sha256, fileOf(mark, /** @type {Uint8Array} */ (files.get(mark.sha256)))]] : []));
  return { type: "excalidraw", version: 2, source: "Quartet", elements, appState: { viewBackgroundColor: "#ffffff" }, files: Object.fromEntries(images) };
}

/** By the key of a mark, the key of the smallest frame around it. Excalidraw has no frames in frames. @param {Shown[]} shown @param {Measure} measure */
function framesByContent(shown, measure) {
  const isFrame = (/** @type {Shown | undefined} */ mark) => Boolean(mark?.features?.values.frame);
  const frames = shown.filter(isFrame).map(({ operation }) => keyOf(operation));
  const scene = new Scene(measure);
  if (frames.length) for (const each of shown) scene.put(keyOf(each.operation), each);
  const contents = frames.map((frame) => ({ frame, keys: [...withContents(scene, [frame])] })).sort((one, other) => other.keys.length - one.keys.length);
  return new Map(contents.flatMap(({ frame, keys }) => keys.filter((key) => !isFrame(scene.get(key))).map((key) => [key, frame])));
}

/** The elements of one mark: itself or the pieces of a stroke, then its words. @param {Shown} shown @param {string} name @param {Measure} measure */
function partsOf(shown, name, measure) {
  const marks = marksOf(shown);
  const { dash = 0, groupName, frame, words } = marks[0]?.set ?? {};
  const common = { angle: rotationOf(shown), groupIds: groupName ? [groupName] : [], locked: Boolean(shown.features?.values.locked) };
  const own = { ...common, strokeStyle: ["solid", "dashed", "dotted"][dash], link: linkOf(shown) || null, ...(frame && { type: "frame", name: words ?? "" }) };
  const isText = shown.operation.kind === "text";
  const bodies = isText ? paperOf(shown, measure) : marks.flatMap(elementsOf);
  const parts = bodies.map((body, at) => elementWith({ ...body, ...own, id: `${name}-${at}` }));
  if (!isText && shown.fill && parts[0]) parts[0].backgroundColor += alphaOf(shown, extraStyle(shown).fillOpacity);
  const label = isText ? shown : !frame && labelOf(shown, measure);
  if (!label) return parts;
  const [holder] = parts;
  const text = { ...wordsOf(label, measure), ...(holder ? common : own), id: `${name}-0${holder ? "-words" : ""}` };
  // In Excalidraw a line cannot hold a label.
  const containerId = holder && holder.type !== "line" ? holder.id : null;
  const verticalAlign = isText ? "top" : (extraStyle(shown).valign ?? "middle");
  return [...parts, elementWith({ ...text, containerId, verticalAlign, autoResize: Boolean(holder) || text.autoResize })];
}

/** @param {Element} arrow @param {Shown} shown @param {Map<string, Element>} elements by the keys of their marks */
function bind(arrow, shown, elements) {
  const { features } = shown;
  const route = placed(arrow);
  [arrow.startBinding, arrow.endBinding] = [features?.start, features?.end].map((anchor, at) =>
    anchor ? bindingOf(elements.get(keyOf(anchor)), at ? route.toReversed() : route, arrow.elbowed ? null : anchor, endsInside(shown, at ? "end" : "start")) : null);
}

/** @param {Mark} mark @returns {Element[]} */
function elementsOf(mark) {
  if (mark.kind === "image") {
    return [{ type: "image", ...boxOf(mark.x, mark.y, mark.width, mark.height), fileId: mark.sha256, status: "saved", scale: [1, 1], crop: null }];
  }
  if (mark.kind === "text") return [];
  const style = { strokeColor: hexOf(mark.color), opacity: mark.opacity };
  if (mark.kind === "stroke") return [{ ...style, ...freehand(mark) }];
  const { form, fill, size, x0, y0, x1, y1 } = mark;
  const { radius, noOutline } = extraOf(mark);
  const extra = { roundness: radius ? { ...ROUND_CORNERS, value: pixels(natural(radius)) } : null, ...(noOutline === true && { strokeColor: "transparent" }) };
  const look = { ...style, ...extra, type: form, strokeWidth: pixels(size), backgroundColor: fill ? hexOf(fill - 1) : "transparent" };
  if (form === "rectangle" || form === "ellipse") return [{ ...look, ...boxOf(Math.min(x0, x1), Math.min(y0, y1), Math.abs(x1 - x0), Math.abs(y1 - y0)) }];
  const heads = mark.set?.heads ?? (form === "arrow" ? 2 : 0);
  const ends = { startBinding: null, endBinding: null, lastCommittedPoint: null, startArrowhead: heads & 1 ? "arrow" : null, endArrowhead: heads & 2 ? "arrow" : null };
  const bends = mark.set?.points ?? [x0, y0, x1, y1];
  const box = boxOfPoints(bends);
  const [width, height] = [box.x1 - box.x0, box.y1 - box.y0];
  const corners = diamond({ x: box.x0, y: box.y0, width, height }).flat();
  if (bends.every((value, at) => Math.abs(value - Number(corners[at])) <= 2) && bends.length === corners.length) return [{ ...look, type: "diamond", ...boxOf(box.x0, box.y0, width, height) }];
  const all = pairsOf(bends).map(([x, y]) => /** @type {[number, number]} */ ([pixels(x - x0), pixels(y - y0)]));
  const knots = knotsOf(all);
  const points = knots ?? all;
  const isClosed = all.length > 3 && x0 === x1 && y0 === y1;
  // Only arrows have heads, bindings and labels there.
  const type = form === "arrow" || (!isClosed && (heads || mark.set?.start || mark.set?.end || mark.set?.words)) ? "arrow" : "line";
  const isRouted = fieldsOf(mark.set?.attachments?.findLast(({ key }) => key === "route")?.value).route === "elbow";
  const isElbow = type === "arrow" && !mark.set?.turn && (isRouted || points.length > 2) && isRightAngled(points);
  const route = isElbow ? elbowOf(points) : { roundness: knots && CURVED };
  return [{ ...look, ...ends, ...route, type, ...boxOf(x0, y0, extentOf(points, 0) * UNITS_PER_PIXEL, extentOf(points, 1) * UNITS_PER_PIXEL), points }];
}

/** Apart from rounding. @param {number[][]} points in pixels */
const isRightAngled = (points) => points.slice(1).every((point, at) => point.some((value, axis) => Math.abs(value - Number(points[at]?.[axis])) < 0.5));

/** Excalidraw keeps the inner segments of an elbow arrow where they are fixed. @param {number[][]} points */
function elbowOf(points) {
  const fixedSegments = points.slice(2, -1).map((end, at) => ({ index: at + 2, start: points[at + 1], end }));
  return { elbowed: true, fixedSegments: fixedSegments.length ? fixedSegments : null, startIsSpecial: false, endIsSpecial: false };
}

/** @param {import("../../core/types.d.ts").Stroke} stroke */
function freehand({ points, pressures, size }) {
  const [x, y] = [Number(points[0]), Number(points[1])];
  const places = pairsOf(points).map(([atX, atY]) => [pixels(atX - x), pixels(atY - y)]);
  return {
    type: "freedraw",
    x: pixels(x),
    y: pixels(y),
    width: extentOf(places, 0),
    height: extentOf(places, 1),
    strokeWidth: pixels(size) / FREEHAND_WIDTH,
    points: places,
    pressures: places.map((_, at) => Number(pressures?.[at] ?? MOUSE_PRESSURE) / 255),
    simulatePressure: false,
  };
}

/** How far points reach from the first. @param {number[][]} points @param {0 | 1} axis */
function extentOf(points, axis) {
  const values = points.map((point) => Number(point[axis]));
  return values.reduce((most, value) => Math.max(most, value), 0) - values.reduce((least, value) => Math.min(least, value), 0);
}

/** A note is a box with words bound to it. @param {Shown} shown a text @param {Measure} measure @returns {Element[]} */
function paperOf(shown, measure) {
  const { operation, dx, dy, size, fill, opacity } = shown;
  if (!fill) return [];
  const text = /** @type {Text} */ (operation);
  const { width, height } = layoutOf(text, size, measure);
  const note = text.form === "note" && { roundness: { ...ROUND_CORNERS, value: NOTE_RADIUS }, customData: { liveboard: "note", author: authorOf(shown) } };
  return [{ type: "rectangle", ...boxOf(text.x + dx, text.y + dy, width, height), strokeColor: "transparent", backgroundColor: hexOf(fill - 1), opacity, ...note }];
}

/** @param {Shown} shown a text or a label @param {Measure} measure */
function wordsOf(shown, measure) {
  const { dx, dy, size, color, opacity } = shown;
  const text = { align: extraStyle(shown).align, .../** @type {Text} */ (shown.operation) };
  const { lines, places, margin, width, height } = layoutOf(text, size, measure);
  const [x, y, wide, high] = [text.x + dx, text.y + dy, width - 2 * margin, lines.length * size * LINE_HEIGHT];
  // The words of a note turn about the middle of the note.
  const [middleX, middleY] = turned([x + width / 2, y + margin + high / 2], [x + width / 2, y + height / 2], rotationOf(shown));
  return {
    type: "text",
    ...boxOf(middleX - wide / 2, middleY - high / 2, wide, high),
    strokeColor: hexOf(color),
    opacity,
    text: lines.join("\n"),
    originalText: text.text,
    fontSize: pixels(size),
    fontFamily: SANS_SERIF,
    lineHeight: LINE_HEIGHT,
    textAlign: text.align ?? (places[0]?.direction === "rtl" ? "right" : "left"),
    autoResize: text.width === 0,
  };
}

/** @param {Record<string, any>} element gets the default fields @returns {Record<string, any>} */
const elementWith = (element) => ({
  angle: 0, strokeColor: "#1e1e1e", backgroundColor: "transparent", fillStyle: "solid", strokeWidth: 1, strokeStyle: "solid", roughness: 0, opacity: 100,
  groupIds: [], frameId: null, roundness: null, seed: 1, version: 1, versionNonce: 1, isDeleted: false, boundElements: null, updated: 1, link: null, locked: false,
  ...element,
});

/** @param {import("../../core/types.d.ts").Image} image @param {Uint8Array} bytes */
function fileOf({ type, sha256 }, bytes) {
  return { id: sha256, mimeType: type, dataURL: `data:${type};base64,${toBase64(bytes)}`, created: 1 };
}

/** @param {number} x @param {number} y @param {number} width @param {number} height in units */
const boxOf = (x, y, width, height) => ({ x: pixels(x), y: pixels(y), width: pixels(width), height: pixels(height) });

/** @param {Mark} mark */
const extraOf = ({ set }) => fieldsOf(set?.attachments?.findLast(({ key }) => key === "style")?.value);

/** @param {number} units */
const pixels = (units) => units / UNITS_PER_PIXEL;
