// Makes the operations for text that a person types, so that two people's runs at one place do not interleave.

import { LETTERS_MAX, wellFormed, writesOf } from "../client/writing.js";
import { keyOf } from "../core/operations.js";
import { runsOf } from "./text_diff.js";

/** @typedef {import("../core/types.d.ts").Letter} Letter */
/** @typedef {import("../core/types.d.ts").OpId} OpId */

/** See "Text" in docs/liveboard/operations.md. */
const LEAD_IN_LETTERS = 8;
const PRINTABLE_FIRST = 33;
const PRINTABLE_COUNT = 94;
const PART_LETTERS_MAX = LETTERS_MAX - LEAD_IN_LETTERS;

/**
 * Every insert begins with a lead-in, which its own operation cuts. What is typed before the run later goes into the lead-in,
 * which is the left child in Weidner and Kleppmann, "The Art of the Fugue" (2023).
 * @param {{identity: {site: string}, seq: number}} replica must make the operations next, in this order
 * @param {OpId} mark @param {Letter[]} gone @param {OpId & {at: number}} place of `placeAfter` @param {string[]} typed code points
 * @returns {{bodies: import("../core/types.d.ts").Write[], letters: Letter[]}} `letters` are the typed ones, with their ids
 */
export function typing({ identity: { site }, seq: last }, mark, gone, place, typed) {
  const bodies = typed.length ? [] : writesOf(mark, runsOf(gone), []);
  /** @type {Letter[]} */
  const letters = [];
  let behind = place;
  for (let first = 0; first < typed.length; first += PART_LETTERS_MAX) {
    const part = typed.slice(first, first + PART_LETTERS_MAX);
    const seq = last + bodies.length + 1;
    const cuts = [{ site, seq, start: 0, length: LEAD_IN_LETTERS }, ...(first ? [] : runsOf(gone))];
    bodies.push(...writesOf(mark, cuts, [{ ...behind, text: leadIn() + wellFormed(part.join("")) }]));
    letters.push(...part.map((letter, at) => ({ site, seq, at: LEAD_IN_LETTERS + at, letter })));
    behind = { site, seq, at: LEAD_IN_LETTERS + part.length };
  }
  return { bodies, letters };
}

function leadIn() {
  const chance = crypto.getRandomValues(new Uint16Array(LEAD_IN_LETTERS));
  return String.fromCharCode(...chance.map((number) => PRINTABLE_FIRST + (number % PRINTABLE_COUNT)));
}

/**
 * Where to insert right after a letter. A lead-in that was inserted behind the letter takes the insert, which so stays
 * with that run. This is Fugue's left child.
 * @param {import("../core/picture.js").Picture} picture @param {OpId} mark @param {Letter | null} letter null: at the beginning
 */
export function placeAfter(picture, mark, letter) {
  const slots = picture.slots(keyOf(mark));
  let at = slots.findIndex((slot) => slot.at === letter?.at && slot.seq === letter.seq && slot.site === letter.site);
  while (slots[at + 1]?.isLeadIn && slots[at + 1]?.behind === (slots[at] ?? null)) at += 1;
  const { site, seq } = slots[at] ?? mark;
  return { site, seq, at: (slots[at]?.at ?? -1) + 1 };
}
