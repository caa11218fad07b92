// Turns Excalidraw elements into marks, and counts what marks cannot keep. The tldraw and SVG readers produce such
// elements too, with more fields: `note` (a colour), `author`, `wraps`, `evenOdd`, and `isAnchor` in a binding whose arrow ends at its anchor.

import { safeUrl } from "../../client/links.js";
import { toHex } from "../../core/bytes.js";
import { IMAGES, UNITS_PER_PIXEL } from "../../core/operations.js";
import { sha256 } from "../../core/sha256.js";
import { layoutOf } from "../../geometry/text_layout.js";
import { hexOf } from "../../render/colours.js";
import { thousandths } from "../placement.js";
import { colorOf, INK, opacityOf, tint, WHITE } from "./colours.js";
import { curve, diamond, placed, turned, units } from "./points.js";
import { fittedSize, heightOf, isAstray, roomIn, SANS_SERIF } from "./texts.js";

/** @typedef {import("./points.js").Point} Point */
/** How an image shows: the part of it in shares of its size, -1 for a mirrored axis, and its opacity. @typedef {{part: number[], scale: number[], alpha: number}} Edit */
/** @typedef {import("../../client/board_file.js").ImageFile & {edit?: Edit}} ImageFile */
/** @typedef {{measure: import("../../geometry/text_layout.js").Measure, files: Record<string, any>, images: ImageFile[], paper: number, lose: (what: string) => void}} Context */

/** Points of one stroke, well within the bytes of an operation; a longer line becomes several, each from the last's end. */
const POINTS = 4000;
/** Excalidraw draws freehand this many times as wide as an element's `strokeWidth`. */
const FREEHAND_WIDTH = 4.25;
const LINES = ["line", "arrow"];
/** Elements that can have a label. */
const HOLDERS = ["rectangle", "ellipse", "diamond", ...LINES];
/** Excalidraw fills a line whose ends are at most this many pixels apart. */
const LOOP_GAP = 8;
/** Hatching becomes an even fill with this opacity. */
const HATCHING = new Map([["hachure", 0.2], ["zigzag", 0.35], ["cross-hatch", 0.35]]);
/** Excalidraw's numbers of fonts. */
const MONOSPACED = [3, 8];
/** Corners of this `roundness.type` have a radius of at most `RADIUS_MAX`. Older types grow with the shape. */
const ADAPTIVE_RADIUS = 3;
const RADIUS_MAX = 32;
const FRAME = { strokeColor: "#7a756b", strokeWidth: 1, opacity: 100, backgroundColor: "transparent", fontSize: 14 };

/**
 * Marks, not checked yet, the lowest first, the images among them, and hints by the `set` of a mark.
 * @param {import("./scene.js").Scene} scene
 * @param {import("../../geometry/text_layout.js").Measure} measure
 * @param {(what: string) => void} lose is told of each thing that is not kept
 */
