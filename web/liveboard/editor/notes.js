// Adds finished texts and notes.

import { withSettings } from "../client/settings.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Text} Text */

/** Adds texts as one step, and selects them. Empty ones are left out. @param {EditorState} editor @param {Text[]} wanted */
export function addTexts(editor, wanted) {
  const { board } = editor;
  const author = { attachments: [{ key: "author", value: board.person.name }] };
  const bodies = wanted
    .filter(({ text }) => text)
    .map((body) => ({ ...body, set: body.form === "note" ? author : {} }));
  if (!bodies.length) return;
  const keys = board.doAll(withSettings(bodies, board.replica)).slice(0, bodies.length);
  editor.choose("select");
  editor.select(keys);
}
