// Writes a board's notes as Markdown or CSV, by frame and with their votes. No browser needed.

import { linkOf, wordsOf } from "../client/links.js";
import { keyOf } from "../core/operations.js";
import { authorOf } from "../geometry/labels.js";
import { homesOf } from "../geometry/page_contents.js";
import { nameOf, pagesOf } from "../geometry/page_order.js";
import { isOpenLine } from "../geometry/shapes.js";
import { votesInWords } from "../meeting/state.js";
import { describe } from "../page/describe.js";

/** @typedef {import("../core/types.d.ts").Shown} Shown */
/** @typedef {import("../geometry/boxes.js").Box} Box */
/** `frame` is "" outside of frames. @typedef {{frame: string, notes: {text: string, author: string, votes: number, link?: string}[]}} Section */

/**
 * Notes, texts, labelled shapes and whatever has votes, under their pages, in the order of the pages. Most votes come first.
 * @param {Shown[]} marks @param {import("../geometry/scene.js").Scene} scene @param {Map<string, number>} totals
 * @returns {Section[]}
 */
export function sectionsOf(marks, scene, totals) {
  const boxOf = (/** @type {Shown} */ { operation }) => /** @type {Box} */ (scene.boxOf(keyOf(operation)));
  const pages = pagesOf(scene);
  const homes = homesOf(scene, pages);
  /** @type {Map<import("../geometry/page_order.js").Page | undefined, Section>} */
  const byPage = new Map(pages.map((page) => [page, { frame: nameOf(page), notes: [] }]));
  byPage.set(undefined, { frame: "", notes: [] });
  const listed = marks.filter((shown) => isListed(shown, totals));
  for (const shown of inReadingOrder(listed, boxOf)) {
    const key = keyOf(shown.operation);
    const text = wordsOf(shown).trim() || `(${describe(shown.operation)})`;
    const note = { text, author: authorOf(shown), votes: totals.get(key) ?? 0, link: linkOf(shown) };
    byPage.get(homes.get(key)?.page)?.notes.push(note);
  }
  const sections = [...byPage.values()].filter(({ notes }) => notes.length);
  for (const { notes } of sections) notes.sort((one, other) => other.votes - one.votes);
  return sections;
}

/** Whether a mark gets an entry of its own. @param {Shown} shown @param {Map<string, number>} totals */
export function isListed(shown, totals) {
  const isCaption = shown.features?.values.frame || isOpenLine(shown);
  return totals.has(keyOf(shown.operation)) || (!isCaption && wordsOf(shown).trim() !== "");
}

/** Row by row. A mark that starts above the middle of a row's first mark is in that row. @param {Shown[]} marks @param {(shown: Shown) => Box} boxOf */
function inReadingOrder(marks, boxOf) {
  const placed = marks.map((shown) => ({ shown, row: 0, ...boxOf(shown) })).sort((one, other) => one.y0 - other.y0);
  let row = -Infinity;
  for (const each of placed) {
    if (each.y0 > row) row = (each.y0 + each.y1) / 2;
    each.row = row;
  }
  return placed.sort((one, other) => one.row - other.row || one.x0 - other.x0).map(({ shown }) => shown);
}

/** @param {Section[]} sections @param {string} title */
export function markdownOf(sections, title) {
  const inOneLine = (/** @type {string} */ text) => escaped(text.replace(/\s+/g, " ").trim());
  const blocks = sections.flatMap(({ frame, notes }) => {
    const items = notes.map(({ text, author, votes, link }) => {
      const about = [inOneLine(author), votes && votesInWords(votes)].filter(Boolean).join(", ");
      const lines = text.split(/\r\n?|\n/).map(escaped);
      const address = link ? ` <${link.replace(/[\s<>]/g, encodeURIComponent)}>` : "";
      return `- ${lines.join("\\\n  ")}${address}${about && ` (${about})`}`;
    });
    const heading = frame || sections.length > 1 ? [`## ${inOneLine(frame || "Outside the frames")}`] : [];
    return [...heading, items.join("\n")];
  });
  return `${[`# ${inOneLine(title)}`, ...blocks].join("\n\n")}\n`;
}

/** A line that CommonMark and GitHub show as it was typed. @param {string} line */
function escaped(line) {
  return line
    .replace(/[\\`*_[\]<>&|~#$@]|^[-+=]|:(?=\S)/g, "\\$&")
    .replace(/(^\d+|www)([.)])/gi, "$1\\$2")
    .replace(/^[ \t]/, (space) => `&#${space.charCodeAt(0)};`);
}

/** RFC 4180. An apostrophe keeps a spreadsheet from running a text as a formula. @param {Section[]} sections */
export function csvOf(sections) {
  const cell = (/** @type {string} */ text) => `"${text.replace(/^\s*[-+=@－＋＝＠]/, "'$&").replaceAll('"', '""')}"`;
  const rows = sections.flatMap(({ frame, notes }) =>
    notes.map(({ text, author, votes }) => [cell(frame), cell(text), cell(author), votes].join()),
  );
  return ["Frame,Text,Author,Votes", ...rows, ""].join("\r\n");
}
