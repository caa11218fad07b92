// Opens files, and copies images. Saving loads with this module.

import { FILE_CHARACTERS_MAX, ImportError } from "../client/board_file.js";
import { withSettings } from "../client/settings.js";
import { textInPicture } from "../formats/import.js";
import { whyUnreadable } from "../formats/unreadable.js";
import { centred, makingWay, middleOf, textOf } from "../editor/clipboard.js";
import { revealSelection } from "../editor/sight.js";
import { middleOf as middleOfBox } from "../geometry/boxes.js";
import { pollsFromFile } from "../meeting/results.js";
import { pollOf } from "../meeting/state.js";
import { imageFiles } from "./exports.js";
import { marksIn } from "./importing.js";
import { openPdf } from "./pdf_pages.js";

export { fileNameOf, save, saveAs } from "./exports.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const DECLARATION_BYTES_MAX = 100;
/** Pictures that may hold the drawing that they show. */
const SCENES = ["image/png", "image/svg+xml"];

/** Copies marks once more, with the files of their images, so that another board can show them. @param {App} app @param {Shown[]} marks @param {object} [about] as for `textOf` */
export async function copyWithImages({ editor, images }, marks, about) {
  const text = textOf(editor, marks, await imageFiles(marks, images), about);
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    editor.say("The images paste only into this board, because the browser refused their files. To take them to another board, save this one as JSON.");
  }
}

/**
 * Takes files that were chosen or dropped: images, PDFs and boards.
 * @param {App} app @param {File[]} files @param {{x: number, y: number}} [at] in units; the middle of the view
 */
export async function take(app, files, at) {
  const { editor } = app;
  /** @type {[number, number]} */
  let place = at ? [at.x, at.y] : editor.view.toBoard(editor.view.width / 2, editor.view.height / 2);
  const images = [];
  /** @type {string[]} */
  let keys = [];
  /** One message covers all files, so that a success does not hide a failure. @type {string[]} */
  const reports = [];
  // New marks are selected, and copying a selection needs the editing tools.
  await app.editing();
  for (const file of files) {
    try {
      if (file.size > FILE_CHARACTERS_MAX) throw new ImportError("This file is too large.");
      const bytes = new Uint8Array(await file.arrayBuffer());
      const isPdf = file.type === "application/pdf" || decode(bytes.subarray(0, 5)) === "%PDF-";
      const scene = SCENES.includes(file.type) ? await textInPicture(bytes).catch(() => void reports.push(`The editing data in ${file.name} is damaged.`)) : null;
      if (isPdf) reports.push(await openPdf(app, file, place));
      else if (!scene && /^image\/(?!svg)/.test(file.type)) images.push(file);
      else keys = keys.concat(await open(app, scene ?? decode(bytes), place, Boolean(at) && !keys.length, reports));
      if (keys.length) place = middleOfBox(editor.stage.around(keys) ?? editor.view.sight);
    } catch (error) {
      if (error instanceof DOMException) reports.push(`${file.name} is a folder, or cannot be read.`);
      else if (error instanceof ImportError) reports.push(whyUnreadable(file, error.message));
      else throw error;
    }
  }
  if (reports.length) editor.say(reports.join(" "));
  const [sight, drawings] = [JSON.stringify(editor.view), editor.stage.around(keys)];
  // Images go below the drawings that came with them.
  if (images.length) keys = keys.concat(await (await app.images()).add(images, ...place, drawings?.y1, reports));
  if (!keys.length) return;
  editor.choose("select");
  editor.select(keys);
  // The person may have scrolled on during the uploads.
  if (sight === JSON.stringify(editor.view)) revealSelection(editor);
}

/** Decodes by the byte-order mark or the XML declaration, else as UTF-8, else as Windows-1252. @param {Uint8Array} bytes */
function decode(bytes) {
  // Editors often leave a declaration of UTF-16 or Latin-1 in a file that they save as UTF-8.
  const [, declared] = /^<\?xml[^>]* encoding=["'](?!utf|iso-8859-1["'])([\w-]+)/i.exec(String.fromCharCode(...bytes.subarray(0, DECLARATION_BYTES_MAX))) ?? [];
  const wide = bytes[0] === 0xff || bytes[1] === 0 ? "utf-16le" : bytes[0] === 0xfe || bytes[0] === 0 ? "utf-16be" : undefined;
  try {
    return new TextDecoder(wide ?? declared, { fatal: true }).decode(bytes);
  } catch {
    return new TextDecoder("windows-1252").decode(bytes);
  }
}

/**
 * Adds a drawing, and returns the keys of its marks. On an empty board it keeps its coordinates, and the view comes to it.
 * @param {App} app @param {string} text of a file @param {[number, number]} place @param {boolean} isAimed the person chose that place
 * @param {string[]} reports gets what was imported
 */
async function open(app, text, [x, y], isAimed, reports) {
  const { editor, editor: { board, stage, view } } = app;
  const { bodies, words, isLoose, polls, offer } = await marksIn(app, text);
  const stays = !bodies.length || !(isLoose || stage.scene.size);
  const marks = stays ? bodies : makingWay(editor, centred(editor, bodies, { x, y }), !isAimed);
  if (stays && marks.length) {
    const [middleX, middleY] = middleOf(marks, stage.measure);
    view.pan((x - middleX) * view.scale, (y - middleY) * view.scale);
    app.look(true);
  }
  const votes = pollsFromFile(polls, marks, board.replica);
  reports.push(votes.length && pollOf(board.replica.picture) ? `${words} The file's votes are under Vote, with the earlier ones.` : words);
  const keys = marks.length ? board.doAll([...withSettings(marks, board.replica), ...votes]).slice(0, marks.length) : [];
  if (offer) offer.keys = keys;
  return keys;
}
