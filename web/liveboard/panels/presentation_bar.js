// The controls of a presentation: Back, the page number, Next, the tools to write with, and Exit.

import { button, html, setDisabled, write } from "/assets/dom.js";
import { TOOLS } from "../editor/tools/table.js";
import { nameOf } from "../geometry/page_order.js";
import { byId } from "../page/elements.js";
import { iconButton } from "./page_bar.js";
import { PRESENTING_TOOLS } from "./presentation_input.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../page/pager.js").Pager} Pager */

const UNDO_ICON = "M8 5L4 9l4 4M4 9h10a5 5 0 0 1 0 10h-3";

/** `update` shows the present state. @param {EditorState} editor @param {Pager} pager @param {import("./presentation_input.js").Controls} controls */
export function presentationBar(editor, pager, { turn, end }) {
  const back = button("Back", () => turn(-1), { "data-repeats": true });
  const next = button("Next", () => turn(1), { "data-repeats": true });
  const number = html("b", { id: "presented-number" });
  const name = html("bdi", {});
  const position = html("p", { role: "status" }, number, " ", name);
  const tools = new Map(PRESENTING_TOOLS.map((tool) => [tool, toolButton(editor, tool)]));
  const undo = iconButton("Undo", UNDO_ICON, () => byId("undo").click());
  const writing = html(
    "div",
    { class: "presenting-tools", role: "group", "aria-label": "Write" },
    ...tools.values(),
    undo,
  );
  const turning = html("div", { class: "presenting-pages" }, back, position, next);
  const element = html(
    "section",
    { id: "presenting", "aria-label": "Presentation" },
    turning,
    writing,
    button("Exit", end),
  );
  // After a tap on a button, a clicker's Enter or Space must still turn the page.
  element.addEventListener("click", (event) => event.detail && byId("above").focus({ preventScroll: true }));

  function update() {
    const { current, pages } = pager;
    if (!current) return;
    write(number, `${current.number} / ${pages.length}`);
    write(name, nameOf(current) === `Page ${current.number}` ? "" : nameOf(current));
    setDisabled(back, current.number === 1);
    setDisabled(next, current.number === pages.length);
    setDisabled(undo, !editor.board.undoHistory.canUndo);
    writing.hidden = !editor.canEdit;
    for (const [tool, each] of tools) each.setAttribute("aria-pressed", String(tool === editor.tool));
  }

  return { element, update };
}

/** @param {EditorState} editor @param {string} tool */
function toolButton(editor, tool) {
  const { label = "", icon = "" } = TOOLS[tool] ?? {};
  return iconButton(tool === "hand" ? "Turn pages by tapping" : label, icon, () => editor.choose(tool));
}
