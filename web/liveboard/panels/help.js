// The dialog that lists the keyboard shortcuts.

import { html } from "/assets/dom.js";
import { TOOLS } from "../editor/tools/table.js";
import { byId, showSheet } from "../page/elements.js";
import { keyName } from "./key_names.js";

const COLUMNS = [
  [
    ...Object.values(TOOLS).map(({ label, key, kind }) => (kind === "hand" ? [label, key, "Space"] : [label, key])),
    ["Image", "I"],
    ["Comments", "C"],
  ],
  [
    ["Undo, redo", "Ctrl+Z", "Ctrl+Shift+Z"],
    ["Select all", "Ctrl+A"],
    ["Copy, paste", "Ctrl+C", "Ctrl+V"],
    ["Duplicate", "Ctrl+D"],
    ["Delete", "Del"],
    ["Add or edit a link", "Ctrl+K"],
    ["To front", "Ctrl+]", "PgUp"],
    ["To back", "Ctrl+[", "PgDn"],
    ["Group, ungroup", "Ctrl+G", "Ctrl+Shift+G"],
    ["Lock, unlock", "Ctrl+Shift+L"],
    ["Move by 1, by 10", "← → ↑ ↓", "Shift"],
    ["Straight, square", "Shift"],
    ["Copy while moving", "Alt"],
    ["Drag without snapping", "Ctrl"],
    ["Edit text, or insert in the centre", "Enter"],
  ],
  [
    ["Colours", "1 … 9"],
    ["Thinner, thicker", "[", "]"],
    ["Search", "Ctrl+F"],
    ["Next, previous match", "Enter", "Shift+Enter"],
    ["Context menu", "Menu", "Shift+F10"],
    ["Zoom", "+", "-", "Ctrl+wheel"],
    ["100 %", "0"],
    ["Zoom to fit", "F", "Shift+1"],
    ["Zoom to selection", "Shift+F", "Shift+2"],
    ["Previous, next page", "PgUp", "PgDn"],
    ["Open a file", "Ctrl+O"],
    ["Save board as JSON", "Ctrl+S"],
    ["Check the board", "Shift+P"],
    ["Deselect", "Esc"],
    ["This help", "?"],
  ],
];
const HINTS = [
  "Double-click anywhere to write. Right-click or press and hold for the context menu.",
  "Drag the dot in the middle of a line to bend it. Double-click a bend to remove it.",
  "One finger draws, two move and zoom. Once a pen has been used, fingers only move the board.",
  "On a keyboard without Latin letters, press the key that has the letter on a US keyboard.",
];

export function showHelp() {
  const columns = COLUMNS.map((rows) => html("dl", {}, ...rows.map(rowOf)));
  byId("help-keys").replaceChildren(
    html("div", { class: "key-columns" }, ...columns),
    html("ul", { class: "small soft key-hints" }, ...HINTS.map((hint) => html("li", {}, hint))),
  );
  showSheet("help");
}

/** @param {string[]} row */
function rowOf([label = "", ...keys]) {
  const names = keys.flatMap((key) => [" ", html("kbd", {}, keyName(key))]);
  return html("div", {}, html("dt", {}, label), html("dd", {}, ...names));
}
