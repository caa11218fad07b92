// Turns Excalidraw elements into marks, and counts what marks cannot keep. The tldraw and SVG readers produce such
// elements too, with three more fields: `note` (a colour), `wraps` and `evenOdd`.

import { toHex } from "../../core/bytes.js";
import { IMAGES, UNITS_PER_PIXEL } from "../../core/operations.js";
import { sha256 } from "../../core/sha256.js";
import { LINE_HEIGHT } from "../../geometry/text_layout.js";
import { texts } from "../../geometry/long_text.js";
import { curve, diamond, placed, units } from "./points.js";

/** @typedef {import("./points.js").Point} Point */
/** @typedef {import("../../client/board_file.js").ImageFile} ImageFile */
/** @typedef {{measure: import("../../geometry/text_layout.js").Measure, files: Record<string, any>, images: ImageFile[], lose: (what: string) => void}} Context */

/** Points of one stroke, well within the bytes of an operation; a longer line becomes several, each from the last's end. */
const POINTS = 4000;
/** Excalidraw draws freehand this many times as wide as an element's `strokeWidth`. */
const FREEHAND_WIDTH = 4.25;
const INK = 0x1e1e1e;
const LINES = ["line", "arrow"];
/** Elements that can have a label. */
const HOLDERS = ["rectangle", "ellipse", "diamond", ...LINES];
/** Excalidraw fills a line whose ends are at most this many pixels apart. */
const LOOP_GAP = 8;
/** Hatching becomes a solid fill with this share of its colour. */
const HATCHING = new Map([["hachure", 0.35], ["zigzag", 0.5], ["cross-hatch", 0.55]]);
const RADIUS_MAX = 32;
const FRAME = { strokeColor: "#7a756b", strokeWidth: 1, opacity: 100, backgroundColor: "transparent", fontSize: 14 };

/**
 * Marks, not checked yet, the lowest first, and the images among them.
 * @param {import("./scene.js").Scene} scene
 * @param {import("../../geometry/text_layout.js").Measure} measure
 * @param {(what: string) => void} lose is told of each thing that is not kept
 */
export function marksOfScene({ elements, files }, measure, lose) {
  /** @type {ImageFile[]} */
  const images = [];
  const context = { measure, files, images, lose };
  const there = elements.filter((element) => !element?.isDeleted);
  const boxes = new Map(there.flatMap((element) => (element?.id && HOLDERS.includes(element.type) ? [[element.id, element]] : [])));
  const tied = new Set(there.flatMap((element) => [element?.startBinding?.elementId, element?.endBinding?.elementId]));
  /** Words by what holds them. @type {Map<string, any>} */
  const words = new Map(there.flatMap((element) => (element?.type === "text" && boxes.has(element.containerId) ? [[element.containerId, element]] : [])));
  const marks = there.flatMap((element) => {
    if (words.get(element?.containerId) === element && element) return [];
    try {
      const [first, ...others] = marksOf(element, context);
      if (!first) return [];
      const isOne = others.length === 0 && first.kind !== "stroke";
      const set = { ...settingsOf(element, isOne, words.get(element.id)), ...extraStyleOf(element, first, words.get(element.id)), ...first.set };
      const id = isOne && element.id && tied.has(element.id) ? { id: String(element.id) } : {};
      return [{ ...first, ...id, ...(Object.keys(set).length && { set }) }, ...others.map((mark) => ({ ...mark, ...groupOf(element) }))];
    } catch (error) {
      // A field that is missing, or of another type, is met in many ways.
      if (!(error instanceof TypeError || error instanceof DOMException)) throw error;
      lose("damaged elements");
      return [];
    }
  });
  return { marks, images };
}

/** What an element has that is no field of a mark. @param {any} element @param {boolean} isOne whether it is one mark @param {any} words that it holds */
function settingsOf({ type, angle, strokeStyle, locked, groupIds, startBinding, endBinding, name }, isOne, words) {
  const dash = ["dashed", "dotted"].indexOf(strokeStyle) + 1;
  const isFrame = type === "frame" || type === "magicframe";
  const turn = Math.round((angle ?? 0) * (18_000 / Math.PI));
  return {
    ...(locked && { locked: 1 }),
    ...(groupIds?.length && { groupName: String(groupIds.at(-1)) }),
    ...(isOne && dash && type !== "text" && type !== "image" && { dash }),
    ...(isOne && turn && !LINES.includes(type) && type !== "freedraw" && { turn: ((turn % 36_000) + 36_000) % 36_000 }),
    ...(words && { words: String(words.originalText ?? words.text), letters: sizeOf(words.fontSize) }),
    ...(isFrame && { frame: 1, words: String(name ?? "Frame"), letters: unit(FRAME.fontSize) }),
    ...(isOne && startBinding && { start: anchorOf(startBinding) }),
    ...(isOne && endBinding && { end: anchorOf(endBinding) }),
  };
}

