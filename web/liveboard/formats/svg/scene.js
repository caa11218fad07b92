// Reads an SVG as Excalidraw elements, so that its shapes and texts stay editable. The browser resolves styles and transforms.

import { html } from "../../../assets/dom.js";
import { fieldsOf } from "../../client/attachments.js";
import { ImportError } from "../../client/board_file.js";
import { hexOf } from "../../render/colours.js";
import { SANS_SERIF } from "../excalidraw/texts.js";
import { paperOf } from "../excalidraw/scene.js";
import { removeHiddenLetters, reportDashes, reportInnerClipping, reportLetters, reportObjectsOutside } from "./differences.js";
import { labelsIn } from "./html_labels.js";
import { fittedImage } from "./images.js";
import { subpathsOf } from "./path.js";
import { safeCopy } from "./safe_copy.js";
import { allowed } from "./xml.js";

/** @typedef {import("./path.js").Point} Point */
/** @typedef {{source: Document, canvas: OffscreenCanvasRenderingContext2D, files: Record<string, any>, sizes: import("./images.js").ImageSizes, lose: (what: string) => void}} Context */

/** A drawing without a size of its own is at least this wide, in pixels. */
const WIDTH_MIN = 240;
const POSITIONED = "[x], [y], [dy]";

/** A scene with shapes in place of its SVG images. @param {import("../excalidraw/scene.js").Scene} scene @param {Context["lose"]} lose @param {Context["sizes"]} sizes */
export function withSvgImages(scene, lose, sizes) {
  const files = { ...scene.files };
  const elements = scene.elements.flatMap((image, at) => {
    const [, base64] = (image?.type === "image" && !image.isDeleted && /^data:image\/svg\+xml;base64,(.*)/s.exec(files[image.fileId]?.dataURL)) || [];
    if (!base64 || !globalThis.document) return [image];
    try {
      const inner = sceneOfSvg(new TextDecoder().decode(Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0))), lose, sizes, image);
      if (image.crop) lose("crops of SVG images");
      for (const [id, file] of Object.entries(inner.files)) files[`${at} ${id}`] = file;
      const groupIds = [image.groupIds?.at(-1) ?? `image ${at}`];
      // Arrows and a link hold on to this box.
      const box = { ...image, type: "rectangle", strokeColor: "transparent", backgroundColor: inner.paper === undefined ? "" : hexOf(inner.paper), fillStyle: "solid", roughness: 0, groupIds };
      return [box, ...inner.elements.map((each) => ({ ...each, groupIds, locked: image.locked, fileId: `${at} ${each.fileId}` }))];
    } catch (error) {
      if (error instanceof ImportError || error instanceof DOMException) return [image];
      throw error;
    }
  });
  return { ...scene, elements, files };
}

/** @param {string} text @param {Context["lose"]} lose @param {Context["sizes"]} sizes @param {any} [image] an element whose place the drawing takes @returns {import("../excalidraw/scene.js").Scene & {size: {width: number, height: number}}} */
export function sceneOfSvg(text, lose, sizes, image) {
  const { root, sheet, source } = safeCopy(text, lose);
  const holder = html("div");
  holder.style.cssText = `all: initial; position: fixed; top: 0; left: 0; opacity: 0; color-scheme: only light; forced-color-adjust: none; color: #000; font-family: "Quartet Board"`;
  holder.style.width = `${Math.max(root.viewBox.baseVal?.width || 800, WIDTH_MIN)}px`;
  const shadow = holder.attachShadow({ mode: "closed" });
  shadow.adoptedStyleSheets = [sheet];
  root.style.display ||= "block";
  shadow.append(root);
  document.body.append(holder);
  try {
    const canvas = /** @type {OffscreenCanvasRenderingContext2D} */ (new OffscreenCanvas(1, 1).getContext("2d", { willReadFrequently: true }));
    const context = { source, canvas, files: {}, sizes, lose };
    if (image) {
      if (!root.viewBox.baseVal?.width) root.setAttribute("viewBox", `0 0 ${root.width.baseVal.value} ${root.height.baseVal.value}`);
      root.style.cssText += "; display: block; max-width: none; width: 100%; height: 100%";
      const transform = `translate(${image.x}px, ${image.y}px) rotate(${image.angle ?? 0}rad) scale(${image.scale ?? 1})`;
      Object.assign(holder.style, { width: `${image.width}px`, height: `${image.height}px`, transform });
    }
    reportObjectsOutside(root, lose);
    const { width, height } = root.getBoundingClientRect();
    return { elements: elementsOf(root, image?.opacity ?? 100, context), files: context.files, paper: paperOf(getComputedStyle(root).backgroundColor), size: { width, height } };
  } finally {
    holder.remove();
  }
}

