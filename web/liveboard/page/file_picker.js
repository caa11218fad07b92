// Opens the file dialog. Browsers allow that only just after a click or key, so the importers load afterwards.

import { fieldById } from "./elements.js";

const DRAWINGS = ".json,.excalidraw,.excalidrawlib,.tldr,application/json,";

/** @param {import("./commands.js").App} app @param {boolean} onlyImages */
export function pickFiles(app, onlyImages) {
  if (app.editor.isReadOnly) return;
  app.editor.board.requireEditable();
  const field = fieldById("file");
  field.accept = `${onlyImages ? "" : DRAWINGS}application/pdf,image/*`;
  field.multiple = true;
  field.value = "";
  field.onchange = () => {
    const files = [...(field.files ?? [])];
    void import("./files.js").then(({ take }) => take(app, files));
  };
  field.click();
}
