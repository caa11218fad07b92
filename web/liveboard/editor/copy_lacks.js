// Says what a copy lacks that its original has.

import { keyOf } from "../core/operations.js";
import { pollsOf, threadsOf } from "../meeting/state.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const WORDS = { comments: "comments", votes: "votes", connections: "connections to objects that were not copied" };

/** The keys of `WORDS` that a copy of these marks would lack. @param {EditorState} editor @param {Shown[]} marks */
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

/** @param {EditorState} editor @param {unknown} lacks from `lacksOf`, perhaps by way of the clipboard */
export function sayLacks(editor, lacks) {
  const named = Object.entries(WORDS).filter(([name]) => Array.isArray(lacks) && lacks.includes(name));
  const list = new Intl.ListFormat("en").format(named.map(([, words]) => words));
  if (list) editor.say(`The copy lacks the original's ${list}.`);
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

/** @param {EditorState} editor @param {string} text that was pasted as a copy */
export const sayWhatCopyLacks = (editor, text) => sayLacks(editor, clipboardFields(text).lacks);
