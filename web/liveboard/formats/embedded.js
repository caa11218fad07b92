// Puts a board's file into an SVG or PNG, so that the picture opens for editing again.

import { exportBoard, FORMAT, fromBase64 } from "../client/board_file.js";
import { toHex } from "../core/bytes.js";
import { sha256 } from "../core/sha256.js";

/** The attachments that show in a picture. An SVG also has its links. */
const VISIBLE = ["author", "style", "route"];
/** libxml2 refuses a text of more than 10 MB, so a scene comes in pieces. */
const PIECES = /.{1,1000000}/g;
const IEND_BYTES = 12;
/** PNG specification, §5.5. */
const CRC_TABLE = Int32Array.from({ length: 256 }, (_, crc) => {
  for (let bit = 0; bit < 8; bit += 1) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  return crc;
});

/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** A file in ASCII that names neither the board nor its sites. @param {Shown[]} marks @param {string[]} kept attachments @param {Map<string, Uint8Array>} [files] */
function sceneOf(marks, kept, files) {
  const ids = new Map();
  const text = JSON.stringify(exportBoard({ shown: () => marks }, {}, files), (name, value) => {
    if (name === "attachments") return value.filter((/** @type {{key: string}} */ { key }) => kept.includes(key));
    if (!["id", "of", "groupName"].includes(name)) return value;
    if (!ids.has(value)) ids.set(value, `m${ids.size}`);
    return ids.get(value);
  });
  return text.replace(/[^ -~]/g, (letter) => `\\u${letter.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Adds a text chunk, which `textInPicture` reads. @param {Blob} png @param {Shown[]} marks @param {Map<string, Uint8Array>} files */
export function pngWithScene(png, marks, files) {
  const chunk = new TextEncoder().encode(`tEXt${FORMAT}\0${sceneOf(marks, VISIBLE, files)}`);
  const crc = ~chunk.reduce((sum, byte) => Number(CRC_TABLE[(sum ^ byte) & 255]) ^ (sum >>> 8), -1);
  const word = (/** @type {number} */ value) => Uint8Array.of(value >> 24, value >> 16, value >> 8, value);
  const parts = [png.slice(0, -IEND_BYTES), word(chunk.length - 4), chunk, word(crc), png.slice(-IEND_BYTES)];
  return new Blob(parts, { type: png.type });
}

/** Elements for an SVG, which has the images already. @param {Shown[]} marks */
export const sceneElements = (marks) =>
  btoa(sceneOf(marks, [...VISIBLE, "link"])).replace(PIECES, `<metadata class="${FORMAT}">$&</metadata>\n`);

/** The board's file in an SVG; null if it has none or a damaged one. @param {string} svg @param {(what: string) => void} lose @returns {Record<string, any> | null} */
export function fileInSvg(svg, lose) {
  const pieces = [...svg.matchAll(new RegExp(`<[\\w:]*metadata(?=[^<>]*${FORMAT})[^<>]*>([^<]*)`, "g"))];
  if (!pieces.length) return null;
  const images = [...svg.matchAll(/href=["']data:(image\/\w+);base64,([^"']*)/g)].map(([, type, base64]) => [
    toHex(sha256(fromBase64(base64) ?? new Uint8Array())),
    { type, base64 },
  ]);
  try {
    return { ...JSON.parse(atob(pieces.map(([, piece]) => piece).join(""))), images: Object.fromEntries(images) };
  } catch {
    lose("damaged editing data");
    return null;
  }
}