export function marksOfScene({ elements, files, paper = WHITE }, measure, lose) {
  /** @type {ImageFile[]} */
  const images = [];
  const context = { measure, files, images, paper, lose };
  const there = elements.filter((element) => !element?.isDeleted);
  const boxes = new Map(there.flatMap((element) => (element?.id && HOLDERS.includes(element.type) ? [[element.id, element]] : [])));
  const areas = there.filter((element) => element?.type === "rectangle" && !element.angle && opacityOf(element.backgroundColor));
  const deleted = new Set(elements.flatMap((element) => (element?.isDeleted ? element.id : [])));
  const tied = new Set(there.flatMap((element) => [element?.startBinding?.elementId, element?.endBinding?.elementId, element?.frameId]));
  /** @type {Map<unknown, import("../placement.js").Hints>} */
  const hints = new Map();
  /** Words by what holds them. @type {Map<string, any>} */
  const words = new Map(there.flatMap((element) => (element?.type === "text" && boxes.has(element.containerId) ? [[element.containerId, element]] : [])));
  for (const [id, label] of words) if (isAstray(label, boxes.get(id))) words.delete(id);
  const ids = new Set(there.flatMap((element) => element?.id ?? []));
  const marks = there.map((element) => untiedFrom(deleted, element)).flatMap((element) => {
    if (element?.type === "text" && ids.has(element.containerId) && words.get(element.containerId) !== element) lose("labels as free texts");
    if (element?.type === "text" && (element.fontFamily ?? SANS_SERIF) !== SANS_SERIF) {
      lose(MONOSPACED.includes(element.fontFamily) && /\S {3}.*\n/.test(element.text) ? "columns of monospaced text" : "fonts");
    }
    if (words.get(element?.containerId) === element && element) return [];
    try {
      // A sum of such a text and a number would be a wrong place.
      if (["x", "y", "width", "height"].some((name) => typeof element[name] === "string")) throw new TypeError("a number is a text");
      const note = noteOf(element, words.get(element.id));
      const held = note ? undefined : words.get(element.id);
      const label = held && !element.points ? { ...held, fontSize: fittedSize(held, roomIn(element), element.height, measure) } : held;
      const [first, ...others] = marksOf(note ?? element, context);
      if (!first) return [];
      const isOne = others.length === 0 && first.kind !== "stroke";
      if (first.kind === "stroke" && (label || element.startBinding || element.endBinding || element.type === "arrow")) lose("heads, labels and connections of very long lines");
      if (element.link && label?.link && label.link !== element.link) lose("links of labels");
      const attachments = [...extraStyleOf(note ?? element, first, label, label && element.points ? paperAt(label, areas, paper) : paper), ...linksOf(element.link || label?.link, lose)];
      const { author } = note ?? (element.note ? element : {});
      if (author) attachments.push({ key: "author", value: String(author) });
      const set = { ...settingsOf(element, isOne, label), ...(attachments.length && { attachments }), ...first.set };
      const id = element.id && tied.has(element.id) ? { id: String(element.id) } : {};
      hints.set(set, { frame: element.frameId, isElbow: element.elbowed, start: hintOf(element.startBinding), end: hintOf(element.endBinding) });
      return [{ ...first, ...id, ...((element.frameId || element.elbowed || Object.keys(set).length) && { set }) }, ...others.map((mark) => ({ ...mark, ...sharedWithParts(element) }))];
    } catch (error) {
      // A field that is missing, or of another type, is met in many ways.
      if (!(error instanceof TypeError || error instanceof DOMException)) throw error;
      lose("damaged elements");
      return [];
    }
  });
  return { marks, images, hints };
}

/** The colour behind a line's label, which covers the line with it. @param {any} label @param {any[]} areas the lowest first @param {number} paper */
function paperAt(label, areas, paper) {
  const [x, y] = [label.x + label.width / 2, label.y + label.height / 2];
  const beneath = areas.filter((area) => area.x < x && x < area.x + area.width && area.y < y && y < area.y + area.height);
  return beneath.reduce((below, area) => tint(Number(colorOf(area.backgroundColor)), (coverOf(area) * (area.opacity ?? 100)) / 100, below), paper);
}

/** How much a fill covers, from 0 to 1. @param {any} element */
const coverOf = ({ fillStyle, backgroundColor }) => (HATCHING.get(fillStyle) ?? 1) * opacityOf(backgroundColor);

/** A box that Liveboard exported for a note becomes a note again. @param {any} box @param {any} label */
function noteOf(box, label) {
  const note = box.customData?.liveboard === "note" && label && colorOf(box.backgroundColor);
  return note ? { ...box, type: "text", note, author: box.customData.author, text: label.originalText ?? label.text, fontSize: label.fontSize, strokeColor: label.strokeColor } : null;
}

/** @param {any} link @param {Context["lose"]} lose */
function linksOf(link, lose) {
  const url = safeUrl(/^[\w-]+(\.[\w-]+)+(\/|$)/.test(link) ? `https://${link}` : link);
  if (link && !url) lose("links");
  return url ? [{ key: "link", value: JSON.stringify({ url }) }] : [];
}

/** Excalidraw itself always writes `focus` or `fixedPoint`. @param {any} binding */
const hintOf = (binding) => (!binding || binding.isAnchor ? undefined : binding.fixedPoint || binding.focus !== undefined ? "exact" : "unknown");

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
    // The board does not wrap the label of a line.
    ...(words && { words: String((LINES.includes(type) ? words.text : words.originalText) ?? words.text ?? ""), letters: sizeOf(words.fontSize) }),
    ...(isFrame && { frame: 1, words: String(name ?? "Frame"), letters: unit(FRAME.fontSize) }),
    ...(isOne && startBinding && { start: anchorOf(startBinding) }),
    ...(isOne && endBinding && { end: anchorOf(endBinding) }),
  };
}

