// Checks that the relations between imported marks can be made on the board. It works on marks, so it serves every format.

import { TARGETS_MAX } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Mark} Mark */
/** @typedef {(what: string) => void} Lose */

/** @param {Mark[]} marks @param {Lose} lose */
export function checkConnections(marks, lose) {
  const ids = new Set(marks.map(({ id }) => id));
  for (const anchor of marks.flatMap(({ set }) => [set?.start, set?.end])) {
    if (anchor && !ids.has(anchor.of)) lose("connections to groups, labels or missing objects");
  }
}

/** @param {Mark[]} marks @param {Lose} lose */
export function checkGroups(marks, lose) {
  /** @type {Map<string, number>} */
  const sizes = new Map();
  for (const { set } of marks) if (set?.groupName) sizes.set(set.groupName, (sizes.get(set.groupName) ?? 0) + 1);
  for (const size of sizes.values()) if (size > TARGETS_MAX) lose(`grouping of more than ${TARGETS_MAX} objects`);
}

/** The ballots in a file's `polls`, which may be anything. @param {any} polls @returns {any[]} */
export const ballotsIn = (polls) =>
  Array.isArray(polls) ? polls.flatMap((poll) => (Array.isArray(poll?.ballots) ? poll.ballots : [])) : [];

/** @param {Mark[]} marks @param {unknown} polls @param {Lose} lose */
export function checkBallots(marks, polls, lose) {
  const ids = new Set(marks.flatMap(({ id }) => id ?? []));
  if (polls && !Array.isArray(polls)) lose("unreadable votes");
  for (const ballot of ballotsIn(polls)) {
    if (typeof ballot?.person !== "string") lose("unreadable votes");
    else if (!ids.has(ballot.of)) lose("votes for missing objects");
  }
}
