// Opens files, and copies images. Saving loads with this module.

import { ImportError } from "../client/board_file.js";
import { withSettings } from "../client/settings.js";
import { textInPicture } from "../formats/import.js";
import { textOf } from "../editor/clipboard.js";
import { imageFiles } from "./exports.js";
import { marksIn, moved } from "./importing.js";

export { save, saveAs } from "./exports.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const DECLARATION_BYTES_MAX = 100;
/** Pictures that may hold the drawing that they show. */
const SCENES = ["image/png", "image/svg+xml"];

/** Copies marks once more, with the files of their images, so that another board can show them. @param {App} app @param {Shown[]} marks */
export async function copyWithImages({ editor, images }, marks) {
  const text = textOf(editor, marks, await imageFiles(marks, images));
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    editor.say("The images could not be copied. To take them to another board, save this one as JSON.");
  }
}

/**
 * Takes files that were chosen or dropped: images and boards.
 * @param {App} app @param {File[]} files @param {{x: number, y: number}} [at] in units; the middle of the view
 */
export async function take(app, files, at) {
  const { editor } = app;
  const [x, y] = editor.view.toBoard(editor.view.width / 2, editor.view.height / 2);
  const place = at ?? { x, y };
  const images = [];
  for (const file of files) {
    try {
      const bytes = new Uint8Array(await file.arrayBuffer());
      // A picture whose embedded scene is damaged still opens as a picture.
      const scene = SCENES.includes(file.type) ? await textInPicture(bytes).catch(() => null) : null;
      if (!scene && /^image\/(?!svg)/.test(file.type)) images.push(file);
      else await open(app, scene ?? decode(bytes), place);
    } catch (error) {
      if (!(error instanceof ImportError)) throw error;
      editor.say(error.message);
    }
  }
  if (!images.length) return;
  // New images are selected, and copying a selection needs the editing tools.
  const [store] = await Promise.all([app.images(), app.editing()]);
  await store.add(images, place.x, place.y);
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

/** @param {App} app @param {string} text of a file @param {{x: number, y: number}} place for what has none of its own */
async function open(app, text, place) {
  const { editor, look } = app;
  const { bodies, words, isLoose } = await marksIn(app, text);
  editor.board.doAll(withSettings(isLoose ? moved(bodies, place) : bodies, editor.board.replica));
  if (editor.stage.scene.bounds) editor.view.fit(editor.stage.scene.bounds);
  look(true);
  editor.say(words);
}
