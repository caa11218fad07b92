// Saves the board or the selection as a file, or copies it, and says what the result holds and lacks.

import { exportBoard } from "../client/board_file.js";
import { titleOf, UNTITLED } from "../client/title.js";
import { compareRanks } from "../core/features.js";
import { keyOf } from "../core/operations.js";
import { pngWithScene, sceneElements } from "../formats/embedded.js";
import { toExcalidraw } from "../formats/excalidraw/export.js";
import { csvOf, markdownOf, sectionsOf } from "../formats/notes_export.js";
import { Raster } from "../formats/raster.js";
import { pictureOf, sheetsOf } from "../formats/sheets.js";
import { fontElements } from "../formats/svg/fonts.js";
import { svgOf } from "../formats/svg_export.js";
import { withBelongings } from "../geometry/page_contents.js";
import { pagesOf } from "../geometry/page_order.js";
import { Scene } from "../geometry/scene.js";
import { pollsForFile, voteLabels } from "../meeting/results.js";
import { changeOfResult, pollOf } from "../meeting/state.js";
import { counted } from "./describe.js";
import { ExportProgress } from "./export_progress.js";
import { notesOnExcalidraw, notesOnFormat, notesOnList, notesOnOverlaps, notesOnSheets } from "./export_report.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

/** File systems allow 255 bytes, and a letter takes up to four. */
const NAME_LETTERS_MAX = 55;
/** A browser opens no more connections to one host. */
const LOADS_MAX = 6;
const NO_FONTS = "The server did not send the fonts, so the file has none. Try again later.";

