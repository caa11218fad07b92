// Puts pages and texts on a desk, and says where they are.

import { withSettings } from "../../web/liveboard/client/settings.js";
import { keyOf } from "../../web/liveboard/core/operations.js";
import { homesOf } from "../../web/liveboard/geometry/page_contents.js";
import { framesOf, pagesOf } from "../../web/liveboard/geometry/page_order.js";

/** @typedef {import("./liveboard_desk.js").Desk} Desk */
/** @typedef {import("./liveboard_layouts.js").Meant} Meant */

export const STYLE = { color: 0, size: 8, opacity: 100, fill: 0 };
export const SHEET = { width: 827, height: 1169, isSheet: true };

/** @param {number} pixels */
export const units = (pixels) => Math.round(8 * pixels);

/** @param {Desk} desk @param {any[]} marks */
export const make = (desk, marks) => desk.doAll(withSettings(marks, desk.replica));

/** @param {Desk} desk @param {Meant} page @returns {string} the key of the frame */
export function addPage(desk, { x, y, width, height, isSheet, turn = 0 }, words = "Frame") {
  const box = { x0: units(x), y0: units(y), x1: units(x) + units(width), y1: units(y) + units(height) };
  const set = isSheet ? { turn, locked: 1, groupName: "page" } : { turn };
  const frame = { kind: "shape", form: "rectangle", ...STYLE, ...box, set: { ...set, frame: 1, words } };
  const file = { kind: "image", type: "image/webp", sha256: "a".repeat(64), fileBytes: 9 };
  const picture = { ...file, x: box.x0, y: box.y0, width: units(width), height: units(height), set };
  return make(desk, isSheet ? [frame, picture] : [frame])[0] ?? "";
}

/** @param {Desk} desk @param {number} x @param {number} y */
export function addText(desk, x, y, text = "x") {
  return (
    make(desk, [{ kind: "text", form: "text", ...STYLE, size: 80, x: units(x), y: units(y), width: 0, text }])[0] ?? ""
  );
}

/** Makes the pages in a random order. @param {Desk} desk @param {Meant[]} meant @param {() => number} roll @returns {string[]} the keys in the meant order */
export function addShuffled(desk, meant, roll) {
  const lots = meant.map((page) => ({ page, lot: roll(), key: "" }));
  for (const each of lots.toSorted((one, other) => one.lot - other.lot)) each.key = addPage(desk, each.page);
  return lots.map(({ key }) => key);
}

/** @param {Desk} desk @param {number} count @returns {string[]} */
export function addPdf(desk, count) {
  return Array.from({ length: count }, (_, at) => addPage(desk, { x: 0, y: at * 1233, ...SHEET }, `Page ${at + 1}`));
}

/** @param {Desk} desk */
export const orderOn = (desk) => framesOf(desk.scene).map((frame) => keyOf(frame.operation));

/** The upper left corner of a frame or a text. @param {Desk} desk @param {string} key */
export function cornerOf(desk, key) {
  const { operation, dx, dy } = /** @type {any} */ (desk.scene.get(key));
  return { x: (operation.x0 ?? operation.x) + dx, y: (operation.y0 ?? operation.y) + dy };
}

/** @param {Desk} desk @param {string} key @param {string} frame */
export function offsetOf(desk, key, frame) {
  const mark = cornerOf(desk, key);
  const page = cornerOf(desk, frame);
  return { dx: mark.x - page.x, dy: mark.y - page.y };
}

/** The key of the frame of an object's page. @param {Desk} desk @param {string} key */
export const pageKeyOf = (desk, key) => homesOf(desk.scene, pagesOf(desk.scene)).get(key)?.page.key;

/** A list that gets every later message. @param {Desk} desk */
export function messagesOf(desk) {
  /** @type {string[]} */
  const said = [];
  desk.editor.addEventListener("say", (event) => said.push(/** @type {CustomEvent} */ (event).detail));
  return said;
}
