// Lets the browser paint an SVG file. As an image, the file runs no script and loads nothing.

import { toBase64 } from "../../client/board_file.js";
import { hexOf } from "../../render/colours.js";
import { allowed } from "./xml.js";

/** An imported SVG file, with its size in pixels. Its top left corner is the origin of the imported marks.
 * `paper` is the colour that the import has put beneath them. @typedef {{text: string, width: number, height: number, paper?: number}} Original */

const NAMESPACE = "http://www.w3.org/2000/svg";
/** The board is light in both themes. */
const LIGHT = `<style xmlns="${NAMESPACE}">:root { color-scheme: only light !important }</style>`;

/**
 * @param {Original} original @param {number} scale
 * @param {number | undefined} paper nothing keeps the file's transparency
 * @throws {DOMException} the browser cannot show the file, or a proxy's Content-Security-Policy forbids that
 */
export async function paintOriginal({ text, width, height }, scale, paper) {
  const image = new Image();
  image.src = `data:image/svg+xml;base64,${toBase64(new TextEncoder().encode(asImage(text)))}`;
  await image.decode();
  const canvas = new OffscreenCanvas(Math.ceil(width * scale), Math.ceil(height * scale));
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (
    canvas.getContext("2d", { willReadFrequently: true })
  );
  if (paper !== undefined) {
    context.fillStyle = hexOf(paper);
    context.fillRect(0, 0, canvas.width, canvas.height);
  }
  context.scale(scale, scale);
  context.drawImage(image, 0, 0, width, height);
  return context;
}

/** The text is decoded already, so its declaration goes. An SVG from a web page may lack its namespace. @param {string} text */
function asImage(text) {
  const decoded = allowed(text).replace(/^\s*<\?xml\s[^>]*>/, "");
  const named = decoded.includes(NAMESPACE) ? decoded : decoded.replace("<svg", `<svg xmlns="${NAMESPACE}"`);
  const end = [...named.matchAll(/<\/(\w+:)?svg\s*>/g)].at(-1)?.index;
  return end === undefined ? named : named.slice(0, end) + LIGHT + named.slice(end);
}