/** What an export holds, and sentences on what it lacks. A selected frame brings its contents and its margin along. @param {App["editor"]} editor @param {boolean} isSelection */
function contentOf(editor, isSelection) {
  const { board, stage, selected } = editor;
  const marks = isSelection ? editor.marksOf(withBelongings(stage.scene, selected)) : [...stage.scene.marks()];
  const poll = pollOf(editor.picture);
  const notes = [];
  if (!board.replica.isSynced) notes.push("This page is not up to date, so the latest changes may be missing.");
  const waiting = [...board.others.waiting].flatMap((number) => board.others.people.get(number)?.name ?? []).join(", ");
  if (waiting)
    notes.push(`Changes by ${waiting} are missing, because they wait for the freeze to end. Export again then.`);
  if (poll && changeOfResult(poll)) notes.push(changeOfResult(poll));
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
export function fileNameOf(board) {
  const letters = [...titleOf(board).replace(/[\s\p{Cc}\p{Bidi_Control}<>:"/\\|?*]+/gu, " ")].slice(
    0,
    NAME_LETTERS_MAX,
  );
  return letters.join("").replace(/^[ .]+|[ .]+$/g, "") || UNTITLED;
}

/** @param {App} app @param {"md" | "csv"} format @param {boolean} isSelection @param {boolean} isCopy */
export async function exportNotes({ editor }, format, isSelection, isCopy) {
  const { marks, totals, notes, name } = contentOf(editor, isSelection);
  const sections = sectionsOf(marks, editor.stage.scene, totals);
  if (!sections.length)
    return editor.say([`The ${isSelection ? "selection" : "board"} has no notes.`, ...notes].join(" "));
  const text = format === "md" ? markdownOf(sections, titleOf(editor.board)) : csvOf(sections);
  const isCopied = isCopy && (await copied("text/plain", new Blob([text], { type: "text/plain" }), notes));
  // Excel reads UTF-8 only after a byte-order mark.
  const [start, type] = format === "md" ? ["", "text/markdown"] : ["\ufeff", "text/csv"];
  if (!isCopied) save(new Blob([start, text], { type }), `${name}.${format}`);
  const { scene } = editor.stage;
  notes.push(...notesOnList(format, marks, totals));
  notes.push(...notesOnFormat(format, { marks, polls: pollsForFile(editor.picture, marks), scene }));
  notes.push(...notesOnOverlaps(pagesOf(scene), marks));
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
    return editor.say(["There is nothing on the board.", ...notes].join(" "));
  const drawn = [...marks, ...voteLabels(marks, totals, scene)];
  // The board may change while the file is made.
  const exported = new Scene(measure);
  for (const shown of drawn) exported.put(keyOf(shown.operation), shown);
  const pages = pagesOf(scene);
  const polls = pollsForFile(editor.picture, marks);
  const about = { title: board.title, rev: board.replica.rev, digest: board.replica.saved.digest, polls };
  const what = isSelection
    ? "the selection"
    : frame.dataset.travel
      ? "the revision that History shows"
      : "the whole board";
  notes.push(...notesOnFormat(format, { marks, polls, scene }), ...notesOnOverlaps(pages, marks));
  const progress = new ExportProgress(editor, what);
  try {
    const files = await imageFiles(marks, images, (done, total) => progress.report("Loading image", done, total));
    progress.start(`Saving ${what}`);
    const raster = new Raster(exported, stage.font, files);
    const json = (/** @type {unknown} */ value, /** @type {string} */ type) =>
      new Blob([JSON.stringify(value)], { type });
    const writers = {
      json: () => json(exportBoard({ shown: () => marks }, about, files), "application/json"),
      excalidraw: () => {
        const file = toExcalidraw(drawn, measure, files);
        notes.push(...notesOnExcalidraw(file.elements, exported, pages));
        return json(file, "application/vnd.excalidraw+json");
      },
      svg: async () => {
        const fonts = extras.hasFonts ? await fontElements(drawn).catch(() => void notes.push(NO_FONTS)) : "";
        const picture = pictureOf(exported, pages);
        const text = svgOf(
          picture.marks,
          picture.box,
          measure,
          files,
          (fonts ?? "") + (extras.hasScene ? sceneElements(marks) : ""),
        );
        return new Blob([text], { type: isCopy ? "text/plain" : "image/svg+xml" });
      },
      png: () =>
        raster.png(pictureOf(exported, pages)).then((png) => (extras.hasScene ? pngWithScene(png, marks, files) : png)),
      pdf: () => {
        const sheets = sheetsOf(exported, pages, isSelection);
        notes.push(...notesOnSheets(sheets));
        return raster.pdf(sheets, (done) => progress.report("Saving page", done, sheets.length));
      },
    };
    const blob = writers[format]();
    const isCopied = isCopy && (await copied(format === "png" ? "image/png" : "text/plain", blob, notes));
    if (isCopied && format === "png" && extras.hasScene) notes.push("Only a saved PNG stays editable.");
    if (!isCopied) save(await blob, `${name}.${format}`);
    notes.unshift(`${isCopied ? "Copied" : "Saved"} ${what}: ${counted(marks.length, "object")}.`);
    const missing = marks.filter(({ operation }) => operation.kind === "image" && !files.has(operation.sha256)).length;
    if (missing) notes.push(`Images that the server did not send are missing (${missing}). Try again later.`);
    if (raster.undecoded.size)
      notes.push(`Images that this browser cannot read are missing (${raster.undecoded.size}).`);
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
    progress.close();
  }
}

/** The files that can be had, by hash. @param {Shown[]} marks @param {App["images"]} images @param {(done: number, total: number) => void} [onProgress] */
export async function imageFiles(marks, images, onProgress) {
  /** @type {Map<string, Uint8Array<ArrayBuffer>>} */
  const files = new Map();
  const hashes = [...new Set(marks.flatMap(({ operation }) => (operation.kind === "image" ? operation.sha256 : [])))];
  const load = async (/** @type {string} */ hash) => {
    const file = await (await images()).detail.file(hash);
    if (file) files.set(hash, new Uint8Array(await file.arrayBuffer()));
  };
  for (let done = 0; done < hashes.length; done += LOADS_MAX) {
    onProgress?.(done, hashes.length);
    await Promise.all(hashes.slice(done, done + LOADS_MAX).map(load));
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
