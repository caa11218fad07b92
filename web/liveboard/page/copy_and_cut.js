// Copy and cut: what is selected goes to the clipboard, as the text of a board file.

import { chosen, textOf } from "../editor/clipboard.js";
import { isTyping } from "./shortcuts.js";

/** @param {import("./commands.js").App} app */
export function copying(app) {
  const { editor } = app;
  for (const name of /** @type {const} */ (["copy", "cut"])) {
    addEventListener(name, (event) => {
      const marks = isTyping(event.target) ? [] : chosen(editor);
      if (!marks.length) return;
      event.clipboardData?.setData("text/plain", textOf(editor, marks));
      event.preventDefault();
      // Images have to be fetched: the clipboard gets them a moment later.
      if (marks.some(({ operation }) => operation.kind === "image")) void import("./files.js").then(({ copyWithImages }) => copyWithImages(app, marks));
      if (name === "cut" && editor.canEdit) editor.erase(editor.carried());
    });
  }
}
