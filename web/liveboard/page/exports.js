// Saves the board or the selection as a file, or copies it, and says what the result holds and lacks.

import { exportBoard } from "../client/board_file.js";
import { compareRanks } from "../core/features.js";
import { keyOf } from "../core/operations.js";
import { decodeCaret } from "../editor/caret_bytes.js";
import { pngWithScene, sceneElements } from "../formats/embedded.js";
import { toExcalidraw } from "../formats/excalidraw/export.js";
import { csvOf, markdownOf, sectionsOf } from "../formats/notes_export.js";
import { Raster } from "../formats/raster.js";
import { fontElements } from "../formats/svg/fonts.js";
import { svgOf } from "../formats/svg_export.js";
import { boxOf, grown, holds, united } from "../geometry/boxes.js";
import { framesOf, isPage, withContents } from "../geometry/groups.js";
import { pollsForFile, voteLabels } from "../meeting/results.js";
import { pollOf } from "../meeting/state.js";
import { counted } from "./describe.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const MARGIN_UNITS = 320;
const NOWHERE = { x0: 0, y0: 0, x1: 0, y1: 0 };
/** File systems allow 255 bytes, and a letter takes up to four. */
const NAME_LETTERS_MAX = 55;
const NO_FONTS = "The server did not send the fonts, so the file has none. Try again later.";

/** What an export holds, and sentences on what it lacks. A selected frame brings its contents along. @param {App["editor"]} editor @param {boolean} isSelection */
function contentOf(editor, isSelection) {
  const { board, stage, selected } = editor;
  const marks = isSelection ? editor.marksOf(withContents(stage.scene, selected)) : [...stage.scene.marks()];
  const poll = pollOf(editor.picture);
  const notes = [];
  if (!board.replica.isSynced) notes.push("This page is not up to date, so the latest changes may be missing.");
  const writers = [...board.others.carets].filter(([, { bytes }]) => decodeCaret(bytes)?.mark === null);
  const names = writers.flatMap(([number]) => board.others.people.get(number)?.name ?? []).join(", ");
  const next = board.rules?.frozen ? "export after the freeze" : "export again";
  if (names) notes.push(`Unfinished texts are missing. Ask ${names} to click beside their text, then ${next}.`);
  if (poll?.isOpen) notes.push("The vote is still running, so it has no totals yet.");
  const totals = poll && !poll.isOpen ? poll.totals : new Map();
  return {
    marks: marks.sort(compareRanks),
    totals,
    notes,
    name: fileNameOf(board) + (isSelection ? "-selection" : ""),
  };
}

