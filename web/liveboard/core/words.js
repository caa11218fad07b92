// Merges concurrent text edits; see plugins/liveboard/core/words.py.

import { keyOf } from "./operations.js";

/** @typedef {import("./types.d.ts").OpId} OpId */
/** A letter that shows, and its name: it is the letter behind the first `at` of that operation. @typedef {OpId & {at: number, letter: string}} Letter */
/** @typedef {{operation: import("./types.d.ts").Write & import("./types.d.ts").Stamp, counts: boolean}} Written */

/**
 * The letters that show. What does not count leaves places only.
 * @param {OpId} mark @param {string} text that it was made with @param {Written[]} writes in the board's order
 * @returns {Letter[]}
 */
export function mergeText(mark, text, writes) {
  /** @typedef {{id: OpId, letters: string[], gone: Set<number>}} Source */
  /** @type {Map<string, Source>} */
  const sources = new Map();
  /** @param {OpId} id @returns {Source} */
  const sourceOf = (id) => {
    const source = sources.get(keyOf(id)) ?? { id, letters: [], gone: new Set() };
    sources.set(keyOf(id), source);
    return source;
  };
  /** Runs of letters by the place that they stand behind. @type {Map<string, [Source, number, number][]>} */
  const behind = new Map();
  const placeOf = (/** @type {OpId} */ id, /** @type {number} */ at) => `${keyOf(id)}:${at}`;
  const own = sourceOf(mark);
  own.letters = [...text];
  for (const { operation, counts } of writes) {
    const source = sourceOf(operation);
    for (const insert of operation.inserts) {
      const first = source.letters.length;
      source.letters.push(...insert.text);
      const place = placeOf(insert, insert.at);
      behind.set(place, [...(behind.get(place) ?? []), [source, first, source.letters.length]]);
    }
    if (!counts) source.letters.forEach((_, at) => source.gone.add(at));
    else for (const { start, length, ...id } of operation.cuts) for (let at = start; at < start + length; at += 1) sourceOf(id).gone.add(at);
  }
  /** @type {Letter[]} */
  const words = [];
  /** @type {[Source, number, number][]} */
  const line = [[own, 0, own.letters.length], ...(behind.get(placeOf(mark, 0)) ?? [])];
  for (let run = line.pop(); run; run = line.pop()) {
    const [source, at, end] = run;
    if (at === end) continue;
    const { site, seq } = source.id;
    if (!source.gone.has(at)) words.push({ site, seq, at, letter: source.letters[at] ?? "" });
    line.push([source, at + 1, end], ...(behind.get(placeOf(source.id, at + 1)) ?? []));
  }
  return words;
}
