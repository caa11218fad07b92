// Reads tldraw files and snapshots (version 2 and later) as Excalidraw elements. Pages are placed side by side.

import { ImportError } from "../../client/board_file.js";
import { turned } from "../../geometry/boxes.js";
import { boxOfPoints } from "../../geometry/shapes.js";
import { LINE_HEIGHT } from "../../geometry/text_layout.js";
import { hexOf } from "../../render/colours.js";
import { tint } from "../excalidraw/colours.js";
import { reportUnread } from "./losses.js";
import { arc, polygon, segmentPoints } from "./points.js";

/** @typedef {import("./points.js").Point} Point */
/** @typedef {{shapes: Map<string, any>, bindings: Map<string, any>, lose: (what: string) => void}} Context */

/** tldraw's colour names, in the board's palette. @type {Record<string, number>} */
const COLOURS = {
  black: 0x1d1b17, grey: 0x9aa3ad, white: 0xffffff, red: 0xd4453b, "light-red": 0xf47c7c, orange: 0xdd6b1a, yellow: 0xf0b040,
  green: 0x0c8f66, "light-green": 0x50b060, blue: 0x4466e0, "light-blue": 0x50a0f0, violet: 0xaa40c8, "light-violet": 0xdd88f0,
};
/** Line width, text size and label size in pixels. @type {Record<string, number[]>} */
const SIZES = { s: [2, 18, 18], m: [3.5, 24, 22], l: [5, 36, 26], xl: [10, 44, 32] };
/** How much of its colour each kind of fill has. @type {Record<string, number>} */
const FILLS = { semi: 0, solid: 0.2, pattern: 0.35, fill: 1, "lined-fill": 0.85 };
const NOTE_SIDE = 200;
const NOTE_YELLOW = 0xfbe7a1;
const PAGE_GAP = 400;
/** Between a curved arrow and its shape, in pixels. */
const ARROW_GAP = 4;

/** @param {any} file parsed JSON @param {Context["lose"]} lose @param {import("../known_fields.js").UnknownFields} unknown @returns {import("../excalidraw/scene.js").Scene | null} null for other formats */
export function sceneOfTldraw(file, lose, unknown) {
  if (file.document?.pages) throw new ImportError("This file is from tldraw 1. Open it in tldraw and save it again.");
  const store = file.tldrawFileFormatVersion ? file.records : (file.document ?? file).store;
  if (!store) return null;
  /** @type {any[]} */
  const records = Object.values(store).filter(Boolean).sort(byIndex);
  reportUnread(records, lose, unknown);
  const all = (/** @type {string} */ name) => records.filter(({ typeName }) => typeName === name);
  /** @type {Map<string, any[]>} */
  const children = new Map();
  for (const shape of all("shape")) if (!children.get(shape.parentId)?.push(shape)) children.set(shape.parentId, [shape]);
  const bindings = new Map(all("binding").map(({ fromId, toId, props }) => [`${fromId} ${props?.terminal}`, { ...props, boundShapeId: toId }]));
  /** @type {number | undefined} */
  let right;
  const elements = all("page").flatMap(({ id }) => {
    const shapes = descendants({ id, x: 0, y: 0, rotation: 0, opacity: 1, groupIds: [] }, children);
    const context = { shapes: new Map(shapes.map((shape) => [shape.id, shape])), bindings, lose };
    const page = shapes.flatMap((shape) => {
      try {
        return elementsOf(shape, context);
      } catch (error) {
        if (!(error instanceof TypeError || error instanceof RangeError || error instanceof DOMException)) throw error;
        lose("damaged elements");
        return [];
      }
    });
    const { x0, x1 } = boxOfPoints(page.flatMap(({ points, x, width }) => points?.flat() ?? [x, 0, x + width, 0]));
    const dx = right === undefined ? 0 : right - x0;
    if (x0 <= x1) right = x1 + dx + PAGE_GAP;
    return page.map((element) => ({ ...element, x: element.x + dx }));
  });
  [...children.values()].flat().forEach(() => lose("shapes without a page"));
  return { elements, files: Object.fromEntries(all("asset").map(({ id, props }) => [id, { dataURL: props?.src }])) };
}

/** @param {any} one @param {any} other */
const byIndex = ({ index: one = "" }, { index: other = "" }) => (one < other ? -1 : Number(one > other));

