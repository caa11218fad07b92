// Shows the board as it would be if everybody's gesture ended now.

import { looksAfter } from "../client/trial.js";
import { settle } from "./proposals.js";
import { expanded } from "./recipes.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */

export class Previewer {
  #editor;
  /** What the last update was computed from. @type {unknown[]} */
  #sources = [];
  #isEmpty = true;

  /** @param {import("./editor_state.js").EditorState} editor */
  constructor(editor) {
    this.#editor = editor;
    editor.board.addEventListener("change", () => settle(editor));
  }

  /** @param {boolean} isPresent the past has no previews @returns {boolean} whether the marks must be drawn again */
  update(isPresent) {
    const editor = this.#editor;
    const lists = (isPresent ? [...this.#theirs(), editor.proposal] : []).filter(({ length }) => length);
    const sources = [editor.stage.scene.version, ...lists];
    const isSame = sources.length === this.#sources.length && sources.every((each, at) => each === this.#sources[at]);
    if (isSame || (this.#isEmpty && !lists.length)) return false;
    [this.#sources, this.#isEmpty] = [sources, !lists.length];
    const operations = lists.flatMap((list) => expanded(editor, list));
    editor.stage.preview(looksAfter(editor.board.replica, editor.stage.bindings, operations));
    return true;
  }

  /** Presence may arrive after the operations that it announced; those must not count twice. @returns {Operation[][]} */
  #theirs() {
    const { others, replica } = this.#editor.board;
    return [...others.previews].flatMap(([person, { operations }]) => {
      const [first] = operations;
      const isViewer = others.people.get(person)?.role === 0;
      return !first || isViewer || replica.saved.get(first) ? [] : [operations];
    });
  }
}
