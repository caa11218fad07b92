// The export dialog. It keeps its format and options while the page is open.

import { one } from "/assets/dom.js";
import { fieldById, showSheet } from "../page/elements.js";
import { exportNotes, saveAs } from "../page/exports.js";

/** @param {import("../page/commands.js").App} app */
export function showExport(app) {
  const sheet = showSheet("export");
  const chosen = () => one("#export [name=format]:checked", HTMLInputElement);
  const showOptions = () => {
    for (const each of sheet.querySelectorAll("[data-for]"))
      each.toggleAttribute("hidden", !each.matches(`[data-for~=${chosen().value}]`));
  };
  // A new object is selected by itself, so a selection does not mean that the person wants a part.
  const part = Object.assign(fieldById("export-selection"), { checked: false, disabled: !app.editor.selected.size });
  sheet.onchange = showOptions;
  sheet.onsubmit = ({ submitter }) => {
    const format = /** @type {Parameters<typeof saveAs | typeof exportNotes>[1]} */ (chosen().value);
    const isCopy = submitter?.id === "export-copy";
    const extras = { hasFonts: fieldById("export-fonts").checked, hasScene: fieldById("export-scene").checked };
    if (format === "md" || format === "csv") void exportNotes(app, format, part.checked, isCopy);
    else void saveAs(app, format, part.checked, isCopy, extras);
  };
  showOptions();
  chosen().focus();
}
