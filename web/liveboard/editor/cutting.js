// Cut and paste on one board. The first paste brings the cut marks back and moves them, so they stay the same objects.

import { keyOf } from "../core/operations.js";
import { ANCHOR_MAX } from "../core/properties.js";
import { middleOf } from "../geometry/boxes.js";
import { withBelongings } from "../geometry/page_contents.js";
import { Scene } from "../geometry/scene.js";
import { copiesOf, making, shifted } from "./clipboard.js";
import { clipboardFields, lacksOf, lackWords } from "./copy_lacks.js";
import { renamedCut, unsavedAmong } from "./renamed_cut.js";
import { idOfKey, mayChangeMark, NotRevived, prepareRevival, revive, whatRulesChanged } from "./reviving.js";
import { revealSelection, shiftToFreeSpace } from "./sight.js";

/** @typedef {import("./editor_state.js").EditorState} EditorState */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** An end of a line that the cut has untied. @typedef {{line: string, end: "start" | "end", mark: string, x: number, y: number}} Tie */
/**
 * What the clipboard says about a cut, by keys. It does not name the board, because a name can give access.
 * @typedef {object} Cut
 * @property {string} erasure an operation of the cut; only its board has it
 * @property {string[]} marks
 * @property {string[]} stayed marks that were locked or somebody else's, and are only copied
 * @property {Tie[]} ties
 * @property {Record<string, string>} [unsaved] how to find the operations that may still get other names
 */

const NOT_ALL_BACK = "Some of the cut objects could not come back. Paste again to get copies of all.";
const SOME_COPIED = "The objects that could not be cut are copied.";
const ENDS = /** @type {const} */ ({ start: 1, end: 2 });
const KEY = /^[0-9a-f]{16}:[1-9]\d{0,14}$/;
/** The boards on which a cut is being pasted. @type {WeakSet<object>} */
const underWay = new WeakSet();

/** Erases the marks. @param {EditorState} editor @param {Shown[]} marks @returns {Cut | undefined} nothing if all have stayed */
export function cut(editor, marks) {
  const { replica } = editor.board;
  const ties = [...replica.picture.shown()].flatMap(tiesOf);
  // A frame that must stay keeps its contents.
  const free = editor.stillChangeable(editor.marksOf(editor.selected)).map(({ operation }) => keyOf(operation));
  editor.erase([...editor.selected, ...withBelongings(editor.stage.scene, free)]);
  const keys = marks.map(({ operation }) => keyOf(operation));
  const gone = new Set(keys.filter((key) => !replica.picture.get(key)));
  if (gone.size === 0) return undefined;
  const erasure = keyOf({ site: replica.identity.site, seq: replica.seq });
  return {
    erasure,
    marks: [...gone],
    stayed: keys.filter((key) => !gone.has(key)),
    ties: ties.filter(({ line, mark }) => gone.has(mark) && !gone.has(line)),
    unsaved: unsavedAmong(editor.board, new Set([erasure, ...keys, ...ties.map(({ line }) => line)])),
  };
}

/** @param {Shown} shown @returns {Tie[]} */
function tiesOf({ operation, features }) {
  return /** @type {const} */ (["start", "end"]).flatMap((end) => {
    const anchor = features?.[end];
    return anchor ? { line: keyOf(operation), end, mark: keyOf(anchor), x: anchor.x, y: anchor.y } : [];
  });
}

/**
 * Moves the marks that were cut from this board, if the text has any and they are still away.
 * @param {EditorState} editor @param {string} text @param {{x: number, y: number}} at where their middle comes
 * @returns {Promise<boolean>} false if the text is to be pasted as a copy
 */
export async function pasteCut(editor, text, at) {
  const { board } = editor;
  const fields = clipboardFields(text);
  if (!isCut(fields.cut)) return false;
  const cut = renamedCut(board, fields.cut);
  if (whyNoMove(board, cut)) return false;
  const marks = cut.marks.map(idOfKey);
  // A second paste during the wait for the server is a copy.
  underWay.add(board);
  try {
    return move(editor, cut, await prepareRevival(board, { marks }), at);
  } catch (error) {
    if (!(error instanceof NotRevived)) throw error;
    editor.say(`${error.mayBeSaved ? "The paste is not complete." : "Nothing was pasted."} ${error.message}`);
    return true;
  } finally {
    underWay.delete(board);
  }
}

/** Anybody can put anything on the clipboard. @param {any} cut @returns {cut is Cut} */
function isCut(cut) {
  if (![cut?.marks, cut?.stayed, cut?.ties].every(Array.isArray)) return false;
  const isPlace = (/** @type {any} */ share) => Number.isInteger(share) && share >= 0 && share <= ANCHOR_MAX;
  const isTie = (/** @type {any} */ tie) => Object.hasOwn(ENDS, tie?.end) && isPlace(tie.x) && isPlace(tie.y);
  return cut.ties.every(isTie) && [cut.erasure, ...cut.marks].every((key) => typeof key === "string" && KEY.test(key));
}

