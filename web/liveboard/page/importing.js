// Puts the contents of a file or the clipboard on the board.

import { Problem } from "/assets/fetch.js";
import { whyNotAdded } from "../client/images.js";
import { ImportError, TEXT_CHARACTERS_MAX } from "../client/board_file.js";
import { importWithImageSizes } from "../formats/import.js";
import { add, centred } from "../editor/clipboard.js";
import { readableColor } from "../editor/contrast.js";
import { clipboardFields } from "../editor/copy_lacks.js";
import { pasteCut, wordsAboutCopy } from "../editor/cutting.js";
import { texts } from "../geometry/long_text.js";
import { bounded } from "./board_images.js";
import { fontSizeOf } from "../editor/new_text.js";
import { ballotsIn } from "../formats/relations.js";
import { CELLS_MAX, rowsOf, tableOf } from "../formats/tables.js";
import { reportImport } from "./import_report.js";
import { PictureOffer } from "./picture_offer.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {import("../formats/excalidraw/elements.js").ImageFile} ImageFile */
/** @typedef {import("../core/types.d.ts").Mark} Mark */

/** Longer lines than this share of the view are wrapped. */
const LINE_SHARE_MAX = 0.6;

/**
 * The marks in a file's text, their images kept beside this board, and what was not kept as a sentence.
 * The caller tells an `offer` the keys of the marks.
 * @param {App} app @param {string} text @param {boolean} [isPasted] only an opened file brings its comments and votes
 * @throws {ImportError}
 */
export async function marksIn(app, text, isPasted = false) {
  const { bodies, skipped, images, isLoose, polls, original } = await importWithImageSizes(text, app.editor.stage.measure);
  /** @type {Set<string>} */
  const reasons = new Set();
  const { here, reduced } = await settled(bodies, images, await app.images(), reasons);
  if (here.length < bodies.length) skipped.push({ what: "images", count: bodies.length - here.length });
  if (reduced) skipped.push({ what: "the full resolution of large images", count: reduced });
  if (isPasted && !clipboardFields(text).lacks) {
    const comments = here.flatMap(({ set }) => set?.attachments ?? []).filter(({ key }) => key === "comment").length;
    const ballots = ballotsIn(polls).length;
    if (comments) skipped.push({ what: "comments", count: comments });
    if (ballots) skipped.push({ what: "votes", count: ballots });
    if (comments || ballots) reasons.add("To keep comments and votes, open the file instead of pasting it.");
  }
  const candidate = original && new PictureOffer(app, original, here);
  const differs = await candidate?.isNeeded();
  if (candidate && differs === undefined) reasons.add("This browser could not compare the result with the file.");
  const offer = differs ? candidate : undefined;
  return { bodies: here, words: await reportImport(app.editor, here.length, skipped, reasons, offer), isLoose, polls, offer };
}

/**
 * Puts a text onto the board: marks if it is a file of them, else the words.
 * @param {App} app @param {string} text @param {{x: number, y: number}} at where their middle is to be
 */
export async function pasteText(app, text, at) {
  const { editor } = app;
  if (await pasteCut(editor, text, at)) return;
  try {
    const { bodies, words, offer } = await marksIn(app, text, true);
    add(editor, centred(editor, bodies, at));
    if (offer && bodies.length) offer.keys = [...editor.selected];
    const said = `${wordsAboutCopy(editor, text)} ${offer || words.includes("Not kept") ? words : ""}`.trim();
    if (said) editor.say(said);
  } catch (error) {
    if (!(error instanceof ImportError)) throw error;
    pasteWords(editor, text.replaceAll("\r", "").replace(/^\n+|\s+$/g, ""), at);
  }
}

/** @param {EditorState} editor @param {string} text @param {{x: number, y: number}} at */
function pasteWords(editor, text, at) {
  const { stage, view, style } = editor;
  if (text.length > TEXT_CHARACTERS_MAX) return editor.say(`This text is too long for a board: it has ${text.length.toLocaleString("en")} letters.`);
  const size = style.letters || fontSizeOf(style.width);
  const readable = (/** @type {Mark} */ body) => ({ ...body, color: readableColor(editor, body) });
  const rows = rowsOf(text);
  if (rows) return add(editor, centred(editor, tableOf(rows, { color: style.color, size }, stage.measure), at).map(readable));
  if (text.includes("\t") && text.split(/[\t\n]/).length > CELLS_MAX) editor.say(`Pasted as text. A table can have at most ${CELLS_MAX.toLocaleString("en")} cells.`);
  const room = Math.round((LINE_SHARE_MAX * view.width) / view.scale);
  const width = text.split("\n").some((line) => stage.measure(line, size) > room) ? room : 0;
  add(editor, texts({ kind: "text", form: "text", color: style.color, size, opacity: 100, fill: 0, ...at, width, text }, stage.measure).map(readable));
}

/**
 * Marks whose images this room has, or gets now; those without are left out.
 * @param {Mark[]} bodies @param {ImageFile[]} files @param {import("./board_images.js").BoardImages} pictures
 * @param {Set<string>} reasons gets why the server did not take an image
 */
async function settled(bodies, files, pictures, reasons) {
  /** @type {Map<string, {type: any, sha256: string, fileBytes: number, isReduced?: boolean} | null>} */
  const known = new Map();
  const byHash = new Map(files.map((file) => [file.sha256, file]));
  for (const body of bodies) {
    if (body.kind !== "image" || known.has(body.sha256)) continue;
    const file = byHash.get(body.sha256);
    const isHere = !file && (await pictures.images.file(body.sha256));
    known.set(body.sha256, isHere ? body : file ? await kept(file, pictures, reasons) : null);
  }
  const here = bodies.flatMap((body) => {
    if (body.kind !== "image") return body;
    const image = known.get(body.sha256);
    return image ? { ...body, type: image.type, sha256: image.sha256, fileBytes: image.fileBytes } : [];
  });
  return { here, reduced: [...known.values()].filter((image) => image?.isReduced).length };
}

/** @param {ImageFile} file @param {import("./board_images.js").BoardImages} pictures @param {Set<string>} reasons */
async function kept({ bytes, type, edit }, pictures, reasons) {
  try {
    const file = new Blob([new Uint8Array(bytes)], { type });
    const { blob, isReduced } = await bounded(edit ? await redrawn(file, edit) : file);
    const image = await pictures.images.put(blob);
    return { type: image.type, sha256: image.sha256, fileBytes: image.bytes, isReduced };
  } catch (error) {
    if (error instanceof Problem) reasons.add(whyNotAdded(error));
    return null;
  }
}

/** An image on the board has no crop, mirror or opacity, so they go into its pixels. @param {Blob} file @param {NonNullable<ImageFile["edit"]>} edit */
async function redrawn(file, { part: [x = 0, y = 0, wide = 1, high = 1], scale: [across = 1, down = 1], alpha }) {
  const bitmap = await createImageBitmap(file);
  const canvas = new OffscreenCanvas(Math.round(wide * bitmap.width) || 1, Math.round(high * bitmap.height) || 1);
  const context = /** @type {OffscreenCanvasRenderingContext2D} */ (canvas.getContext("2d"));
  context.globalAlpha = alpha;
  context.setTransform(across, 0, 0, down, across < 0 ? canvas.width : 0, down < 0 ? canvas.height : 0);
  context.drawImage(bitmap, -Math.round(x * bitmap.width), -Math.round(y * bitmap.height));
  bitmap.close();
  return canvas.convertToBlob();
}
