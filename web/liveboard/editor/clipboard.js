// Copy and duplicate: marks as the text of a board file.

import { compareRanks } from "../core/features.js";
import { exportBoard, importBoard } from "../client/board_file.js";
import { withSettings } from "../client/settings.js";
import { THREAD } from "../client/threads.js";
import { toExcalidraw } from "../formats/excalidraw/export.js";
import { boxOfNew } from "../formats/placement.js";
import { withBelongings } from "../geometry/page_contents.js";
import { layoutOf } from "../geometry/text_layout.js";
import { lacksOf, sayLacks } from "./copy_lacks.js";
import { revealSelection, SHIFT_UNITS, shiftOffStack, shiftToFreeSpace } from "./sight.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Mark} Mark */

/** What is selected, with the contents and margins of its frames, the lowest first. @param {EditorState} editor */
export function chosen(editor) {
  return editor.marksOf(withBelongings(editor.stage.scene, editor.selected)).sort(compareRanks);
}

/** Marks as a text that is both a board file and a clipboard of Excalidraw. @param {EditorState} editor @param {import("../core/types.d.ts").Shown[]} marks @param {Map<string, Uint8Array>} [files] of their images @param {object} [about] further fields: what a copy lacks, and the cut */
export function textOf(editor, marks, files = new Map(), about = {}) {
  return JSON.stringify({ ...toExcalidraw(marks, editor.stage.measure, files), type: "excalidraw/clipboard", ...fileOf(editor, marks, files), ...about });
}

/** A copy is not locked, so that it can be moved. It has no comments, because any program can read the clipboard. @param {EditorState} editor @param {import("../core/types.d.ts").Shown[]} marks @param {Map<string, Uint8Array>} [files] */
function fileOf({ board: { title, replica } }, marks, files) {
  const file = exportBoard({ shown: () => marks }, { title, rev: replica.rev, digest: replica.saved.digest }, files);
  for (const { set } of file.marks) {
    delete set?.locked;
    if (set?.attachments) set.attachments = set.attachments.filter(({ key }) => !THREAD.includes(key));
  }
  return file;
}

/** New marks that look like these. @param {EditorState} editor @param {import("../core/types.d.ts").Shown[]} marks */
export const copiesOf = (editor, marks) => importBoard(JSON.stringify(fileOf(editor, marks.toSorted(compareRanks)))).bodies;

/** Makes what is selected once more, elsewhere. A frame's copy goes beside it. @param {EditorState} editor @param {number} [dx] @param {number} [dy] in units */
export function duplicate(editor, dx, dy) {
  const originals = chosen(editor);
  const copies = copiesOf(editor, originals);
  const by = copies.some(({ set }) => set?.frame) ? 0 : SHIFT_UNITS;
  add(editor, copies.map((body) => shifted(body, dx ?? by, dy ?? by)));
  sayLacks(editor, lacksOf(editor, originals));
}

/** The operations that make marks, the marks first. @param {{identity: {site: string}, seq: number}} replica that is to make them @param {Body[]} bodies */
export const making = (replica, bodies) => withSettings(bodies, replica).filter((body) => body.kind !== "attach" || !THREAD.includes(body.key));

/** Makes marks, and selects them. @param {EditorState} editor @param {Body[]} bodies */
export function put(editor, bodies) {
  if (!bodies.length) return;
  const keys = editor.board.doAll(making(editor.board.replica, bodies));
  editor.choose("select");
  editor.select(keys.slice(0, bodies.length));
}

/** Makes marks, selects them and brings them into sight. @param {EditorState} editor @param {Mark[]} marks @param {boolean} [needsSpace] */
export function add(editor, marks, needsSpace) {
  if (!marks.length) return;
  put(editor, makingWay(editor, marks, needsSpace));
  revealSelection(editor);
}

/**
 * New marks, shifted so that they hide no twin. Frames always get free space, or they would take the marks beneath them.
 * @param {EditorState} editor @param {Mark[]} marks at least one @param {boolean} [needsSpace] they must cover nothing
 */
export function makingWay({ stage: { scene, measure } }, marks, needsSpace = false) {
  const isApart = needsSpace || marks.some(({ set }) => set?.frame);
  const box = boxOfNew(isApart ? marks : marks.slice(0, 1), measure);
  const by = isApart ? shiftToFreeSpace(scene, box) : shiftOffStack(scene, (box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2);
  return by ? marks.map((mark) => shifted(mark, by, isApart ? 0 : by)) : marks;
}

/** @param {EditorState} editor @param {Mark[]} bodies @param {{x: number, y: number}} at where their middle comes */
export function centred({ stage }, bodies, at) {
  const [x, y] = middleOf(bodies, stage.measure);
  return bodies.map((body) => shifted(body, Math.round(at.x - x), Math.round(at.y - y)));
}

/** The same mark elsewhere. @template {Mark} T @param {T} body @param {number} dx @param {number} dy @returns {T} */
export function shifted(body, dx, dy) {
  const pointsAt = (/** @type {ArrayLike<number>} */ points) => Array.from(points, (value, at) => value + (at % 2 ? dy : dx));
  const set = body.set?.points && { set: { ...body.set, points: pointsAt(body.set.points) } };
  if (body.kind === "stroke") return { ...body, points: pointsAt(body.points) };
  if (body.kind === "shape") return { ...body, ...set, x0: body.x0 + dx, y0: body.y0 + dy, x1: body.x1 + dx, y1: body.y1 + dy };
  return { ...body, x: body.x + dx, y: body.y + dy };
}

/** The middle of where marks begin and end. @param {Mark[]} bodies @param {import("../geometry/text_layout.js").Measure} [measure] gives texts their size @returns {[number, number]} */
export function middleOf(bodies, measure) {
  let [x0, y0, x1, y1] = [Infinity, Infinity, -Infinity, -Infinity];
  const take = (/** @type {number} */ x, /** @type {number} */ y) => {
    [x0, y0, x1, y1] = [Math.min(x0, x), Math.min(y0, y), Math.max(x1, x), Math.max(y1, y)];
  };
  for (const body of bodies) {
    if (body.kind === "stroke" || body.kind === "shape") {
      const points = body.kind === "stroke" ? body.points : (body.set?.points ?? [body.x0, body.y0, body.x1, body.y1]);
      for (let at = 0; at < points.length; at += 2) take(Number(points[at]), Number(points[at + 1]));
    } else {
      const { width, height } = body.kind === "text" && measure ? layoutOf(body, body.size, measure) : { height: 0, ...body };
      take(body.x, body.y);
      take(body.x + width, body.y + height);
    }
  }
  return [(x0 + x1) / 2, (y0 + y1) / 2];
}