/** Why a paste cannot move the marks, as the end of a sentence. Empty if it can try. @param {EditorState["board"]} board @param {Cut} cut */
function whyNoMove(board, { erasure, marks }) {
  const { saved, unsaved, picture } = board.replica;
  if (underWay.has(board) || marks.some((key) => picture.get(key))) return "the cut objects are back on the board";
  const entry = saved.get(idOfKey(erasure)) ?? unsaved.find(({ operation }) => keyOf(operation) === erasure);
  if (entry?.operation.kind !== "erase") return "this page does not find the cut on this board";
  if (picture.isHidden(erasure)) return "a paste, an Undo or a Restore has ended the cut";
  return marks.every((key) => mayChangeMark(board, idOfKey(key))) ? "" : "you can only edit your own drawings here";
}

/** What to say about a text that was pasted as a copy, or an empty string. @param {EditorState} editor @param {string} text */
export function wordsAboutCopy({ board }, text) {
  const { cut, lacks } = clipboardFields(text);
  if (!isCut(cut)) return lackWords(lacks);
  const why = whyNoMove(board, renamedCut(board, cut)) || "the originals cannot come back";
  const all = [lacks, cut.ties.length ? "arrows" : []].flat();
  return `This is a copy, because ${why}. ${lackWords(all)}`.trim();
}

/**
 * Returns false if none of the marks has come back.
 * @param {EditorState} editor @param {Cut} cut @param {import("./reviving.js").Prepared} prepared @param {{x: number, y: number}} at
 */
function move(editor, cut, prepared, at) {
  const { board } = editor;
  const stayed = editor.marksOf(cut.stayed);
  /** @type {string[]} */
  let copyKeys = [];
  revive(board, prepared, () => {
    const back = editor.marksOf(cut.marks);
    if (back.length === 0) return [];
    const { dx, dy } = shiftTo(editor, [...back, ...stayed], at);
    const copies = copiesOf(editor, stayed).map((body) => shifted(body, dx, dy));
    const { identity, seq } = board.replica;
    copyKeys = copies.map((_, index) => keyOf({ site: identity.site, seq: seq + index + 1 }));
    return [...making(board.replica, copies), ...moving(editor, back, dx, dy), ...tying(editor, cut.ties)];
  });
  const keys = cut.marks.filter((key) => board.replica.picture.get(key));
  if (keys.length === 0) return false;
  editor.choose("select");
  editor.select([...keys, ...copyKeys]);
  revealSelection(editor);
  const sentences = [
    keys.length < cut.marks.length && NOT_ALL_BACK,
    stayed.length > 0 && SOME_COPIED,
    lackWords(lacksOf(editor, stayed)),
    whatRulesChanged(board, prepared),
  ].filter(Boolean);
  if (sentences.length) editor.say(sentences.join(" "));
  return true;
}

/** The editor's own `moving` would leave everything in place after a freeze. @param {EditorState} editor @param {Shown[]} marks @param {number} dx @param {number} dy */
function moving(editor, marks, dx, dy) {
  if (dx === 0 && dy === 0) return [];
  const { scene, bindings } = editor.stage;
  const free = marks.filter(({ operation }) => mayChangeMark(editor.board, operation) && !editor.isLocked(operation));
  const keys = new Set(free.map(({ operation }) => keyOf(operation)));
  return [...bindings.freed(keys, scene), ...editor.placing(free.map((shown) => ({ shown, dx, dy })))];
}

/** A frame goes to free space, or it would take the marks beneath it. @param {EditorState} editor @param {Shown[]} marks @param {{x: number, y: number}} at */
function shiftTo({ stage }, marks, at) {
  const keys = new Set(marks.map(({ operation }) => keyOf(operation)));
  const box = stage.around(keys);
  if (!box) return { dx: 0, dy: 0 };
  const [x, y] = middleOf(box);
  const dx = Math.round(at.x - x);
  const dy = Math.round(at.y - y);
  if (!marks.some(({ features }) => features?.values.frame)) return { dx, dy };
  const there = { x0: box.x0 + dx, y0: box.y0 + dy, x1: box.x1 + dx, y1: box.y1 + dy };
  const others = new Scene(stage.measure);
  for (const shown of stage.scene.marks()) {
    if (!keys.has(keyOf(shown.operation))) others.put(keyOf(shown.operation), shown);
  }
  return { dx: dx + shiftToFreeSpace(others, there), dy };
}

/** Ties the lines to the marks again, unless somebody has tied them elsewhere. @param {EditorState} editor @param {Tie[]} ties @returns {Body[]} */
function tying({ board }, ties) {
  const { picture } = board.replica;
  return ties.flatMap(({ line, end, mark, x, y }) => {
    const shown = picture.get(line);
    if (!shown || shown.features?.[end] || !picture.get(mark)) return [];
    if (!mayChangeMark(board, shown.operation)) return [];
    return { kind: "bind", targets: [idOfKey(line)], ends: ENDS[end], anchor: { ...idOfKey(mark), x, y } };
  });
}
