// Makes the `write` operations for one change of a text.

import { partsOf, TEXT_BYTES_MAX } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Write} Write */
/** @typedef {import("../core/types.d.ts").OpId} OpId */

/** No letter takes more than four bytes. */
export const LETTERS_MAX = TEXT_BYTES_MAX / 4;
/** Per operation, which has to stay below 32,768 bytes. */
const INSERTS_MAX = 5;
const CUTS_MAX = 512;

/** An operation cannot hold half a surrogate pair, which a paste can bring. @param {string} text */
export const wellFormed = (text) => text.replace(/\p{Surrogate}/gu, "\ufffd");

/**
 * Takes letters out of a mark's text and puts others in. For what a person types, see editor/typing.js.
 * @param {OpId} mark @param {Write["cuts"]} cuts @param {OpId & {at: number}} place that the new letters follow @param {string} text
 * @returns {Write[]}
 */
export function writing(mark, cuts, place, text) {
  return writesOf(mark, cuts, insertsOf(place, text));
}

/** @param {OpId & {at: number}} place @param {string} text @returns {Write["inserts"]} */
export function insertsOf(place, text) {
  const inserts = partsOf([...text], LETTERS_MAX).map((letters) => ({ ...place, text: letters.join("") }));
  // Of several inserts at one place, the latest comes first.
  return inserts.reverse();
}

/** As many operations as it takes. @param {OpId} mark @param {Write["cuts"]} cuts @param {Write["inserts"]} inserts */
export function writesOf({ site, seq }, cuts, inserts) {
  const length = Math.ceil(Math.max(inserts.length / INSERTS_MAX, cuts.length / CUTS_MAX));
  return Array.from({ length }, (_, at) => {
    /** @type {Write} */
    const write = {
      kind: "write",
      targets: [{ site, seq }],
      cuts: cuts.slice(CUTS_MAX * at, CUTS_MAX * (at + 1)),
      inserts: inserts.slice(INSERTS_MAX * at, INSERTS_MAX * (at + 1)),
    };
    return write;
  });
}
