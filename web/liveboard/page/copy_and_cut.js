// Copy and cut: what is selected goes to the clipboard, as the text of a board file.

import { chosen, textOf } from "../editor/clipboard.js";
import { lacksOf } from "../editor/copy_lacks.js";
import { cut } from "../editor/cutting.js";
import { isTyping } from "./shortcuts.js";

/** @param {import("./commands.js").App} app */
export function copying(app) {
  const { editor } = app;
  for (const name of /** @type {const} */ (["copy", "cut"])) {
    addEventListener(name, (event) => {
      const marks = isTyping(event.target) ? [] : chosen(editor);
      if (!marks.length) return;
      event.preventDefault();
      const about = { lacks: lacksOf(editor, marks) };
      try {
        if (name === "cut" && !editor.isReadOnly) Object.assign(about, { cut: cut(editor, marks) });
      } finally {
        // A cut that the board refuses still copies.
        event.clipboardData?.setData("text/plain", textOf(editor, marks, new Map(), about));
        // Images have to be fetched: the clipboard gets them a moment later.
        if (marks.some(({ operation }) => operation.kind === "image")) void import("./files.js").then(({ copyWithImages }) => copyWithImages(app, marks, about));
      }
    });
  }
}
