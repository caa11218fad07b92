// Reads a ticket's QR code without a network, for browsers that have no BarcodeDetector.
// It knows only the kind that `tickets/qr.py` prints: version 4, level M, bytes (ISO/IEC 18004). pretix's has level H.

import { SIZE, sightings } from "./qr-locate.js";

/** Levels M and H: the blocks, and the check codewords in each. */
const LEVELS = [{ blocks: [0, 1], checks: 18 }, { blocks: [0, 1, 2, 3], checks: 16 }];
const BYTE_MODE = 4;
const NO_MORE_SEGMENTS = 0;
const ASCII_MAX = 127;
const WHITE = 255;
/** @type {((x: number, y: number) => number)[]} a module is inverted where its mask gives 0 */
const MASKS = [
  (x, y) => (x + y) % 2,
  (_, y) => y % 2,
  (x) => x % 3,
  (x, y) => (x + y) % 3,
  (x, y) => (Math.floor(x / 3) + Math.floor(y / 2)) % 2,
  (x, y) => ((x * y) % 2) + ((x * y) % 3),
  (x, y) => (((x * y) % 2) + ((x * y) % 3)) % 2,
  (x, y) => (((x + y) % 2) + ((x * y) % 3)) % 2,
];

// Arithmetic in GF(256). Polynomials have their lowest power first.
const [EXP, LOG] = [new Uint8Array(255), new Uint8Array(256)];
for (let n = 0, value = 1; n < 255; n++, value = (value << 1) ^ (value & 0x80 ? 0x11d : 0)) [EXP[n], LOG[value]] = [value, n];
const power = (/** @type {number} */ n) => EXP[(n + 255) % 255] ?? 0;
const times = (a = 0, b = 0) => (a && b ? power((LOG[a] ?? 0) + (LOG[b] ?? 0)) : 0);
const over = (a = 0, b = 1) => times(a, power(-(LOG[b] ?? 0)));
const evaluate = (/** @type {number[]} */ polynomial, /** @type {number} */ x) => polynomial.reduceRight((sum, each) => times(sum, x) ^ each, 0);

/**
 * @typedef {object} Reading
 * @property {string} code "" if none was read
 * @property {boolean} seesCode whether the picture shows a QR code, even one that this reader cannot read
 */

/**
 * Reads a dark code on a light ground, or a light one on a dark ground, as a phone in dark mode may show it.
 * @param {Uint8Array} grey one value per pixel
 * @param {number} width
 * @returns {Reading}
 */
export function readTicket(grey, width) {
  const plain = readDarkCode(grey, width);
  if (plain.seesCode) return plain;
  const inverted = grey.map((value) => WHITE - value);
  return readDarkCode(inverted, width);
}

/**
 * @param {Uint8Array} grey
 * @param {number} width
 * @returns {Reading}
 */
function readDarkCode(grey, width) {
  let seesCode = false;
  for (const { isClear, grids } of sightings(grey, width)) {
    seesCode ||= isClear;
    for (const grid of grids) {
      const code = decoded(grid);
      if (code !== "") return { code, seesCode: true };
    }
  }
  return { code: "", seesCode };
}

/** @param {(x: number, y: number) => boolean} grid */
function decoded(grid) {
  // Only the right mask passes the error check, so the format bits need not be read.
  for (const mask of MASKS) {
    const all = codewords((x, y) => grid(x, y) !== (mask(x, y) === 0));
    for (const { blocks, checks } of LEVELS) {
      /** @type {number[]} */
      const data = [];
      const isWhole = blocks.every((block) => data.length < data.push(...corrected(all.filter((_, nth) => nth % blocks.length === block), checks)));
      if (isWhole) return textOf(data);
    }
  }
  return "";
}

/**
 * The text of one segment of bytes. Any other content gives "", because a part of a text would be another code.
 * @param {number[]} data
 */
function textOf(data) {
  if ((data[0] ?? 0) >> 4 !== BYTE_MODE) return "";
  const [length = 0, ...bytes] = data.map((byte, nth) => ((byte & 15) << 4) | ((data[nth + 1] ?? 0) >> 4));
  const nextMode = (bytes[length] ?? 0) >> 4;
  const text = bytes.slice(0, length);
  // Encoders differ in how they write other letters than ASCII.
  return nextMode === NO_MORE_SEGMENTS && text.every((byte) => byte <= ASCII_MAX) ? String.fromCharCode(...text) : "";
}

/**
 * The bits run up and down in pairs of columns from the right, around the fixed patterns.
 * @param {(x: number, y: number) => boolean} bitAt
 */
function codewords(bitAt) {
  let bits = "";
  for (let right = SIZE - 1, isUp = true; right > 0; right -= right === 8 ? 3 : 2, isUp = !isUp) {
    for (let step = 0; step < SIZE; step++) {
      const y = isUp ? SIZE - 1 - step : step;
      for (const x of [right, right - 1]) {
        const isFinder = (y < 9 && (x < 9 || x >= SIZE - 8)) || (x < 9 && y >= SIZE - 8);
        const isAlignment = Math.abs(x - (SIZE - 7)) <= 2 && Math.abs(y - (SIZE - 7)) <= 2;
        if (!isFinder && !isAlignment && y !== 6) bits += Number(bitAt(x, y));
      }
    }
  }
  return (bits.match(/.{8}/g) ?? []).map((byte) => parseInt(byte, 2));
}

/**
 * Reed-Solomon: Berlekamp-Massey locates the errors, and Forney's formula gives their values.
 * @param {number[]} block @param {number} checks
 * @returns {number[]} the data codewords, or none if the block is too damaged
 */
function corrected(block, checks) {
  const received = [...block].reverse();
  const syndromesOf = (/** @type {number[]} */ word) => Array.from({ length: checks }, (_, n) => evaluate(word, power(n)));
  const syndromes = syndromesOf(received);
  let [locator, previous, errors] = [[1], [1], 0];
  const discrepancy = (/** @type {number} */ n) => locator.reduce((sum, each, nth) => sum ^ times(each, syndromes[n - nth]), 0);
  for (let n = 0; n < checks; n++) {
    previous = [0, ...previous];
    const delta = discrepancy(n);
    const next = Array.from({ length: checks + 1 }, (_, nth) => (locator[nth] ?? 0) ^ times(delta, previous[nth]));
    if (delta !== 0 && 2 * errors <= n) [previous, errors] = [locator.map((each) => over(each, delta)), n + 1 - errors];
    locator = next;
  }
  const evaluator = syndromes.map((_, n) => discrepancy(n));
  const oddTerms = locator.map((each, nth) => (nth % 2 === 1 ? each : 0));
  const mended = received.map((each, n) => (evaluate(locator, power(-n)) === 0 ? each ^ over(evaluate(evaluator, power(-n)), evaluate(oddTerms, power(-n))) : each));
  return syndromesOf(mended).some(Boolean) ? [] : mended.reverse().slice(0, -checks);
}
