// Turns a change of a text into `write` operations.

import { writing } from "../client/settings.js";

/** @typedef {import("../core/words.js").Letter} Letter */
/** @typedef {import("../core/types.d.ts").OpId} OpId */

/**
 * @param {OpId} mark @param {Letter[]} letters as they were when the writing began @param {string} text as it is now
 * @returns {import("../core/types.d.ts").Body[]} none when nothing was written
 */
export function textEdits(mark, letters, text) {
  const now = [...text];
  const [first, same] = commonEnds(letters.map(({ letter }) => letter), now);
  const gone = letters.slice(first, letters.length - same);
  const fresh = now.slice(first, now.length - same).join("");
  if (!gone.length && !fresh) return [];
  const before = letters[first - 1];
  const place = before ? { site: before.site, seq: before.seq, at: before.at + 1 } : { site: mark.site, seq: mark.seq, at: 0 };
  return writing(mark, runsOf(gone), place, fresh);
}

/** The lengths of the common prefix and suffix. @param {ArrayLike<string>} one @param {ArrayLike<string>} other @returns {[number, number]} */
export function commonEnds(one, other) {
  const most = Math.min(one.length, other.length);
  let [prefix, suffix] = [0, 0];
  while (prefix < most && one[prefix] === other[prefix]) prefix += 1;
  while (suffix < most - prefix && one[one.length - 1 - suffix] === other[other.length - 1 - suffix]) suffix += 1;
  return [prefix, suffix];
}

/** Letters that were put in together, and stand there one after another, are taken out together. @param {Letter[]} letters */
function runsOf(letters) {
  /** @type {import("../core/types.d.ts").Write["cuts"]} */
  const runs = [];
  for (const { site, seq, at } of letters) {
    const last = runs.at(-1);
    if (last && last.site === site && last.seq === seq && last.start + last.length === at) last.length += 1;
    else runs.push({ site, seq, start: at, length: 1 });
  }
  return runs;
}
