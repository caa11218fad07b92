// Measures how much two pictures of one size differ. Another font, or a line that lies a pixel aside, does not count.

/** @typedef {{x0: number, y0: number, x1: number, y1: number}} Zone in pixels */
/** @typedef {{width: number, zones: Zone[], differs: Uint8Array, isDrawn: Uint8Array}} Findings */

/** A colour may be found this many pixels from its place. */
const REACH_PX = 2;
/** A channel may be off by this much, of 255. */
const TOLERANCE = 40;
const CHANNELS = 3;

/**
 * The share of the drawing that only one picture has, from 0 to 1. Even areas that both have are no part of the
 * drawing, or a wide background would hide every fault.
 * @param {ImageData} one @param {ImageData} other
 * @param {Zone[]} zones around texts. Within one, a colour may be found anywhere.
 */
export function differenceOf(one, other, zones) {
  const differs = new Uint8Array(one.width * one.height);
  const isDrawn = new Uint8Array(differs.length);
  const findings = { width: one.width, zones, differs, isDrawn };
  for (let channel = 0; channel < CHANNELS; channel += 1) {
    const first = channelOf(one, channel);
    const second = channelOf(other, channel);
    markMissing(first, second, findings);
    markMissing(second, first, findings);
  }
  const count = (/** @type {Uint8Array} */ flags) => flags.reduce((sum, flag) => sum + flag, 0);
  return count(differs) / (count(isDrawn) || 1);
}

/** @param {ImageData} picture @param {number} channel */
function channelOf({ data }, channel) {
  const values = new Uint8Array(data.length / 4);
  for (let at = 0; at < values.length; at += 1) values[at] = Number(data[4 * at + channel]);
  return values;
}

/**
 * Marks the pixels of `wanted` whose value `found` lacks nearby, and those at an edge in `found`.
 * @param {Uint8Array} wanted @param {Uint8Array} found @param {Findings} findings
 */
function markMissing(wanted, found, { width, zones, differs, isDrawn }) {
  const darkest = nearby(nearby(found, 1, Math.min), width, Math.min);
  const lightest = nearby(nearby(found, 1, Math.max), width, Math.max);
  for (const zone of zones) {
    spread(darkest, found, rowsOf(zone, width, found.length / width), Math.min);
    spread(lightest, found, rowsOf(zone, width, found.length / width), Math.max);
  }
  for (let at = 0; at < wanted.length; at += 1) {
    const value = Number(wanted[at]);
    const low = Number(darkest[at]);
    const high = Number(lightest[at]);
    if (value < low - TOLERANCE || value > high + TOLERANCE) differs[at] = 1;
    const isAtEdge = Math.abs(Number(found[at]) - Number(found[at + width + 1] ?? found[at])) > TOLERANCE;
    if (differs[at] || isAtEdge) isDrawn[at] = 1;
  }
}

/** Where each row of a zone starts and ends among a picture's values. @param {Zone} zone @param {number} width @param {number} height */
function rowsOf({ x0, y0, x1, y1 }, width, height) {
  const left = Math.max(0, Math.floor(x0));
  const right = Math.min(width, Math.ceil(x1));
  const rows = [];
  for (let y = Math.max(0, Math.floor(y0)); y < Math.min(height, y1); y += 1) {
    rows.push({ start: y * width + left, end: y * width + right });
  }
  return rows;
}

/** Gives each pixel of the rows their extreme value. @param {Uint8Array} extremes @param {Uint8Array} values @param {{start: number, end: number}[]} rows @param {typeof Math.min} extreme */
function spread(extremes, values, rows, extreme) {
  /** @type {number | undefined} */
  let most;
  for (const { start, end } of rows) {
    for (let at = start; at < end; at += 1) most = extreme(most ?? Number(values[at]), Number(values[at]));
  }
  for (const { start, end } of rows) {
    for (let at = start; at < end; at += 1) extremes[at] = extreme(Number(extremes[at]), Number(most));
  }
}

/** The extreme value within reach of each pixel, along one axis. @param {Uint8Array} values @param {number} step @param {typeof Math.min} extreme */
function nearby(values, step, extreme) {
  const result = values.slice();
  for (let offset = step; offset <= REACH_PX * step; offset += step) {
    for (let at = offset; at < values.length; at += 1) {
      result[at] = extreme(Number(result[at]), Number(values[at - offset]));
      result[at - offset] = extreme(Number(result[at - offset]), Number(values[at]));
    }
  }
  return result;
}
