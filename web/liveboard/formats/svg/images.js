// Fits the image of an `<image>` element into the element's box, as its `preserveAspectRatio` says.

/** @typedef {{width: number, height: number}} Size */
/** @typedef {Size & {x: number, y: number}} Box */
/** The part of an image that shows, in its pixels. @typedef {Box & {naturalWidth: number, naturalHeight: number}} Crop */

/** The share of the spare room that lies before the image. */
const ALIGNMENTS = new Map(Object.entries({ Min: 0, Mid: 0.5, Max: 1 }));

/** The sizes of a file's images in pixels. An import cannot wait for the browser to decode them, so it runs twice. */
export class ImageSizes {
  /** @type {Map<string, Size | undefined>} */
  #sizes = new Map();

  /** Gives nothing before `measure`, or for an unreadable image. @param {string} url */
  of(url) {
    if (!this.#sizes.has(url)) this.#sizes.set(url, undefined);
    return this.#sizes.get(url);
  }

  /** Decodes the images that were asked for. Returns whether any size is known now. */
  async measure() {
    for (const url of this.#sizes.keys()) this.#sizes.set(url, await decodedSize(url).catch(() => undefined));
    return [...this.#sizes.values()].some(Boolean);
  }
}

/** The import reports linked and damaged images when it stores the others. @param {string} url */
async function decodedSize(url) {
  const base64 = /^data:image\/\w+;base64,(.*)$/s.exec(url)?.[1];
  if (!base64) return undefined;
  const bytes = Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0));
  const bitmap = await createImageBitmap(new Blob([bytes]));
  const size = { width: bitmap.width, height: bitmap.height };
  bitmap.close();
  return size;
}

/** @param {SVGImageElement} node @param {ImageSizes} sizes @returns {{box: Box, crop?: Crop}} */
export function fittedImage(node, sizes) {
  const natural = sizes.of(node.dataset.href ?? "");
  const frame = frameOf(node, natural);
  const rule = node.getAttribute("preserveAspectRatio") ?? "";
  if (!natural || !frame.width || !frame.height || rule.includes("none")) return { box: frame };
  const [, across = "", down = ""] = /x(M..)Y(M..)/.exec(rule) ?? [];
  const left = ALIGNMENTS.get(across) ?? 0.5;
  const top = ALIGNMENTS.get(down) ?? 0.5;
  const scales = [frame.width / natural.width, frame.height / natural.height];
  if (!rule.includes("slice")) {
    const box = aligned(scaled(natural, Math.min(...scales)), frame, left, top);
    return { box };
  }
  const part = aligned(scaled(frame, 1 / Math.max(...scales)), { x: 0, y: 0, ...natural }, left, top);
  const isWhole = Math.round(part.width) === natural.width && Math.round(part.height) === natural.height;
  if (isWhole) return { box: frame };
  return { box: frame, crop: { ...part, naturalWidth: natural.width, naturalHeight: natural.height } };
}

/** A missing width or height follows from the image. @param {SVGImageElement} node @param {Size | undefined} natural */
function frameOf(node, natural) {
  const x = node.x.baseVal.value;
  const y = node.y.baseVal.value;
  const given = { width: node.width.baseVal.value, height: node.height.baseVal.value };
  const hasWidth = /\d/.test(node.getAttribute("width") ?? "");
  const hasHeight = /\d/.test(node.getAttribute("height") ?? "");
  if (!natural || (hasWidth && hasHeight)) return { x, y, ...given };
  if (hasWidth) return { x, y, ...scaled(natural, given.width / natural.width) };
  if (hasHeight) return { x, y, ...scaled(natural, given.height / natural.height) };
  return { x, y, ...natural };
}

/** @param {Size} size @param {number} factor */
function scaled({ width, height }, factor) {
  return { width: width * factor, height: height * factor };
}

/** @param {Size} size @param {Box} room @param {number} left @param {number} top */
function aligned(size, room, left, top) {
  const x = room.x + (room.width - size.width) * left;
  const y = room.y + (room.height - size.height) * top;
  return { x, y, ...size };
}
