// The scene that a file of Excalidraw holds: a drawing, a library, the clipboard, and exported PNG and SVG pictures.

const KEYWORD = "application/vnd.excalidraw+json";
const PNG_START = [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a];
const GAP = 40;

/** Elements from the lowest to the highest, and the files of images by their id. @typedef {{elements: any[], files: Record<string, any>}} Scene */

/** @param {any} file parsed JSON @returns {Scene | null} null when it is no file of Excalidraw */
export function sceneOf(file) {
  if (file?.type === "excalidraw" || file?.type === "excalidraw/clipboard") {
    return Array.isArray(file.elements) ? { elements: file.elements, files: file.files ?? {} } : null;
  }
  if (file?.type !== "excalidrawlib") return null;
  // The first version lists elements, the second items that have them.
  const items = (file.libraryItems ?? file.library ?? []).map((/** @type {any} */ item) => (Array.isArray(item) ? item : item?.elements));
  return { elements: beside(items.filter(Array.isArray)), files: {} };
}

/** The JSON in an exported picture; null when it has none. @param {Uint8Array} bytes @returns {Promise<string | null>} */
export async function textInPicture(bytes) {
  const text = PNG_START.every((byte, at) => bytes[at] === byte) ? textInPng(bytes) : textInSvg(new TextDecoder().decode(bytes));
  if (!text) return null;
  const packed = JSON.parse(text);
  // The oldest pictures have the drawing as it is.
  if (!("encoded" in packed)) return text;
  const content = bytesOf(packed.encoded);
  if (!packed.compressed) return new TextDecoder().decode(content);
  return new Response(new Blob([content]).stream().pipeThrough(new DecompressionStream("deflate"))).text();
}

/** Of the chunks of a PNG (its specification, §5.3) the text under Excalidraw's keyword. @param {Uint8Array} bytes */
function textInPng(bytes) {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  for (let at = PNG_START.length; at + 8 <= bytes.length; at += 12 + view.getUint32(at)) {
    const data = bytes.subarray(at + 8, at + 8 + view.getUint32(at));
    if (stringOf(bytes.subarray(at + 4, at + 8)) !== "tEXt" || stringOf(data.subarray(0, KEYWORD.length)) !== KEYWORD) continue;
    return stringOf(data.subarray(KEYWORD.length + 1));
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

/** The items of a library in a row. @param {any[][]} items */
function beside(items) {
  let right = 0;
  return items.flatMap((elements) => {
    const left = Math.min(...elements.map(({ x }) => x));
    const top = Math.min(...elements.map(({ y }) => y));
    const dx = right - left;
    right += Math.max(...elements.map(({ x, width }) => x + width)) - left + GAP;
    return elements.map((element) => ({ ...element, x: element.x + dx, y: element.y - top }));
  });
}

/** @param {string} text a letter for each byte */
const bytesOf = (text) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

/** @param {Uint8Array} bytes */
function stringOf(bytes) {
  let text = "";
  for (const byte of bytes) text += String.fromCharCode(byte);
  return text;
}
