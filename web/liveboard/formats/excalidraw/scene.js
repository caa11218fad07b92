// The scene that a file of Excalidraw holds: a drawing, a library, the clipboard, and exported PNG and SVG pictures.

import { FORMAT, stringOf } from "../../client/board_file.js";
import { boxOfPoints } from "../../geometry/shapes.js";
import { EXCALIDRAW, hasContent } from "../known_fields.js";
import { colorOf, opacityOf, tint, WHITE } from "./colours.js";
import { placed } from "./points.js";

const KEYWORD = "application/vnd.excalidraw+json";
const PNG_START = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a];
const GAP = 40;
/** A background with all these bits passes for the board's own. */
const PALE = 0xf0f0f0;

/** Elements from the lowest to the highest, the files of images by their id, and the colour behind them. @typedef {{elements: any[], files: Record<string, any>, paper?: number}} Scene */

/**
 * @param {any} file parsed JSON @param {(what: string) => void} lose @param {import("../known_fields.js").UnknownFields} unknown
 * @returns {Scene | null} null when it is no file of Excalidraw
 */
export function sceneOf(file, lose, unknown) {
  const scene = sceneIn(file);
  if (!scene) return null;
  unknown.check(file, EXCALIDRAW.file);
  for (const item of file.libraryItems ?? []) if (item?.name) lose("names of library items");
  for (const element of scene.elements.filter((each) => each && !each.isDeleted)) {
    unknown.check(element, EXCALIDRAW.element);
    if (hasContent(element.customData) && !element.customData.liveboard) lose("data of other programs");
  }
  return scene;
}

/** @param {any} file @returns {Scene | null} */
function sceneIn(file) {
  if (file?.type === "excalidraw" || file?.type === "excalidraw/clipboard") {
    return Array.isArray(file.elements) ? { elements: file.elements, files: file.files ?? {}, paper: paperOf(file.appState?.viewBackgroundColor) } : null;
  }
  if (file?.type !== "excalidrawlib") return null;
  // The first version lists elements, the second items that have them.
  const items = (file.libraryItems ?? file.library ?? []).map((/** @type {any} */ item) => (Array.isArray(item) ? item : item?.elements));
  return { elements: beside(items.filter(Array.isArray)), files: {} };
}

/** The colour of a background; undefined if the board's own will do. @param {unknown} css */
export function paperOf(css) {
  const paper = tint(colorOf(css) ?? WHITE, opacityOf(css));
  return (paper & PALE) === PALE ? undefined : paper;
}

/** The JSON in an exported picture; null when it has none. @param {Uint8Array} bytes @returns {Promise<string | null>} */
export async function textInPicture(bytes) {
  const text = PNG_START.every((byte, at) => bytes[at] === byte) ? textInPng(bytes) : textInSvg(new TextDecoder().decode(bytes));
  if (!text) return null;
  const packed = JSON.parse(text);
  // Our pictures and Excalidraw's oldest have the drawing as it is.
  if (!("encoded" in packed)) return text;
  const content = bytesOf(packed.encoded);
  if (!packed.compressed) return new TextDecoder().decode(content);
  return new Response(new Blob([content]).stream().pipeThrough(new DecompressionStream("deflate"))).text();
}

/** Of the chunks of a PNG (its specification, §5.3) the text under Excalidraw's keyword or ours. @param {Uint8Array} bytes */
function textInPng(bytes) {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = PNG_START.length; at + 8 <= bytes.length; at += 12 + view.getUint32(at)) {
    const data = bytes.subarray(at + 8, at + 8 + view.getUint32(at));
    const keyword = [KEYWORD, FORMAT].find((each) => stringOf(data.subarray(0, each.length)) === each);
    if (keyword && stringOf(bytes.subarray(at + 4, at + 8)) === "tEXt") return stringOf(data.subarray(keyword.length + 1));
  }
  return null;
}

/** @param {string} svg */
function textInSvg(svg) {
  const [, payload] = /<!-- payload-start -->\s*([\w+/=]+)\s*<!-- payload-end -->/.exec(svg) ?? [];
  if (!payload || !svg.includes(`<!-- payload-type:${KEYWORD} -->`)) return null;
  const [, version = "1"] = /<!-- payload-version:(\d+) -->/.exec(svg) ?? [];
  const text = atob(payload);
  return version === "1" ? new TextDecoder().decode(bytesOf(text)) : text;
}

/** Lays out the items of a library in rows, each as one group. @param {any[][]} items */
function beside(items) {
  const columns = Math.ceil(Math.sqrt(2 * items.length));
  let [left, top, bottom] = [0, 0, 0];
  return items.filter(({ length }) => length).flatMap((elements, at) => {
    if (at % columns === 0) [left, top] = [0, bottom];
    const box = boxOfPoints(elements.flatMap((each) => (each.points ? placed(each).flat() : [each.x, each.y, each.x + each.width, each.y + each.height])));
    const [dx, dy] = [left - box.x0, top - box.y0];
    left += box.x1 - box.x0 + GAP;
    bottom = Math.max(bottom, top + box.y1 - box.y0 + GAP);
    // Different items may use the same ids.
    const own = (/** @type {string} */ id) => id && `${at} ${id}`;
    return elements.map((element) => {
      const [startBinding, endBinding] = [element.startBinding, element.endBinding].map((each) => each && { ...each, elementId: own(each.elementId) });
      return { ...element, x: element.x + dx, y: element.y + dy, id: own(element.id), containerId: own(element.containerId), frameId: own(element.frameId), startBinding, endBinding, groupIds: [...(element.groupIds ?? []).slice(0, -1).map(own), own("item")] };
    });
  });
}

/** @param {string} text a letter for each byte */
const bytesOf = (text) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