/** @param {Element} node @param {number} inherited opacity in percent @param {Context} context @returns {any[]} */
function elementsOf(node, inherited, context) {
  const style = getComputedStyle(node);
  const opacity = inherited * Number(style.opacity);
  const matrix = node instanceof SVGGraphicsElement && node.getScreenCTM();
  const isHidden = style.display === "none" || !opacity;
  if (isHidden) context.lose(node.childElementCount ? "hidden layers" : "invisible objects");
  if (isHidden || !matrix || node.dataset.liveboard === "paper") return [];
  if ([style.clipPath, style.maskImage, style.filter].some((value) => value !== "none")) context.lose("clipping, masks and filters");
  const { localName } = node;
  const { a, b, c, d, e, f } = matrix;
  const scale = Math.sqrt(Math.abs(a * d - b * c));
  const place = (/** @type {Point} */ [x, y]) => /** @type {Point} */ ([a * x + c * y + e, b * x + d * y + f]);
  const boxOf = (/** @type {{x: number, y: number, width: number, height: number}} */ own) => {
    const [[x, y], width, height] = [place([own.x + own.width / 2, own.y + own.height / 2]), own.width * Math.hypot(a, b), own.height * Math.hypot(c, d)];
    return { x: x - width / 2, y: y - height / 2, width, height, angle: Math.atan2(b, a) };
  };
  if (node instanceof SVGSVGElement) reportInnerClipping(node, context.lose);
  if (localName === "g" || localName === "svg") {
    const children = [...node.children].flatMap((child) => elementsOf(child, opacity, context));
    const { link } = node.dataset;
    const unlinked = children.find((child) => child.link === undefined);
    if (link && unlinked) unlinked.link = link;
    else if (link && children.length) context.lose("links around links");
    return rejoined(node, children, boxOf);
  }
  if (node instanceof SVGForeignObjectElement) return elementsOfHtml(node, { opacity, scale, boxOf }, context);
  if (node instanceof SVGTextElement) {
    removeHiddenLetters(node, context.lose);
    reportLetters(node, context.lose);
  } else if (style.visibility !== "visible") {
    context.lose("invisible objects");
    return [];
  }
  const strokeWidth = Number.parseFloat(style.strokeWidth) * scale;
  const fill = paintOf(localName === "line" ? "none" : style.fill, Number(style.fillOpacity), context);
  const stroke = paintOf(strokeWidth ? style.stroke : "none", Number(style.strokeOpacity), context);
  const base = { groupIds: ["svg"], opacity: opacity * (fill.alpha || stroke.alpha || 1), strokeWidth, strokeColor: stroke.color, backgroundColor: fill.color, strokeStyle: strokeStyleOf(style) };
  if (node instanceof SVGTextElement) {
    const lines = linesOf(node);
    const links = [...new Set([...node.querySelectorAll("[data-link]")].map((each) => each.getAttribute("data-link")))];
    if (links.length > 1) context.lose("links inside texts");
    return lines.filter(({ text }) => text.trim()).map(({ text, box, owner }) => {
      const own = getComputedStyle(owner);
      const strokeColor = paintOf(inkOf(own), 1, context).color;
      // Figma ends a line with a line break, which shows as nothing.
      const shown = own.whiteSpace.startsWith("pre") ? text.replace(/\n+$/, "") : text.replace(/[ \t\n]+/g, " ").replace(/^ | $/g, "");
      return { ...base, ...boxOf(box), type: "text", text: shown, textAlign: "center", link: links[0], strokeColor, fontSize: Number.parseFloat(own.fontSize) * scale };
    });
  }
  if (node instanceof SVGImageElement) {
    const fileId = Object.keys(context.files).length;
    context.files[fileId] = { dataURL: node.dataset.href };
    const { box, crop } = fittedImage(node, context.sizes);
    const isMirrored = a * d < b * c;
    return [{ ...base, ...boxOf(box), type: "image", fileId, crop, scale: [1, isMirrored ? -1 : 1] }];
  }
  if (!fill.alpha && !stroke.alpha) return [];
  reportDashes(node, context.lose);
  if (["rect", "circle", "ellipse"].includes(localName)) {
    const radius = node instanceof SVGRectElement && (node.rx.baseVal.value || node.ry.baseVal.value);
    const box = boxOf(node.getBBox());
    if (Math.abs(a * c + b * d) > 0.01 * scale ** 2) context.lose("skew");
    return box.width && box.height ? [{ ...base, ...box, type: localName === "rect" ? "rectangle" : "ellipse", roundness: radius && { value: radius * scale } }] : [];
  }
  reportMarkers(style, context);
  const [startArrowhead, endArrowhead] = [style.markerStart, style.markerEnd].map((marker) => (marker === "none" ? null : "arrow"));
  const line = { ...base, type: "line", x: 0, y: 0, startArrowhead, endArrowhead, evenOdd: style.fillRule === "evenodd" };
  return outlinesOf(subpathsOf(pathDataOf(node)).map((path) => path.map(place)), line);
}