/** The style that a mark has no field for, as an attachment. @param {any} element @param {any} mark @param {any} label @param {number} paper */
function extraStyleOf({ type, roundness, strokeSharpness, width, height, strokeColor, backgroundColor, fillStyle, textAlign, evenOdd }, mark, label, paper) {
  const fillOpacity = mark.kind === "shape" && mark.fill ? Math.round(100 * coverOf({ fillStyle, backgroundColor })) : 100;
  // A label has no opacity of its own.
  const beneath = mark.fill ? tint(mark.fill - 1, (fillOpacity * mark.opacity) / 10_000, paper) : paper;
  const labelColor = label && tint(styleOf(label).color, styleOf(label).opacity / 100, beneath);
  const style = {
    ...(fillOpacity < 100 && { fillOpacity }),
    ...(label && LINES.includes(type) && paper !== WHITE && { labelPaper: paper + 1 }),
    ...(type === "rectangle" && (roundness || strokeSharpness === "round") && { radius: unit(Math.min(roundness?.value ?? (roundness?.type < ADAPTIVE_RADIUS || !roundness ? Infinity : RADIUS_MAX), width / 4, height / 4)) }),
    ...(mark.kind === "shape" && strokeColor && colorOf(strokeColor) === null && { noOutline: true }),
    ...(evenOdd && { evenOdd: true }),
    ...((mark.text?.includes("\n") || (mark.form === "text" && mark.width > 0)) && ["center", "right"].includes(textAlign) && { align: textAlign }),
    ...(["left", "right"].includes(label?.textAlign) && { align: label.textAlign }),
    ...(["top", "bottom"].includes(label?.verticalAlign) && { valign: label.verticalAlign }),
    ...(label && labelColor !== mark.color && { labelColor }),
  };
  return Object.keys(style).length ? [{ key: "style", value: JSON.stringify(style) }] : [];
}

/** The settings of an element's further marks. @param {any} element */
function sharedWithParts({ groupIds, locked }) {
  const set = { ...(locked && { locked: 1 }), ...(groupIds?.length && { groupName: String(groupIds.at(-1)) }) };
  return Object.keys(set).length ? { set } : {};
}

/** Files keep deleted elements, and at times the bindings to them. Those count for nothing. @param {Set<unknown>} deleted ids @param {any} element */
function untiedFrom(deleted, element) {
  const stale = ["startBinding", "endBinding"].filter((name) => element?.[name] && deleted.has(element[name].elementId));
  return stale.reduce((untied, name) => ({ ...untied, [name]: null }), element);
}

/** @param {any} binding */
function anchorOf({ elementId, fixedPoint }) {
  const [x, y] = (fixedPoint ?? [0.5, 0.5]).map(thousandths);
  return { of: String(elementId), x, y };
}

/** @param {any} element @param {Context} context @returns {any[]} */
function marksOf(element, context) {
  const { type, x, y, width, height } = element;
  if (element.groupIds?.length > 1) context.lose("inner groups");
  if (type === "diamond" && element.roundness) context.lose("round corners of diamonds");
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
  context.lose("embedded pages");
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
  const { backgroundColor, strokeColor = hexOf(INK) } = element;
  const [fill, ink] = [colorOf(backgroundColor), colorOf(strokeColor)];
  const opaque = styleOf({ ...element, strokeColor: undefined });
  if (fill === null) return { ...(ink === null ? opaque : styleOf(element)), fill: 0 };
  if (HATCHING.has(element.fillStyle)) lose("hatching");
  return { ...opaque, color: tint(ink ?? fill, opacityOf(strokeColor), fill), fill: fill + 1 };
}

/** @param {any} element */
const isLoop = ({ type, points }) => type !== "arrow" && points.length > 3 && Math.hypot(points[0][0] - points.at(-1)[0], points[0][1] - points.at(-1)[1]) <= LOOP_GAP;

