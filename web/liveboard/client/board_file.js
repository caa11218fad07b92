// Exports the visible marks as JSON, and imports such a file.

import { CodecError, toHex } from "../core/bytes.js";
import { decodeOperation, encodeOperation } from "../core/codec.js";
import { isMark, keyOf } from "../core/operations.js";
import { sha256 } from "../core/sha256.js";
import { runsOf } from "../geometry/outline.js";
import { beginningOf, namesOf, operationsOf, settingsOf } from "./settings.js";
import { withoutDeletedComments } from "./threads.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Mark} Mark */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

export const FORMAT = "liveboard-board-1";
/** About as long as a text may be in a browser; a full board comes to less. */
export const FILE_CHARACTERS_MAX = 500 * 2 ** 20;
/** Of one text in a file, or on the clipboard. */
export const TEXT_CHARACTERS_MAX = 400_000;
const BASE64_STEP = 0x8000;

/** It is no board. The message is a sentence for people. */
export class ImportError extends Error {
  /** @override */
  name = "ImportError";
}

/** @typedef {{sha256: string, type: string, bytes: Uint8Array}} ImageFile */

/**
 * A board's marks as they show, moved, restyled and erased as they are, as a value for `JSON.stringify`.
 * @param {{shown: () => Iterable<Shown>}} picture
 * @param {{title?: string, rev?: number, digest?: string, polls?: {ballots: {of: string}[]}[]}} about
 * @param {Map<string, Uint8Array>} [files] of the images that are to go along, by hash
 */
export function exportBoard(picture, about, files = new Map()) {
  const marks = namedMarksOf([...picture.shown()], about.polls?.flatMap(({ ballots }) => ballots.map(({ of }) => of)));
  const images = marks.flatMap((mark) => {
    const bytes = mark.kind === "image" && files.get(mark.sha256);
    return bytes ? [[mark.sha256, { type: mark.type, base64: toBase64(bytes) }]] : [];
  });
  return { format: FORMAT, ...about, marks, images: Object.fromEntries(images) };
}

/**
 * What a file comes to: bodies for operations of one's own, in their order; what was left out, and why; and the images
 * to be kept beside the board before they are drawn.
 * @param {string} text
 * @returns {{bodies: Mark[], skipped: {what: string, count: number}[], images: ImageFile[]}}
 * @throws {ImportError}
 */
export const importBoard = (text) => importParsed(parsed(text));

/** The same of JSON that was parsed. @param {Record<string, any>} file @returns {{bodies: Mark[], skipped: {what: string, count: number}[], images: ImageFile[]}} */
export function importParsed(file) {
  if (file.format !== FORMAT) throw new ImportError("This is not a Liveboard, Excalidraw, tldraw or SVG file.");
  /** @type {Map<string, number>} */
  const skipped = new Map();
  /** @param {string} what */
  const skip = (what) => void skipped.set(what, (skipped.get(what) ?? 0) + 1);
  if (!Array.isArray(file.marks)) throw new ImportError("This file has no marks.");
  const bodies = bodiesOf(file.marks, skip);
  for (const { set } of bodies) if (Array.isArray(set?.attachments)) set.attachments = withoutDeletedComments(set.attachments);
  const images = imagesOf(file.images, skip);
  return { bodies, skipped: [...skipped].map(([what, count]) => ({ what, count })), images };
}

/** Those of the candidates that are marks. @param {any[]} candidates @param {(what: string) => void} skip */
export function bodiesOf(candidates, skip) {
  return candidates.flatMap((candidate) => {
    const body = checked(candidate);
    if (!body) skip("invalid or oversized marks");
    return body ?? [];
  });
}

