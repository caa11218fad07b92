// Rotates the selection by 90°, without putting one page on another.

import { keyOf } from "../core/operations.js";
import { middleOf } from "../geometry/boxes.js";
import { boundsOf } from "../geometry/extents.js";
import { withBelongings } from "../geometry/page_contents.js";
import { pagesOf, withParents } from "../geometry/page_order.js";
import { rotatePage } from "./page_edits.js";
import { QUARTER_TURN, rotating } from "./transforms.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */

/**
 * The selection rotates as a whole about its centre. But the pages of a PDF, and pages that have unselected neighbours,
 * each rotate in their own place.
 * @param {EditorState} editor
 */
export function rotateSelection(editor) {
  const { board, stage, selected } = editor;
  const marks = editor.movable(editor.carried());
  if (!marks.length) return;
  const keys = new Set(marks.map(({ operation }) => keyOf(operation)));
  const centre = middleOf(boundsOf(editor.marksOf(selected), stage.measure));
  const all = pagesOf(stage.scene);
  const pages = all.filter((page) => keys.has(page.key) && !withParents(page.parent).some(({ key }) => keys.has(key)));
  const staying = all.filter((page) => !keys.has(page.key));
  if (!pages.some((page) => page.document || staying.some((other) => other.parent === page.parent))) {
    board.doAll(rotating(editor, marks, centre, QUARTER_TURN));
    return;
  }
  const onPages = withBelongings(
    stage.scene,
    pages.map(({ key }) => key),
  );
  const steps = new Set();
  const before = board.undoHistory.nextUndo;
  try {
    for (const { key } of pages) {
      rotatePage(editor, key);
      steps.add(board.undoHistory.nextUndo);
    }
    const loose = editor.marksOf([...keys].filter((key) => !onPages.has(key)));
    if (loose.length) board.doAll(rotating(editor, loose, middleOf(boundsOf(loose, stage.measure)), QUARTER_TURN));
    steps.add(board.undoHistory.nextUndo);
  } finally {
    steps.delete(before);
    board.undoHistory.merge(steps);
  }
}
