// The status lines of the panels ("The network is split") show only while they tell the latest change of the lab.

import { write } from "/assets/dom.js";

const CHANGES = new Set(["fault", "heal", "disk", "scenario"]);
const NOTES = "[data-note], .fault-note[role=status]";

/** @type {WeakMap<Element, string>} An answer can overtake the stream, so a line comes back when its event arrives. */
const withdrawn = new WeakMap();

/**
 * Empties the lines that a later fault or repair has outdated, whoever caused it.
 * @param {readonly import("../model.js").RaftEvent[]} events oldest first
 */
export function withdrawNotes(events) {
  const latest = events.findLast(({ kind }) => CHANGES.has(kind));
  if (latest === undefined) return;
  for (const note of document.querySelectorAll(NOTES)) {
    const text = note.textContent || (withdrawn.get(note) ?? "");
    const isWaiting = text.endsWith("…") || text.includes("Try again");
    withdrawn.set(note, isWaiting ? "" : text);
    write(note, isWaiting || text.toLowerCase().includes(latest.text.toLowerCase()) ? text : "");
  }
}
