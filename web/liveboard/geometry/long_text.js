// Splits a text that is too long for one operation.

import { TEXT_BYTES_MAX } from "../core/operations.js";
import { layoutOf } from "./text_layout.js";

/** @typedef {import("../core/types.d.ts").Text} Text */

const bytes = new Uint8Array(TEXT_BYTES_MAX);

/** A text in as many as it takes, each below the one before. @param {Text} text @param {import("./text_layout.js").Measure} measure @returns {Text[]} */
export function texts(text, measure) {
  let { y } = text;
  return piecesOf(text.text).map((piece) => {
    const body = { ...text, text: piece, y };
    y += Math.ceil(layoutOf(body, text.size, measure).height);
    return body;
  });
}

/** Cut between lines, or else between words, or else between letters. @param {string} text @returns {string[]} */
export function piecesOf(text) {
  const pieces = [];
  let rest = text;
  while (rest) {
    const { read = 0 } = new TextEncoder().encodeInto(rest, bytes);
    const fits = rest.slice(0, read);
    const cut = read === rest.length ? 0 : fits.lastIndexOf("\n") + 1 || fits.search(/\s\S*$/u) + 1;
    const piece = fits.slice(0, cut || read);
    rest = rest.slice(piece.length);
    pieces.push(piece.replace(/\n$/, ""));
  }
  return pieces;
}
