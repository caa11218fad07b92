// Shows the board as it would be if everybody's gesture ended now.

import { UNNAMED } from "../client/previews.js";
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
    const lamport = editor.board.replica.nextLamport;
    // The new texts of 0.3.0's pages, and all previews of older pages, come without names.
    const named = lists.flatMap((list, person) =>
      expanded(editor, list).map((each, at) =>
        each.site === UNNAMED ? { ...each, site: `preview${person}`, seq: at + 1, lamport } : each,
      ),
    );
    editor.stage.preview(looksAfter(editor.board.replica, editor.stage.bindings, named));
    return true;
  }

  /** Presence may arrive after the operations that it announced; those must not count twice. @returns {Operation[][]} */
  #theirs() {
    const { others } = this.#editor.board;
    return [...others.previews].flatMap(([person, { operations }]) => {
      const [first] = operations;
      const { role, site } = others.people.get(person) ?? {};
      return !first || role === 0 || this.#isSaved(first, site) ? [] : [operations];
    });
  }

  /** The new text of a 0.3.0 page has no name yet, so its author and its place identify it. @param {Operation} preview @param {string} [site] */
  #isSaved(preview, site) {
    const { board, stage } = this.#editor;
    if (preview.site !== UNNAMED || preview.kind !== "text") return Boolean(board.replica.saved.get(preview));
    const { x, y } = preview;
    const near = stage.scene.in({ x0: x - 1, y0: y - 1, x1: x + 1, y1: y + 1 });
    return near.some(
      ({ operation }) => operation.kind === "text" && operation.site === site && operation.x === x && operation.y === y,
    );
  }
}
