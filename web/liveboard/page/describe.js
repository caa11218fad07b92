// Describes marks and operations for screen readers and the history bar.

import { fieldsOf } from "../client/attachments.js";
import { isServers, keyOf } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */

const FORMS = /** @type {Record<string, string>} */ ({
  pen: "a pen stroke", highlighter: "a highlighter stroke", line: "a line", arrow: "an arrow", rectangle: "a rectangle", ellipse: "an ellipse", text: "a text", note: "a note",
});
const HUES = [
  [15, "red"], [42, "orange"], [68, "yellow"], [160, "green"], [195, "teal"], [245, "blue"], [290, "violet"], [340, "pink"], [361, "red"],
];
const ATTACHED = new Map(Object.entries({
  author: "signed a note", style: "styled an object", comment: "commented", resolved: "resolved or reopened comments",
  vote: "voted", timer: "set the timer", renamed: "renamed the board", link: "changed a link", route: "rerouted a line",
  restored: "restored an earlier version",
}));
const WORDS_MAX = 80;

/** What an operation did, in a few words. @param {Operation} operation */
export function describe(operation) {
  switch (operation.kind) {
    case "stroke":
      return `${colourWord(operation.color)} ${FORMS[operation.tool]?.replace(/^an? /, "")}`;
    case "shape":
      return `${colourWord(operation.color)} ${operation.form}`;
    case "text":
      return `${operation.form === "note" ? "note" : "text"} “${short(operation.text)}”`;
    case "image":
      return "image";
    case "visibility":
      return operation.visible ? "redid a step" : "undid a step";
    case "erase":
      return `erased ${counted(operation.targets.length, operation.targets.every(({ ranges }) => ranges.length) ? "stroke in part" : "object")}`;
    case "move":
    case "place":
      return `moved ${counted(operation.targets.length, "object")}`;
    case "restyle":
      return `restyled ${counted(operation.targets.length, "object")}`;
    case "clear":
      return "cleared the board";
    case "write":
      return "changed the words of an object";
    case "resize":
    case "reshape":
      return `resized ${counted(operation.targets.length, "object")}`;
    case "arrange":
      return `arranged ${counted(operation.targets.length, "object")}`;
    case "bind":
      return `${operation.anchor ? "tied" : "untied"} ${counted(operation.targets.length, "line")}`;
    case "attach":
      if (operation.key === "poll") return `${fieldsOf(operation.value).open ? "opened" : fieldsOf(operation.value).id ? "ended" : "cleared"} a vote`;
      return ATTACHED.get(operation.key) ?? "attached data";
    case "standin":
      return "redrawn for an older page";
    default:
      return "something that was pruned";
  }
}

/** What several operations of one author were, together. @param {Operation[]} all */
export function together(all) {
  const operations = all.filter((each) => all.length === 1 || !(isServers(each.site) || (each.kind === "attach" && each.key === "author")));
  const [only] = operations;
  if (operations.length === 1 && only) return describe(only);
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const { kind } of operations) {
    const name = kind === "place" ? "move" : kind;
    counts.set(name, (counts.get(name) ?? 0) + 1);
  }
  const names = /** @type {Record<string, string>} */ ({ visibility: "step undone or done again", erase: "erasure", move: "move", restyle: "restyling", clear: "clearing", write: "change of words", resize: "resizing", reshape: "resizing", arrange: "arrangement", bind: "tie", attach: "remark" });
  return [...counts].map(([kind, count]) => counted(count, names[kind] ?? kind)).join(", ");
}

/**
 * A new text arrives letter by letter. This puts the whole text in place of those operations.
 * @param {Operation[]} operations @param {import("../core/picture.js").Picture} picture @returns {Operation[]}
 */
export function withTypedTexts(operations, picture) {
  const made = new Set(operations.filter(({ kind }) => kind === "text").map(keyOf));
  return operations.flatMap((operation) => {
    if (operation.kind === "write" && operation.targets.every((target) => made.has(keyOf(target)))) return [];
    return (operation.kind === "text" && picture.get(keyOf(operation))?.operation) || operation;
  });
}

/** The name of a colour, 0xRRGGBB, as a person would say it. @param {number} value */
export function colourWord(value) {
  const parts = [value >> 16, (value >> 8) & 255, value & 255];
  const [r = 0, g = 0, b = 0] = parts;
  const [most, least] = [Math.max(...parts), Math.min(...parts)];
  if (most - least < 28) return most < 90 ? "black" : most > 225 ? "white" : "grey";
  const sixth = most === r ? ((g - b) / (most - least) + 6) % 6 : most === g ? (b - r) / (most - least) + 2 : (r - g) / (most - least) + 4;
  return String(HUES.find(([end]) => 60 * sixth < Number(end))?.[1]);
}

/** @param {number} count @param {string} what one of them */
export function counted(count, what) {
  if (count === 1) return `one ${what}`;
  return `${count} ${what.replace(/^\S+/, (word) => (word.endsWith("s") ? word : `${word}s`))}`;
}

/** @param {string} text */
export function short(text) {
  const line = text.replace(/\s+/g, " ").trim();
  return line.length > WORDS_MAX ? `${line.slice(0, WORDS_MAX - 1)}…` : line;
}
