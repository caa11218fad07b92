// Says how an exported file differs from the board.

import { linkOf, wordsOf } from "../client/links.js";
import { visibleThread } from "../client/threads.js";
import { keyOf } from "../core/operations.js";
import { isListed } from "../formats/notes_export.js";
import { storedSizeOf } from "../formats/paper.js";
import { coveredBy } from "../geometry/page_order.js";
import { isOpenLine } from "../geometry/shapes.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/scene.js").Scene} Scene */
/** @typedef {import("../formats/sheets.js").Sheet} Sheet */

const NUMBERS_MAX = 8;

/** The keys of the marks that lines are tied to, once for each end. @param {Iterable<Shown>} marks */
const anchorsOf = (marks) =>
  [...marks]
    .flatMap(({ features }) => [features?.start, features?.end])
    .flatMap((anchor) => (anchor ? keyOf(anchor) : []));

/**
 * Sentences on what a format has no place for. `scene` is the whole board.
 * @param {string} format @param {{marks: Shown[], polls: {current: boolean}[], scene: Scene}} content
 */
export function notesOnFormat(format, { marks, polls, scene }) {
  const notes = [];
  const hasComments = marks.some(({ features }) => visibleThread(features?.said ?? []).length > 0);
  if (format !== "json" && hasComments) notes.push("Only JSON keeps the comments.");
  if (format !== "json" && polls.some(({ current }) => !current)) notes.push("Only JSON keeps the earlier votes.");
  if (["png", "pdf"].includes(format) && marks.some(linkOf))
    notes.push("Only JSON, Excalidraw and SVG keep the links.");
  if (["json", "excalidraw"].includes(format)) {
    const keys = new Set(marks.map(({ operation }) => keyOf(operation)));
    const cut = anchorsOf(marks).filter((key) => scene.get(key) && !keys.has(key)).length;
    if (cut) notes.push(`Connections to objects outside the selection are missing (${cut}).`);
  }
  return notes;
}

/** Sentences on the words and links that a list of notes lacks. @param {"md" | "csv"} format @param {Shown[]} marks @param {Map<string, number>} totals */
export function notesOnList(format, marks, totals) {
  const unlisted = marks.filter((shown) => !isListed(shown, totals));
  const labels = unlisted.filter((shown) => isOpenLine(shown) && wordsOf(shown).trim()).length;
  const links = (format === "md" ? unlisted : marks).filter(linkOf).length;
  const notes = [];
  if (labels) notes.push(`Labels of arrows and lines are missing (${labels}).`);
  if (links) notes.push(`Links are missing (${links}). JSON, Excalidraw and SVG keep them all.`);
  return notes;
}

/** @param {Record<string, any>[]} elements of the file @param {Scene} exported @param {import("../geometry/page_order.js").Page[]} pages */
export function notesOnExcalidraw(elements, exported, pages) {
  const connections = anchorsOf(exported.marks()).filter((key) => exported.get(key)).length;
  const bindings = elements
    .flatMap(({ startBinding, endBinding }) => [startBinding, endBinding])
    .filter(Boolean).length;
  const nested = pages.filter(({ key, parent }) => exported.get(key) && parent && exported.get(parent.key)).length;
  const notes = [];
  if (bindings < connections) {
    notes.push(
      `Excalidraw cannot connect arrows to strokes and lines, so these ends are loose (${connections - bindings}).`,
    );
  }
  if (nested)
    notes.push(`Excalidraw has no frames in frames, so these no longer move with their outer frame (${nested}).`);
  if ([...exported.marks()].some(storedSizeOf)) notes.push("Excalidraw does not keep the paper size of pages.");
  return notes;
}

/** Names the exported pages that lie on each other. @param {import("../geometry/page_order.js").Page[]} pages @param {Shown[]} marks */
export function notesOnOverlaps(pages, marks) {
  const exported = new Set(marks);
  const overlapping = pages.flatMap((page) => {
    const covered = coveredBy(page, pages);
    const isExported = covered && (exported.has(page.frame) || exported.has(covered.frame));
    return isExported ? [covered.number, page.number] : [];
  });
  if (!overlapping.length) return [];
  const numbers = [...new Set(overlapping)].sort((one, other) => one - other);
  return [
    `On the board, ${named(numbers)} overlap, so an object may be on the wrong one. Move one of them under Pages.`,
  ];
}

/** Sentences on the sheets of a PDF. @param {Sheet[]} sheets */
export function notesOnSheets(sheets) {
  const numbersOf = (/** @type {Sheet["kind"]} */ kind) =>
    sheets.flatMap((sheet, at) => (sheet.kind === kind ? at + 1 : []));
  const shrunk = numbersOf("shrunk page");
  const extra = numbersOf("extra");
  const notes = [];
  if (shrunk.length) notes.push(`The content of ${named(shrunk)} is smaller, so that objects in the margin fit.`);
  if (extra.length) notes.push(`Objects that fit on no page are on the added ${named(extra)}.`);
  const cutLines = new Set(sheets.flatMap((sheet) => sheet.cutLines ?? []));
  if (cutLines.size) notes.push(`Arrows between two pages end at the edges of their pages (${cutLines.size}).`);
  if (sheets.some(({ paper }) => paper?.isAssumed)) {
    notes.push("The board does not know the paper size of some pages, so they got a usual one.");
  }
  return notes;
}

/** @param {number[]} numbers of pages */
function named(numbers) {
  if (numbers.length === 1) return `page ${numbers[0]}`;
  const names = numbers.slice(0, NUMBERS_MAX).map(String);
  if (numbers.length > NUMBERS_MAX) names.push(`${numbers.length - NUMBERS_MAX} more`);
  return `pages ${new Intl.ListFormat("en-GB").format(names)}`;
}