/**
 * A label stands where the browser has laid it out, and keeps the width at which it wraps.
 * @param {SVGForeignObjectElement} node @param {{opacity: number, scale: number, boxOf: (box: import("./html_labels.js").Box) => object}} placing @param {Context} context
 */
function elementsOfHtml(node, { opacity, scale, boxOf }, context) {
  const { labels, papers } = labelsIn(node, context.lose);
  const rectangles = papers.map(({ box, color }) => {
    const fill = paintOf(color, 1, context);
    return { type: "rectangle", groupIds: ["svg"], ...boxOf(box), opacity: opacity * fill.alpha, strokeColor: "transparent", backgroundColor: fill.color };
  });
  const texts = labels.map(({ text, shown, box, owner, align, wraps }) => {
    const style = getComputedStyle(owner);
    const look = { opacity, strokeColor: paintOf(style.color, 1, context).color, fontSize: Number.parseFloat(style.fontSize) * scale, fontFamily: SANS_SERIF };
    return { type: "text", groupIds: ["svg"], ...boxOf(box), ...look, text: shown, originalText: text, textAlign: align, autoResize: !wraps };
  });
  return [...rectangles, ...texts];
}

/**
 * The lines of a text that Liveboard exported become one text or note again, unless somebody has changed their words.
 * @param {SVGGraphicsElement} group @param {any[]} children its elements @param {(box: DOMRect) => object} boxOf
 */
function rejoined(group, children, boxOf) {
  const { text, form, wraps, align, box } = /** @type {Record<string, any>} */ (fieldsOf(group.dataset.liveboard));
  const [words, signature] = typeof text === "string" && box ? group.querySelectorAll("text") : [];
  const start = words?.querySelector("tspan");
  const lettersOf = (/** @type {string} */ each) => allowed(each).replace(/\s/g, "");
  const first = children.find(({ type }) => type === "text");
  if (!words || !start || !first || lettersOf(words.textContent ?? "") !== lettersOf(text)) return children;
  const [x, y] = ["x", "y"].map((name) => Number(start.getAttribute(name)) + box[name]);
  const whole = { ...first, ...boxOf({ ...box, x, y }), text, wraps, textAlign: align };
  const others = children.filter(({ type }) => type !== "text");
  const note = form === "note" && Number.parseInt(others[0]?.backgroundColor.slice(1), 16);
  return note ? [{ ...whole, note, author: signature?.textContent }] : [...others, whole];
}