/** The style that a mark has no field for, as an attachment. @param {any} element @param {any} mark @param {any} label */
function extraStyleOf({ type, roundness, strokeSharpness, width, height, strokeColor, textAlign, evenOdd }, mark, label) {
  const labelColor = label && colorOf(label.strokeColor);
  const style = {
    ...(type === "rectangle" && (roundness || strokeSharpness === "round") && { radius: unit(Math.min(roundness?.value ?? RADIUS_MAX, width / 4, height / 4)) }),
    ...(mark.kind === "shape" && strokeColor && colorOf(strokeColor) === null && { noOutline: true }),
    ...(evenOdd && { evenOdd: true }),
    ...(mark.text?.includes("\n") && ["center", "right"].includes(textAlign) && { align: textAlign }),
    ...(["left", "right"].includes(label?.textAlign) && { align: label.textAlign }),
    ...(["top", "bottom"].includes(label?.verticalAlign) && { valign: label.verticalAlign }),
    ...(label && labelColor !== mark.color && { labelColor }),
  };
  return Object.keys(style).length ? { attachments: [{ key: "style", value: JSON.stringify(style) }] } : {};
}

/** @param {any} element */
const groupOf = ({ groupIds }) => (groupIds?.length ? { set: { groupName: String(groupIds.at(-1)) } } : {});

/** @param {any} binding */
function anchorOf({ elementId, fixedPoint }) {
  const [x, y] = (fixedPoint ?? [0.5, 0.5]).map((/** @type {number} */ part) => Math.min(Math.max(Math.round(1000 * part), 0), 1000));
  return { of: String(elementId), x, y };
}

/** @param {any} element @param {Context} context @returns {any[]} */
function marksOf(element, context) {
  const { type, x, y, width, height } = element;
  if (element.link) context.lose("links");
  if (element.roughness && HOLDERS.includes(type)) context.lose("the hand-drawn look");
  if (type === "rectangle" || type === "ellipse" || type === "diamond") return shapeOf(element, context);
  if (LINES.includes(type)) return lineOf(element, context);
  if (type === "draw" || (type === "freedraw" && isLoop(element) && colorOf(element.backgroundColor) !== null)) return lineOf(element, context);
  if (type === "freedraw") return freehand(element);
  if (type === "text") return textOf(element, context);
  if (type === "image") return imageOf(element, context);
  if (!["frame", "magicframe", "embeddable", "iframe"].includes(type)) {
    context.lose(typeof type === "string" ? `elements of the type ${type.slice(0, 24)}` : "elements without a type");
    return [];
  }
  const box = shapeOf({ ...FRAME, type: "rectangle", x, y, width, height }, context);
  if (type === "frame" || type === "magicframe") return box;
  const label = { ...FRAME, x, y: y - 24, width, height: 20, text: element.link ?? "" };
  return [...box, ...(label.text ? textOf(label, context) : [])];
}

/** @param {any} element @param {Context} context */
function shapeOf(element, context) {
  const { type, x, y, width, height } = element;
  const [x0, y0, x1, y1] = [x, y, x + width, y + height].map(unit);
  const shape = { kind: "shape", form: type, ...filledStyleOf(element, context), x0, y0, x1, y1 };
  return [type === "diamond" ? { ...shape, form: "line", set: { points: units(diamond(element)) } } : shape];
}

/** @param {any} element @param {Context} context */
function filledStyleOf(element, { lose }) {
  const paper = colorOf(element.backgroundColor);
  if (paper === null) return { ...styleOf(element), fill: 0 };
  if (HATCHING.has(element.fillStyle)) lose("hatching");
  const fill = tint(paper, (HATCHING.get(element.fillStyle) ?? 1) * alphaOf(element.backgroundColor));
  return { ...styleOf(element), color: colorOf(element.strokeColor) ?? fill, fill: fill + 1 };
}

/** Mixes a colour with white. @param {number} color @param {number} share of the colour */
export const tint = (color, share) => [16, 8, 0].reduce((sum, shift) => sum + (Math.round(255 - share * (255 - ((color >> shift) & 255))) << shift), 0);

/** @param {any} element */
const isLoop = ({ type, points }) => type !== "arrow" && points.length > 3 && Math.hypot(points[0][0] - points.at(-1)[0], points[0][1] - points.at(-1)[1]) <= LOOP_GAP;

/** @param {any} element @param {Context} context */
function lineOf(element, context) {
  const { type, roundness, strokeSharpness, elbowed, startArrowhead = null, endArrowhead = type === "arrow" ? "arrow" : null } = element;
  const style = isLoop(element) ? filledStyleOf(element, context) : { ...styleOf(element), fill: 0 };
  const ends = placed(element);
  const isCurved = (roundness || strokeSharpness === "round") && !elbowed && ends.length > 2 && ends.length < POINTS / 8;
  const points = units(isCurved ? curve(ends) : ends);
  if (style.fill) points.splice(-2, 2, ...points.slice(0, 2));
  if (style.fill && points.length > 2 * POINTS) context.lose("fills of very long outlines");
  if ([startArrowhead, endArrowhead].some((head) => head && head !== "arrow")) context.lose("special arrowheads");
  if (points.length > 2 * POINTS) return strokes(points, style);
  const heads = (startArrowhead ? 1 : 0) + (endArrowhead ? 2 : 0);
  const [x0, y0] = points;
  const [x1, y1] = points.slice(-2);
  const set = { ...(points.length > 4 && { points }), ...(heads !== 0 && heads !== 2 && { heads }) };
  return [{ kind: "shape", form: heads ? "arrow" : "line", ...style, x0, y0, x1, y1, ...(Object.keys(set).length && { set }) }];
}