/** Shapes in page coordinates, the lowest first. Takes them out of `children`. @param {any} parent @param {Map<string, any[]>} children @returns {any[]} */
function descendants(parent, children) {
  const own = children.get(parent.id) ?? [];
  children.delete(parent.id);
  return own.flatMap((child) => {
    const [x, y] = onPage(parent, [Number(child.x), Number(child.y)]);
    const groupIds = parent.type === "group" ? [parent.id, ...parent.groupIds] : parent.groupIds;
    const frameId = parent.type === "frame" ? parent.id : parent.frameId;
    const shape = { ...child, isLocked: child.isLocked || (parent.type === "group" && parent.isLocked), x, y, groupIds, frameId, rotation: parent.rotation + (child.rotation ?? 0), opacity: parent.opacity * (child.opacity ?? 1) };
    return [shape, ...descendants(shape, children)];
  });
}

/** tldraw rotates a shape about its top left corner. @param {any} shape @param {Point} point */
const onPage = ({ x, y, rotation }, [dx, dy]) => turned([x + dx, y + dy], [x, y], rotation);

/** @param {any} shape @returns {Point} */
function sizeOf({ type, props }) {
  const { w, h = 0, growY = 0, scale = 1, size } = props;
  if (type === "text") return [w * scale, textOf(props).split("\n").length * Number(SIZES[size]?.[1]) * LINE_HEIGHT * scale];
  return type === "note" ? [NOTE_SIDE * scale, (NOTE_SIDE + growY) * scale] : [Number(w ?? 0), Number(h) + Number(growY)];
}

/** @param {any} props */
const textOf = ({ text, richText }) => (richText ? plainText(richText) : String(text ?? ""));

/** @param {any} node of a ProseMirror document @param {string} [bullet] what begins an item of a list @returns {string} */
function plainText({ type, text, attrs, content = [] }, bullet = "•") {
  if (type === "hardBreak") return "\n";
  const first = Number(attrs?.start ?? 1);
  const parts = content.map((/** @type {any} */ child, /** @type {number} */ at) => plainText(child, type === "orderedList" ? `${first + at}.` : undefined));
  return text ?? (type === "listItem" ? `${bullet} ` : "") + parts.join(["paragraph", "heading"].includes(type) ? "" : "\n");
}

/** tldraw outlines its letters, so they show on a fill of their own colour. The board's letters need another colour. @param {any} props */
function labelColourOf({ labelColor = "black", color, fill }) {
  const isHidden = labelColor === color && ["fill", "lined-fill"].includes(fill);
  const opposite = color === "white" ? "black" : "white";
  return COLOURS[isHidden ? opposite : labelColor] ?? 0;
}

/** @param {any} shape @param {Context} context @returns {any[]} */
function elementsOf(shape, context) {
  const { id, type, props, rotation, groupIds } = shape;
  const [strokeWidth = 2, fontSize = 24, labelSize = 22] = (SIZES[props.size] ?? []).map((size) => size * (props.scale ?? 1));
  const color = COLOURS[props.color] ?? 0;
  const fill = FILLS[props.fill];
  const base = {
    id, groupIds, frameId: shape.frameId, strokeWidth, locked: shape.isLocked, link: props.url, opacity: 100 * shape.opacity, strokeColor: hexOf(color),
    strokeStyle: props.dash, backgroundColor: fill === undefined ? "transparent" : hexOf(tint(color, fill)),
  };
  const [width, height] = sizeOf(shape);
  const [middleX, middleY] = onPage(shape, [width / 2, height / 2]);
  const box = { ...base, x: middleX - width / 2, y: middleY - height / 2, width, height, angle: rotation };
  const line = (/** @type {Point[]} */ points) => ({ ...base, type: "line", x: 0, y: 0, points: points.map((point) => onPage(shape, point)) });
  const text = textOf(props);
  if (JSON.stringify(props.richText)?.includes('"marks":[{')) context.lose("text formatting");
  const textAlign = { start: "left", end: "right" }[String(props.textAlign ?? props.align).replace("-legacy", "")] ?? "center";
  const verticalAlign = { start: "top", end: "bottom" }[String(props.verticalAlign)];
  const words = { type: "text", text, textAlign, verticalAlign, fontSize: labelSize, strokeColor: hexOf(labelColourOf(props)) };
  const label = text ? [{ ...words, containerId: id }] : [];
  switch (type) {
    case "group":
      return [];
    case "geo": {
      const corners = polygon(props.geo, width, height);
      const isKnown = ["rectangle", "ellipse", "diamond"].includes(props.geo);
      if (!corners && !isKnown) context.lose(`outlines of the shape ${String(props.geo).slice(0, 24)}`);
      return [corners ? line(corners) : { ...box, type: isKnown ? props.geo : "rectangle", roundness: props.geo === "oval" }, ...label];
    }
    case "text":
      return [{ ...box, type, text, textAlign, fontSize, wraps: !props.autoSize }];
    case "note":
      return [{ ...box, ...words, note: props.color === "black" ? NOTE_YELLOW : tint(color, 0.45) }];
    case "arrow":
      return [{ ...base, ...arrowOf(shape, context) }, ...label];
    case "line":
      return [{ ...line(Object.values(props.points ?? props.handles).sort(byIndex).map(({ x, y }) => [x, y])), roundness: props.spline === "cubic" }];
    case "draw":
    case "highlight": {
      /** @type {Point[]} */
      const points = props.segments.flatMap(segmentPoints).map((/** @type {any} */ { x, y }) => [x * (props.scaleX ?? 1), y * (props.scaleY ?? 1)]);
      if (props.isPen) context.lose("pen pressure");
      if (props.isClosed) return [line([...points, ...points.slice(0, 1)])];
      const marker = { strokeWidth: fontSize / 4, opacity: 0.4 * base.opacity, ...(props.color === "black" && { strokeColor: "#ffdd00" }) };
      const isStraight = type === "draw" && props.segments.some((/** @type {any} */ segment) => segment.type === "straight");
      return [isStraight ? line(points) : { ...line(points), type: "freedraw", strokeWidth: strokeWidth / 4, ...(type === "highlight" && marker) }];
    }
    case "image":
      if (props.crop?.isCircle) context.lose("round crops of images");
      return [{ ...box, type, fileId: props.assetId, crop: props.crop && cropOf(props.crop), scale: [props.flipX ? -1 : 1, props.flipY ? -1 : 1] }];
    case "bookmark":
    case "embed":
      return [{ ...box, type: "embeddable" }];
    default:
      return [{ ...box, type, name: props.name || null }];
  }
}