/** A path's fill is one polygon, so that holes stay holes. Its outline is one line per subpath. @param {Point[][]} paths @param {any} line */
function outlinesOf(paths, line) {
  const [first] = paths;
  if (!first) return [];
  if (paths.length === 1 && String(first[0]) === String(first.at(-1))) return [{ ...line, points: first }];
  const area = { ...line, strokeColor: "transparent", startArrowhead: null, endArrowhead: null, points: paths.flatMap((path) => [...path, path[0], first[0]]) };
  return [
    ...(line.backgroundColor !== "transparent" && paths.some(({ length }) => length > 2) ? [area] : []),
    ...(line.strokeColor === "transparent" ? [] : paths.map((points) => ({ ...line, backgroundColor: "transparent", points }))),
  ];
}

/** The board has one kind of arrowhead, and none within a line. @param {CSSStyleDeclaration} style @param {Context} context */
function reportMarkers(style, { source, lose }) {
  if (style.markerMid !== "none") lose("markers within lines");
  for (const marker of [style.markerStart, style.markerEnd]) {
    const id = /#([^")]+)/.exec(marker)?.[1];
    if (id && source.getElementById(id)?.querySelector("circle, ellipse, rect, text, image")) lose("special arrowheads");
  }
}

/** @param {Element} node */
function pathDataOf(node) {
  if (node instanceof SVGLineElement) return `M${[node.x1, node.y1, node.x2, node.y2].map(({ baseVal }) => baseVal.value)}`;
  return node.getAttribute("d") ?? `M${node.getAttribute("points") ?? ""}${node.localName === "polygon" ? "z" : ""}`;
}

/**
 * A `<tspan>` with a position of its own starts a line, at any depth. `owner` has the style of the line's first letter.
 * @param {Element} text @returns {{text: string, box: DOMRect, owner: Element}[]}
 */
function linesOf(text) {
  for (const child of [...text.childNodes]) {
    const isStart = child instanceof Element && (child.matches(POSITIONED) || child.querySelector(POSITIONED));
    if (isStart) continue;
    const line = child.previousSibling ?? text.insertBefore(document.createElementNS(text.namespaceURI, "tspan"), child);
    line.appendChild(child);
  }
  return /** @type {SVGGraphicsElement[]} */ ([...text.children]).flatMap((line) =>
    line.querySelector(POSITIONED) ? linesOf(line) : { text: line.textContent ?? "", box: line.getBBox(), owner: firstOwnerIn(line) });
}

/** @param {Element} element @returns {Element} */
function firstOwnerIn(element) {
  const first = [...element.childNodes].find(({ textContent }) => textContent?.trim());
  return first instanceof Element ? firstOwnerIn(first) : element;
}

/** Letters that have only an outline get its colour. @param {CSSStyleDeclaration} style */
const inkOf = ({ fill, stroke }) => (fill === "none" ? stroke : fill);

/** @param {CSSStyleDeclaration} style */
function strokeStyleOf({ strokeDasharray, strokeWidth }) {
  if (!/[1-9]/.test(strokeDasharray)) return "solid";
  return Number.parseFloat(strokeDasharray) <= Number.parseFloat(strokeWidth) ? "dotted" : "dashed";
}

/** A gradient becomes its first colour. @param {string} paint @param {number} opacity @param {Context} context */
function paintOf(paint, opacity, { source, canvas, lose }) {
  if (paint === "none") return { color: "transparent", alpha: 0 };
  const [, id] = /#([^")]+)/.exec(paint) ?? [];
  const stop = id ? source.getElementById(id)?.querySelector("stop") : null;
  if (id) lose("gradients and patterns");
  canvas.fillStyle = "silver";
  canvas.fillStyle = stop?.getAttribute("stop-color") ?? /stop-color:([^;]+)/.exec(stop?.getAttribute("css") ?? "")?.[1] ?? paint;
  canvas.clearRect(0, 0, 1, 1);
  canvas.fillRect(0, 0, 1, 1);
  const [red = 0, green = 0, blue = 0, alpha = 0] = canvas.getImageData(0, 0, 1, 1).data;
  return { color: alpha * opacity ? hexOf((red << 16) | (green << 8) | blue) : "transparent", alpha: (alpha / 255) * opacity };
}
