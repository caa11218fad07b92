// Paste and drop on the board.

import { isTyping } from "./shortcuts.js";

/** @param {import("./commands.js").App} app @param {HTMLElement} canvas where things are dropped */
export function acceptPasteAndDrop(app, canvas) {
  const { editor, pointers } = app;
  addEventListener("paste", (event) => {
    if (isTyping(event.target) || editor.isReadOnly || !event.clipboardData) return;
    event.preventDefault();
    give(app, event.clipboardData, pointers.place);
  });
  // The browser would leave the board to show a file that is dropped on a toolbar.
  app.frame.addEventListener("dragover", (event) => isTyping(event.target) || event.preventDefault());
  app.frame.addEventListener("drop", (event) => {
    if (isTyping(event.target)) return;
    event.preventDefault();
    const { left, top } = canvas.getBoundingClientRect();
    const [x, y] = editor.view.toBoard(event.clientX - left, event.clientY - top);
    if (!editor.isReadOnly && event.dataTransfer) give(app, event.dataTransfer, { x, y });
  });
}

/** @param {import("./commands.js").App} app @param {DataTransfer} data @param {{x: number, y: number}} at */
function give(app, data, at) {
  app.editor.board.requireEditable();
  const files = [...data.files];
  // Spreadsheets put a picture of the cells on the clipboard beside their text.
  const text = data.getData("text/plain");
  const isTable = text.trim() && data.getData("text/html").includes("<table");
  if (files.length && !isTable) void import("./files.js").then(({ take }) => take(app, files, at));
  else void import("./importing.js").then(({ pasteText }) => pasteText(app, text, at));
}
