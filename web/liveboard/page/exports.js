// Saves the board or the selection as a file, and says what the file holds and lacks.

import { exportBoard } from "../client/board_file.js";
import { compareRanks } from "../core/features.js";
import { keyOf } from "../core/operations.js";
import { toExcalidraw } from "../formats/excalidraw/export.js";
import { Raster } from "../formats/raster.js";
import { svgOf } from "../formats/svg_export.js";
import { grown } from "../geometry/boxes.js";
import { withContents } from "../geometry/groups.js";
import { framesOf } from "../panels/presentation.js";

/** @typedef {import("./commands.js").App} App */
/** @typedef {import("../core/types.d.ts").Shown} Shown */

const MARGIN_UNITS = 320;
const NOWHERE = { x0: 0, y0: 0, x1: 0, y1: 0 };

/** A selected frame brings its contents along. @param {App} app @param {"json" | "excalidraw" | "svg" | "png" | "pdf"} format @param {boolean} isSelection */
export async function saveAs({ editor, images, frame, place }, format, isSelection) {
  const { board, stage } = editor;
  const { scene, measure } = stage;
  const marks = (isSelection ? editor.marksOf(withContents(scene, editor.selected)) : [...scene.marks()]).sort(
    compareRanks,
  );
  if (!marks.length && isSelection) return editor.say("Nothing is selected.");
  if (!marks.length && format !== "json" && format !== "excalidraw")
    return editor.say("There is nothing on the board.");
  const around = (/** @type {Shown[]} */ some) =>
    grown(stage.around(some.map(({ operation }) => keyOf(operation))) ?? NOWHERE, MARGIN_UNITS);
  const [box, frames] = [around(marks), isSelection ? [] : framesOf(scene).map((shown) => around([shown]))];
  const about = { title: board.title, rev: board.replica.rev, digest: board.replica.saved.digest };
  const what = isSelection
    ? "the selection"
    : frame.dataset.travel
      ? "the revision that History shows"
      : "the whole board";
  const notes = [`Saved ${what}: ${marks.length === 1 ? "one object" : `${marks.length} objects`}.`];
  if (!board.replica.isSynced) notes.push("This page is not up to date, so the latest changes may be missing.");
  const hasComments = marks.some(({ features }) => features?.said.some(({ key }) => key === "comment"));
  if (hasComments && format !== "json") notes.push("Only JSON keeps the comments.");
  const progress = setInterval(() => editor.say(`Saving ${what} …`), 1000);
  try {
    const files = await imageFiles(marks, images);
    const raster = new Raster(marks, stage, files);
    const json = (/** @type {unknown} */ value, /** @type {string} */ type) =>
      new Blob([JSON.stringify(value)], { type });
    const writers = {
      json: () => json(exportBoard({ shown: () => marks }, about, files), "application/json"),
      excalidraw: () => json(toExcalidraw(marks, measure, files), "application/vnd.excalidraw+json"),
      svg: () => new Blob([svgOf(marks, box, measure, files)], { type: "image/svg+xml" }),
      png: () => raster.png(box),
      pdf: () => raster.pdf([box, ...frames]),
    };
    save(await writers[format](), `${place.room}${isSelection ? "-selection" : ""}.${format}`);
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