/** Other outlines than ellipses and diamonds count as their box. @param {any} shape @param {Point} point */
function covers(shape, [x, y]) {
  const [[width, height], [left, top]] = [sizeOf(shape), turned([x - shape.x, y - shape.y], [0, 0], -shape.rotation)];
  const [across, down] = [Math.abs(left - width / 2) / (width / 2 + ARROW_GAP), Math.abs(top - height / 2) / (height / 2 + ARROW_GAP)];
  return ({ ellipse: Math.hypot(across, down), diamond: across + down }[String(shape.props.geo)] ?? Math.max(across, down)) < 1;
}

/** Older files keep a binding inside the arrow's end, newer ones in a record. @param {any} shape @param {Context} context */
function arrowOf(shape, { shapes, bindings, lose }) {
  const { id, props } = shape;
  const elbowed = props.kind === "elbow";
  const bend = elbowed ? 0 : (props.bend ?? 0);
  const endOf = (/** @type {string} */ name) => {
    const { boundShapeId, normalizedAnchor, isPrecise = true, isExact = false } = bindings.get(`${id} ${name}`) ?? props[name];
    const target = shapes.get(boundShapeId);
    if (boundShapeId && !target) lose("connections to groups, labels or missing objects");
    if (!target) return { point: onPage(shape, [props[name].x, props[name].y]) };
    const [{ x, y }, [width, height]] = [isPrecise ? normalizedAnchor : { x: 0.5, y: 0.5 }, sizeOf(target)];
    const binding = { elementId: boundShapeId, fixedPoint: [x, y], isAnchor: elbowed || !(isExact || Math.abs(bend) >= 1) };
    return { point: onPage(target, [x * width, y * height]), binding, hiddenBy: isExact ? null : target };
  };
  const [start, end] = [endOf("start"), endOf("end")];
  const [startArrowhead, endArrowhead] = [props.arrowheadStart, props.arrowheadEnd].map((head) => (head === "none" ? null : head));
  if (elbowed && (props.elbowMidPoint ?? 0.5) !== 0.5) lose("moved segments of elbow arrows");
  if (textOf(props) && (props.labelPosition ?? 0.5) !== 0.5) lose("moved labels of arrows");
  const points = arc(start.point, end.point, bend, [start, end].map(({ hiddenBy }) => (point) => Boolean(hiddenBy) && covers(hiddenBy, point)));
  return { type: "arrow", x: 0, y: 0, points, elbowed, startBinding: start.binding, endBinding: end.binding, startArrowhead, endArrowhead };
}

/** @param {any} crop in shares of the image */
const cropOf = ({ topLeft: { x, y }, bottomRight }) => ({ x, y, width: bottomRight.x - x, height: bottomRight.y - y, naturalWidth: 1, naturalHeight: 1 });