/** The title without the characters that file systems refuse. @param {{title: string, room: string}} board */
export function fileNameOf({ title, room }) {
  const letters = [...title.replace(/[\s\p{Cc}\p{Bidi_Control}<>:"/\\|?*]+/gu, " ")].slice(0, NAME_LETTERS_MAX);
  return letters.join("").replace(/^[ .]+|[ .]+$/g, "") || room;
}

/** @param {App} app @param {"md" | "csv"} format @param {boolean} isSelection @param {boolean} isCopy */
export async function exportNotes({ editor }, format, isSelection, isCopy) {
  const { marks, totals, notes, name } = contentOf(editor, isSelection);
  const sections = sectionsOf(marks, editor.stage.scene, totals);
  if (!sections.length) return editor.say(`The ${isSelection ? "selection" : "board"} has no notes.`);
  const text = format === "md" ? markdownOf(sections, editor.board.title || name) : csvOf(sections);
  const isCopied = isCopy && (await copied("text/plain", new Blob([text], { type: "text/plain" }), notes));
  // Excel reads UTF-8 only after a byte-order mark.
  const [start, type] = format === "md" ? ["", "text/markdown"] : ["\ufeff", "text/csv"];
  if (!isCopied) save(new Blob([start, text], { type }), `${name}.${format}`);
  const count = sections.flatMap((section) => section.notes).length;
  editor.say([`${isCopied ? "Copied" : "Saved"} ${counted(count, "note")}.`, ...notes].join(" "));
}

/** Safari allows this only just after a click, so the content may come later. @param {string} type @param {Blob | Promise<Blob>} blob @param {string[]} notes gets the reason of a failure */
async function copied(type, blob, notes) {
  try {
    await navigator.clipboard.write([new ClipboardItem({ [type]: blob })]);
    return true;
  } catch {
    notes.push("The browser does not let this page use the clipboard, so you got a file.");
    return false;
  }
}

/** @param {App} app @param {"json" | "excalidraw" | "svg" | "png" | "pdf"} format @param {boolean} isSelection @param {boolean} [isCopy] a PNG, or the text of an SVG, goes to the clipboard @param {{hasFonts?: boolean, hasScene?: boolean}} [extras] of these two */
export async function saveAs({ editor, images, frame }, format, isSelection, isCopy = false, extras = {}) {
  const { board, stage } = editor;
  const { scene, measure } = stage;
  const { marks, totals, notes, name } = contentOf(editor, isSelection);
  if (!marks.length && isSelection) return editor.say("Nothing is selected.");
  if (!marks.length && format !== "json" && format !== "excalidraw")
    return editor.say("There is nothing on the board.");
  const labelled = (/** @type {Shown[]} */ some) => [...some, ...voteLabels(some, totals, scene)];
  const around = (/** @type {Shown[]} */ some) =>
    grown(united(labelled(some).map((shown) => boxOf(shown, measure))) ?? NOWHERE, MARGIN_UNITS);
  const pageOf = (/** @type {Shown} */ { operation }) =>
    around(editor.marksOf(withContents(scene, [keyOf(operation)])));
  const [drawn, box, frames] = [labelled(marks), around(marks), isSelection ? [] : framesOf(scene).map(pageOf)];
  const isDocument = () =>
    marks.some(isPage) && marks.every((shown) => frames.some((page) => holds(page, boxOf(shown, measure))));
  const polls = pollsForFile(editor.picture, marks);
  const about = { title: board.title, rev: board.replica.rev, digest: board.replica.saved.digest, polls };
  const what = isSelection
    ? "the selection"
    : frame.dataset.travel
      ? "the revision that History shows"
      : "the whole board";
  const hasComments = marks.some(({ features }) => features?.said.some(({ key }) => key === "comment"));
  if (hasComments && format !== "json") notes.push("Only JSON keeps the comments.");
  let step = what;
  const progress = setInterval(() => editor.say(`Saving ${step} …`), 1000);
  try {
    const files = await imageFiles(marks, images);
    const raster = new Raster(drawn, stage, files);
    const json = (/** @type {unknown} */ value, /** @type {string} */ type) =>
      new Blob([JSON.stringify(value)], { type });
    const writers = {
      json: () => json(exportBoard({ shown: () => marks }, about, files), "application/json"),
      excalidraw: () => json(toExcalidraw(drawn, measure, files), "application/vnd.excalidraw+json"),
      svg: async () => {
        const fonts = extras.hasFonts ? await fontElements(drawn).catch(() => void notes.push(NO_FONTS)) : "";
        const text = svgOf(drawn, box, measure, files, (fonts ?? "") + (extras.hasScene ? sceneElements(marks) : ""));
        return new Blob([text], { type: isCopy ? "text/plain" : "image/svg+xml" });
      },
      png: () => raster.png(box).then((png) => (extras.hasScene ? pngWithScene(png, marks, files) : png)),
      pdf: () => raster.pdf(isDocument() ? frames : [box, ...frames], (at, total) => (step = `page ${at} of ${total}`)),
    };
    const blob = writers[format]();
    const isCopied = isCopy && (await copied(format === "png" ? "image/png" : "text/plain", blob, notes));
    if (isCopied && format === "png" && extras.hasScene) notes.push("Only a saved PNG stays editable.");
    if (!isCopied) save(await blob, `${name}.${format}`);
    notes.unshift(`${isCopied ? "Copied" : "Saved"} ${what}: ${counted(marks.length, "object")}.`);
    const missing = marks.filter(({ operation }) => operation.kind === "image" && !files.has(operation.sha256)).length;
    if (missing) notes.push(`Images that the server did not send are missing (${missing}). Try again later.`);
    if (raster.detail < 1) {
      const better = format === "png" ? "PDF or SVG" : "SVG";
      notes.push(
        `It fits only at ${Math.floor(100 * raster.detail)}% of its detail. For all detail, save it as ${better}, or in parts.`,
      );
    }
    editor.say(notes.join(" "));
  } catch (error) {
    editor.say("The browser could not make this file. Select a part of the board, and save only the selection.");
    throw error;
  } finally {
    clearInterval(progress);
  }
}

/** The files that can be had, by hash. @param {Shown[]} marks @param {App["images"]} images */
export async function imageFiles(marks, images) {
  /** @type {Map<string, Uint8Array<ArrayBuffer>>} */
  const files = new Map();
  for (const { operation } of marks) {
    if (operation.kind !== "image" || files.has(operation.sha256)) continue;
    const file = await (await images()).detail.file(operation.sha256);
    if (file) files.set(operation.sha256, new Uint8Array(await file.arrayBuffer()));
  }
  return files;
}

/** @param {Blob} blob @param {string} name */
export function save(blob, name) {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(blob);
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}