/** A file's JSON. @param {string} text @returns {Record<string, any>} @throws {ImportError} */
export function parsed(text) {
  if (text.length > FILE_CHARACTERS_MAX) throw new ImportError("This file is too large.");
  if (!text.trim()) throw new ImportError("This file is empty.");
  try {
    return JSON.parse(text) ?? {};
  } catch {
    throw new ImportError(/^\s*[{[]/.test(text) ? "This file is not valid JSON." : "The board opens pictures, PDF, SVG, and the files of Liveboard, Excalidraw and tldraw.");
  }
}

/** A mark as the codec reads it, null when it is none. @param {any} candidate @returns {Mark | null} */
export function checked(candidate) {
  try {
    const stamp = { site: "0".repeat(16), seq: 1, lamport: 1 };
    const beginning = beginningOf(candidate);
    const { site, seq, lamport, ...body } = decodeOperation(encodeOperation({ ...beginning, ...stamp }));
    if (beginning !== candidate) {
      if (candidate.text.length > TEXT_CHARACTERS_MAX) return null;
      // Encoding replaces half a surrogate pair, which no operation may hold.
      Object.assign(body, { text: new TextDecoder().decode(new TextEncoder().encode(candidate.text)) });
    }
    const { set, id } = candidate;
    const names = new Map([set?.start, set?.end].flatMap((anchor) => (anchor ? [[anchor.of, stamp]] : [])));
    for (const each of set ? operationsOf(set, stamp, names) : []) encodeOperation({ ...each, ...stamp });
    return isMark(body) ? /** @type {Mark} */ ({ ...body, ...(set && { set }), ...(id !== undefined && { id: String(id) }) }) : null;
  } catch (error) {
    // A field that is missing, or of another type, is met in many ways.
    if (error instanceof CodecError || error instanceof TypeError) return null;
    throw error;
  }
}

/** Marks as they show; those that others are tied to have an `id`. @param {Shown[]} shown @param {string[]} [named] keys of further marks that get one @returns {Mark[]} */
export function namedMarksOf(shown, named = []) {
  const names = new Set([...namesOf(shown), ...named]);
  return shown.flatMap((each) => {
    const id = keyOf(each.operation);
    return names.has(id) ? marksOf(each).map((mark) => ({ ...mark, id })) : marksOf(each);
  });
}

/** A mark as it shows: a stroke in the pieces that are left of it. @param {Shown} shown @returns {Mark[]} */
export function marksOf(shown) {
  const { operation, dx, dy, color, size, opacity, fill, removed } = shown;
  const { site, seq, lamport, ...mark } = operation;
  const set = settingsOf(shown);
  if (mark.kind === "image") return [{ ...mark, ...set, x: mark.x + dx, y: mark.y + dy }];
  const style = { color, size, opacity, ...(fill === null ? {} : { fill }), ...set };
  if (mark.kind === "text") return [{ ...mark, ...style, x: mark.x + dx, y: mark.y + dy }];
  // A bent line has its points in `set`.
  if (mark.kind === "shape") return [{ kind: "shape", form: mark.form, fill: mark.fill, ...style, x0: mark.x0 + dx, y0: mark.y0 + dy, x1: mark.x1 + dx, y1: mark.y1 + dy }];
  const { points, pressures } = mark;
  return runsOf(points.length / 2, removed).map(([start, end]) => ({
    ...mark,
    ...style,
    points: Array.from({ length: 2 * (end - start) }, (_, at) => Number(points[2 * start + at]) + (at % 2 ? dy : dx)),
    pressures: pressures && Array.from({ length: end - start }, (_, at) => Number(pressures[start + at])),
  }));
}

/** @param {any} images @param {(what: string) => void} skip @returns {ImageFile[]} */
function imagesOf(images, skip) {
  return Object.entries(images ?? {}).flatMap(([name, image]) => {
    const bytes = fromBase64(image?.base64);
    if (bytes && toHex(sha256(bytes)) === name) return [{ sha256: name, type: String(image.type), bytes }];
    skip("damaged images");
    return [];
  });
}

/** @param {Uint8Array} bytes */
export const toBase64 = (bytes) => btoa(stringOf(bytes));

/** A letter for each byte. @param {Uint8Array} bytes */
export function stringOf(bytes) {
  let text = "";
  for (let at = 0; at < bytes.length; at += BASE64_STEP) text += Reflect.apply(String.fromCharCode, null, bytes.subarray(at, at + BASE64_STEP));
  return text;
}

/** @param {any} text @returns {Uint8Array | null} */
export function fromBase64(text) {
  try {
    return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
  } catch {
    return null;
  }
}
