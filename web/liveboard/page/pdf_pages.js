// Puts the pages of a PDF on the board, each as a locked image in a frame. The server renders them.

import { explain } from "/assets/fetch.js";
import { withSettings } from "../client/settings.js";
import { UNITS_PER_PIXEL } from "../core/operations.js";
import { makingWay } from "../editor/clipboard.js";
import { byId } from "./elements.js";

/** A page's image has two pixels for each one of the board. */
const UNITS_PER_DOT = UNITS_PER_PIXEL / 2;
const GAP_UNITS = 64 * UNITS_PER_PIXEL;
const PROGRESS_MS = 1000;
const OUTLINE = { color: 0x7a756b, size: 8, opacity: 100, fill: 0 };

/** Adds the pages in one undo step, and returns a report. @param {import("./commands.js").App} app @param {File} file @param {number[]} place */
export async function openPdf({ editor, images, look, pointers }, file, place) {
  const { board, stage, view } = editor;
  const pages = [];
  let [total, failure] = [1, ""];
  const count = () => (pages.length ? `: ${pages.length} of ${total} pages` : "");
  const progress = setInterval(() => editor.say(`Opening ${file.name}${count()} …`), PROGRESS_MS);
  try {
    while (pages.length < total) {
      const batch = await (await images()).images.putPdf(file, pages.length + 1);
      pages.push(...batch.pages);
      total = batch.total;
    }
  } catch (error) {
    const { headline, detail } = explain(error);
    const limit = Number(/larger than (\d+) bytes/.exec(detail)?.[1]) / 2 ** 20;
    failure = `${file.name}: ${limit >= 1 ? `The host opens PDFs of up to ${Math.floor(limit)} MiB. Split this one.` : `${headline}. ${detail}`}`;
  }
  clearInterval(progress);
  if (!pages.length) return failure;
  // The pages must make way for all present drawings: also for an unfinished stroke, and for those that History hides.
  pointers.finish();
  byId("travel-close").click();
  let [x = 0, y = 0] = place.map(Math.round);
  /** @type {import("../core/types.d.ts").Mark[]} */
  const marks = [];
  for (const [at, { sha256, bytes, ...dots }] of pages.entries()) {
    const [width, height] = [dots.width * UNITS_PER_DOT, dots.height * UNITS_PER_DOT];
    const set = { locked: 1, groupName: `Page ${at + 1}` };
    const frame = { x0: x, y0: y, x1: x + width, y1: y + height, set: { ...set, frame: 1, words: set.groupName } };
    marks.push({ kind: "image", type: "image/webp", sha256, fileBytes: bytes, x, y, width, height, set });
    marks.push({ kind: "shape", form: "rectangle", ...OUTLINE, ...frame });
    y += height + GAP_UNITS;
  }
  const keys = board.doAll(withSettings(makingWay(editor, marks), board.replica));
  view.fit(stage.around(keys.slice(0, 2)) ?? view.sight);
  look(true);
  if (failure) return `Only ${pages.length} of ${total} pages were added. ${failure}`;
  return `Added ${total === 1 ? "1 locked page" : `${total} locked pages`} to write on.`;
}
