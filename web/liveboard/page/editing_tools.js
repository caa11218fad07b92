// The editing tools, which load on first use.

import { copying } from "./copy_and_cut.js";
import { EraserTool } from "../editor/tools/eraser.js";
import { SelectTool } from "../editor/tools/select.js";
import { ShapeTool } from "../editor/tools/shape.js";
import { TOOLS } from "../editor/tools/table.js";
import { TextEditor } from "../editor/tools/text.js";
import { undoCreation } from "../editor/undo_creation.js";
import { unappliedOf } from "./unapplied.js";

/** @param {import("./commands.js").App} app @param {import("../editor/text_field.js").TextField} textField */
export function editingOf(app, textField) {
  const { editor } = app;
  const textEditor = new TextEditor(editor, textField, unappliedOf(app));
  editor.board.undoHistory.undoInstead = (step) => undoCreation(editor.board, step);
  copying(app);
  /** By the kind in the table of tools. @type {Record<string, (name: any) => import("../editor/editor_state.js").Tool>} */
  const makers = {
    select: () => new SelectTool(editor, (shown) => textEditor.edit(shown), (spot) => textField.openAt(spot)),
    eraser: () => new EraserTool(editor),
    shape: (name) => new ShapeTool(editor, name),
  };
  const tools = Object.fromEntries(Object.entries(TOOLS).map(([name, { kind }]) => [name, makers[kind]?.(name)]));
  return { textEditor, tools };
}
