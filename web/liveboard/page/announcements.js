// Announces other people's changes to screen readers, in batches.

import { isServers } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Operation} Operation */

const EVERY_MS = 3000;

/**
 * @param {import("../client/board.js").Board} board
 * @param {HTMLElement} region a live region
 */
export function announceChanges(board, region) {
  /** @type {Map<string, Operation[]>} by author */
  const heard = new Map();
  let timer = 0;
  const say = async () => {
    timer = 0;
    const { together, withTypedTexts } = await import("./describe.js");
    const parts = [...heard].map(([who, operations]) => `${who}: ${together(withTypedTexts(operations, board.replica.picture))}.`);
    heard.clear();
    region.textContent = parts.join(" ");
  };
  board.addEventListener("fresh", (event) => {
    for (const operation of /** @type {CustomEvent<Operation[]>} */ (event).detail) {
      const who = board.others.names.get(operation.site) ?? "Somebody";
      if (!isServers(operation.site) && !heard.get(who)?.push(operation)) heard.set(who, [operation]);
    }
    if (heard.size) timer ||= setTimeout(() => say().catch(() => heard.clear()), EVERY_MS);
  });
  /** @type {Set<number>} */
  let here = new Set();
  board.addEventListener("people", () => {
    const now = new Set(board.others.people.keys());
    const came = [...now].filter((number) => !here.has(number) && number !== board.me);
    if (here.size && came.length) region.textContent = `${came.map((number) => board.others.people.get(number)?.name).join(", ")} joined.`;
    here = now;
  });
}