/** @param {any} element */
function freehand(element) {
  const { points, pressures, simulatePressure } = element;
  const hasPressures = !simulatePressure && Array.isArray(pressures) && pressures.length === points.length;
  const style = { ...styleOf(element), size: sizeOf(element.strokeWidth * FREEHAND_WIDTH) };
  return strokes(units(placed(element)), style, hasPressures ? pressures.map((/** @type {number} */ value) => Math.round(value * 255)) : null);
}

/** @param {number[]} points @param {ReturnType<typeof styleOf>} style @param {number[] | null} [pressures] */
function strokes(points, style, pressures = null) {
  const made = [];
  for (let first = 0; first === 0 || first < points.length / 2 - 1; first += POINTS - 1) {
    const end = first + POINTS;
    made.push({ kind: "stroke", tool: "pen", ...style, points: points.slice(2 * first, 2 * end), pressures: pressures && pressures.slice(first, end) });
  }
  return made;
}

/** In the middle of where it stood: its letters are of another width here. @param {any} element @param {Context} context */
function textOf(element, { measure }) {
  const { x, y, width, height, text, fontSize, textAlign = "left" } = element;
  const size = sizeOf(fontSize ?? Number.parseFloat(element.font));
  if (element.note) return texts({ kind: "text", form: "note", ...styleOf(element), size, fill: element.note + 1, x: unit(x), y: unit(y), width: unit(width), text: text || " " }, measure);
  if (element.wraps) return texts({ kind: "text", form: "text", ...styleOf(element), size, fill: 0, x: unit(x), y: unit(y), width: unit(width), text }, measure);
  const lines = String(text).split("\n");
  const free = unit(width) - Math.max(...lines.map((line) => measure(line, size)));
  const shift = { left: 0, center: free / 2, right: free }[String(textAlign)] ?? 0;
  const top = unit(y + height / 2) - (lines.length * size * LINE_HEIGHT) / 2;
  const body = { kind: /** @type {const} */ ("text"), form: /** @type {const} */ ("text"), ...styleOf(element), size, fill: 0, width: 0 };
  return texts({ ...body, x: Math.round(unit(x) + shift), y: Math.round(top), text: String(text) }, measure);
}

/** @param {any} element @param {Context} context */
function imageOf({ x, y, width, height, fileId, scale, crop }, { files, images, lose }) {
  const [, type = "", base64 = ""] = /^data:([\w/+.-]+);base64,(.*)$/s.exec(files[fileId]?.dataURL ?? "") ?? [];
  if (!IMAGES.includes(type) || !type) {
    lose(type ? `images of the type ${type}` : "images that are not in the file");
    return [];
  }
  if (crop || scale?.some((/** @type {number} */ factor) => factor < 0)) lose("crops and reflections of images");
  const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const hash = toHex(sha256(bytes));
  images.push({ sha256: hash, type, bytes });
  return [{ kind: "image", type, sha256: hash, fileBytes: bytes.length, x: unit(x), y: unit(y), width: sizeOf(width), height: sizeOf(height) }];
}

/** @param {any} element */
const styleOf = ({ strokeColor, strokeWidth, opacity }) => ({
  color: colorOf(strokeColor) ?? INK,
  size: sizeOf(strokeWidth ?? 1),
  opacity: Math.max(1, Math.min(100, Math.round(opacity ?? 100))),
});

/** @param {number} pixels */
const unit = (pixels) => Math.round(pixels * UNITS_PER_PIXEL);

/** @param {number} pixels */
const sizeOf = (pixels) => Math.max(1, unit(pixels));

/** `#rgb` or `#rrggbb`, perhaps with an opacity behind it; null for none. @param {any} text */
function colorOf(text) {
  if (!text || text === "transparent" || alphaOf(text) === 0) return null;
  const canvas = String(text).startsWith("#") || !globalThis.OffscreenCanvas ? null : new OffscreenCanvas(1, 1).getContext("2d");
  // A canvas translates CSS colour names.
  if (canvas) canvas.fillStyle = text;
  const [, short, long] = /^#(?:([0-9a-f]{3})[0-9a-f]?|([0-9a-f]{6})(?:[0-9a-f]{2})?)$/i.exec(String(canvas?.fillStyle ?? text)) ?? [];
  return long || short ? parseInt(long ?? [...String(short)].map((digit) => digit + digit).join(""), 16) : INK;
}

/** The opacity of `#rgba` or `#rrggbbaa`, from 0 to 1. @param {string} text */
function alphaOf(text) {
  const [, short, long] = /^#(?:\w{3}(\w)|\w{6}(\w\w))$/.exec(text) ?? [];
  return parseInt(long ?? short?.repeat(2) ?? "ff", 16) / 255;
}