/** @param {any} element @param {Context} context */
function lineOf(element, context) {
  const { type, roundness, strokeSharpness, elbowed, startArrowhead = null, endArrowhead = type === "arrow" ? "arrow" : null } = element;
  const style = isLoop(element) ? filledStyleOf(element, context) : { ...styleOf(element), fill: 0 };
  const { length } = element.points;
  const isCurved = (roundness || strokeSharpness === "round") && !elbowed && length > 2 && length < POINTS / 8;
  // A curve turns about the middle of the curve, not of its points.
  const points = units(placed(isCurved ? { ...element, points: curve(element.points) } : element));
  if (style.fill) points.splice(-2, 2, ...points.slice(0, 2));
  if (style.fill && points.length > 2 * POINTS) context.lose("fills of very long outlines");
  const special = [startArrowhead, endArrowhead].filter((head) => head && head !== "arrow");
  if (special.length) context.lose(special.every((head) => head === "triangle") ? "filled arrowheads" : "special arrowheads");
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
  const { x, y, width, textAlign = "left" } = element;
  const height = heightOf(element);
  const text = element.text ?? "";
  const size = sizeOf(fittedSize(element, width + (element.autoResize === false ? 0 : element.fontSize / 2), height, measure));
  if (element.note) return [{ kind: "text", form: "note", ...styleOf(element), size, fill: element.note + 1, x: unit(x), y: unit(y), width: unit(width), text: text || " " }];
  const body = { kind: /** @type {const} */ ("text"), form: /** @type {const} */ ("text"), ...styleOf(element), size, fill: 0, width: 0 };
  if (text === "") return [];
  // Programs that write such files often leave out the size of a text.
  if (width === undefined || height === undefined) return [{ ...body, x: unit(x), y: unit(y), text: String(text) }];
  if (element.wraps || element.autoResize === false) return [{ ...body, x: unit(x), y: unit(y), width: unit(width), text: String(element.originalText ?? text) }];
  const own = layoutOf({ ...body, x: 0, y: 0, text: String(text) }, size, measure);
  const free = width - own.width / UNITS_PER_PIXEL;
  const shift = { center: 0, right: free / 2 }[String(textAlign)] ?? -free / 2;
  const [[middleX, middleY] = [0, 0]] = turned(element, [[x + width / 2 + shift, y + height / 2]]);
  return [{ ...body, x: Math.round(unit(middleX) - own.width / 2), y: Math.round(unit(middleY) - own.height / 2), text: String(text) }];
}

/** @param {any} element @param {Context} context */
function imageOf({ x, y, width, height, fileId, scale, crop, opacity }, { files, images, lose }) {
  const [, type = "", base64 = ""] = /^data:([\w/+.-]+);base64,(.*)$/s.exec(files[fileId]?.dataURL ?? "") ?? [];
  if (!IMAGES.includes(type) || !type) {
    lose(type ? `images of the type ${type}` : "images that are not in the file");
    return [];
  }
  const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const part = crop ? [crop.x / crop.naturalWidth, crop.y / crop.naturalHeight, crop.width / crop.naturalWidth, crop.height / crop.naturalHeight] : [0, 0, 1, 1];
  const edit = { part, scale: [0, 1].map((axis) => (scale?.[axis] < 0 ? -1 : 1)), alpha: (opacity ?? 100) / 100 };
  const isEdited = crop || edit.scale.includes(-1) || edit.alpha < 1;
  // An edited image gets its own hash when the page has redrawn it.
  const hash = toHex(sha256(isEdited ? new TextEncoder().encode(JSON.stringify([fileId, edit])) : bytes));
  images.push({ sha256: hash, type, bytes, ...(isEdited && { edit }) });
  return [{ kind: "image", type, sha256: hash, fileBytes: bytes.length, x: unit(x), y: unit(y), width: sizeOf(width), height: sizeOf(height) }];
}

/** @param {any} element */
const styleOf = ({ strokeColor, strokeWidth, opacity }) => ({
  color: colorOf(strokeColor) ?? INK,
  size: sizeOf(strokeWidth ?? 1),
  opacity: Math.max(1, Math.min(100, Math.round((opacity ?? 100) * (strokeColor ? opacityOf(strokeColor) : 1)))),
});

/** @param {number} pixels */
const unit = (pixels) => Math.round(pixels * UNITS_PER_PIXEL);

/** @param {number} pixels */
const sizeOf = (pixels) => Math.max(1, unit(pixels));
