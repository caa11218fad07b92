// Unsaved operations get other names when the page gives way, and nobody can tell the clipboard.
// They keep their site, kind and clock. So a paste finds them by those, also after a reload.

import { keyOf } from "../core/operations.js";
import { operationsOf } from "./reviving.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("./cutting.js").Cut} Cut */
/** @typedef {import("../core/types.d.ts").Operation} Operation */

/** @param {Operation} operation */
const traitsOf = ({ site, kind, lamport }) => `${site} ${kind} ${lamport}`;

/** The traits of this page's unsaved operations among these, by key. @param {Board} board @param {Set<string>} keys */
export function unsavedAmong({ replica }, keys) {
  const named = replica.unsaved.map(({ operation }) => operation).filter((operation) => keys.has(keyOf(operation)));
  return Object.fromEntries(named.map((operation) => [keyOf(operation), traitsOf(operation)]));
}

/** The cut under the names that its operations have now. @param {Board} board @param {Cut} cut @returns {Cut} */
export function renamedCut(board, cut) {
  const operations = operationsOf(board).sort((one, other) => one.seq - other.seq);
  const latest = new Map(operations.map((operation) => [traitsOf(operation), keyOf(operation)]));
  const now = (/** @type {string} */ key) => latest.get(cut.unsaved?.[key] ?? "") ?? key;
  return {
    erasure: now(cut.erasure),
    marks: cut.marks.map(now),
    stayed: cut.stayed.map(now),
    ties: cut.ties.map((tie) => ({ ...tie, line: now(tie.line), mark: now(tie.mark) })),
  };
}
