// Says what a copy lacks that its original has.

import { keyOf } from "../core/operations.js";
import { pollsOf, threadsOf } from "../meeting/state.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const WORDS = {
  comments: "comments",
  votes: "votes",
  connections: "connections to objects that were not copied",
  arrows: "attached arrows",
};

/** The keys of `WORDS` that a copy of these marks would lack. Arrows stay with the original, so only a cut misses them. @param {EditorState} editor @param {Shown[]} marks */
export function lacksOf({ picture }, marks) {
  const keys = new Set(marks.map(({ operation }) => keyOf(operation)));
  const lacks = [];
  if (threadsOf(picture).some(({ key }) => keys.has(key))) lacks.push("comments");
  if (pollsOf(picture).some(({ totals }) => [...totals.keys()].some((key) => keys.has(key)))) lacks.push("votes");
  const anchors = marks.flatMap(({ features }) => [features?.start, features?.end]);
  if (anchors.some((anchor) => anchor && picture.get(keyOf(anchor)) && !keys.has(keyOf(anchor))))
    lacks.push("connections");
  return lacks;
}

/** A sentence, or an empty string. @param {unknown} lacks from `lacksOf`, perhaps by way of the clipboard */
export function lackWords(lacks) {
  const named = Object.entries(WORDS).filter(([name]) => Array.isArray(lacks) && lacks.includes(name));
  const list = new Intl.ListFormat("en").format(named.map(([, words]) => words));
  return list && `The copy lacks the original's ${list}.`;
}

/** @param {EditorState} editor @param {string[]} lacks */
export function sayLacks(editor, lacks) {
  const words = lackWords(lacks);
  if (words) editor.say(words);
}

/** The fields of a board's own clipboard text; none for any other text. @param {string} text @returns {Record<string, any>} */
export function clipboardFields(text) {
  try {
    const fields = JSON.parse(text);
    return fields?.type === "excalidraw/clipboard" ? fields : {};
  } catch {
    return {};
  }
}
