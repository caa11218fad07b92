// Puts the pages of a PDF on the board, each as a locked image in a frame. The server renders them.

import { explain } from "/assets/fetch.js";
import { whyNotAdded } from "../client/images.js";
import { withSettings } from "../client/settings.js";
import { UNITS_PER_PIXEL } from "../core/operations.js";
import { makingWay } from "../editor/clipboard.js";
import { PAGE_OUTLINE } from "../editor/page_edits.js";
import { paperSettings } from "../formats/paper.js";
import { PAGE_GAP_UNITS, placeForDocument } from "../geometry/page_layout.js";
import { pagesOf } from "../geometry/page_order.js";
import { byId } from "./elements.js";

/** A page's image has two pixels for each one of the board. */
const UNITS_PER_DOT = UNITS_PER_PIXEL / 2;
const PROGRESS_MS = 1000;

/** A space and a sentence on what the pictures lack, or an empty string. @param {{not_kept: Record<string, number>}[]} pages */
function lossesOf(pages) {
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const [what, count] of pages.flatMap((page) => Object.entries(page.not_kept)))
    counts.set(what, (counts.get(what) ?? 0) + count);
  const listed = [...counts].map(([what, count]) => `${what} (${count})`).join(", ");
  return listed && ` Not kept: ${listed}.`;
}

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
    const { detail } = explain(error);
    const limit = Number(/larger than (\d+) bytes/.exec(detail)?.[1]) / 2 ** 20;
    failure = `${file.name}: ${limit >= 1 ? `The host opens PDFs of up to ${Math.floor(limit)} MiB. Split this one.` : whyNotAdded(error)}`;
  }
  clearInterval(progress);
  if (!pages.length) return failure;
  // The pages must make way for all present drawings: also for an unfinished stroke, and for those that History hides.
  pointers.finish();
  byId("travel-close").click();
  const earlier = pagesOf(stage.scene);
  const widest = Math.max(...pages.map((page) => page.width)) * UNITS_PER_DOT;
  let [x = 0, y = 0] = (placeForDocument(stage.scene, earlier, widest) ?? place).map(Math.round);
  /** @type {import("../core/types.d.ts").Mark[]} */
  const marks = [];
  for (const [at, { sha256, bytes, ...dots }] of pages.entries()) {
    const [width, height] = [dots.width * UNITS_PER_DOT, dots.height * UNITS_PER_DOT];
    const set = { locked: 1, groupName: `Page ${at + 1}` };
    const frame = { x0: x, y0: y, x1: x + width, y1: y + height, set: { ...set, frame: 1, words: set.groupName } };
    const picture = { x, y, width, height, set: { ...set, ...paperSettings(dots) } };
    marks.push({ kind: "image", type: "image/webp", sha256, fileBytes: bytes, ...picture });
    marks.push({ kind: "shape", form: "rectangle", ...PAGE_OUTLINE, ...frame });
    y += height + PAGE_GAP_UNITS;
  }
  const keys = board.doAll(withSettings(makingWay(editor, marks), board.replica));
  view.fit(stage.around(keys.slice(0, 2)) ?? view.sight);
  look(true);
  const lost = lossesOf(pages);
  if (failure) return `Only ${pages.length} of ${total} pages were added.${lost} ${failure}`;
  const added = `Added ${total === 1 ? "1 locked page" : `${total} locked pages`} to write on.${lost}`;
  const first = pagesOf(stage.scene).find((page) => page.key === keys[1]);
  return first && first.number > 1 ? `${added} The PDF starts at page ${first.number} of the board.` : added;
}
