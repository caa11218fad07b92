// Decides whether a page may make an edit. The server has the same rules in `api/authorship.py` and `api/session.py`.

import { keyOf } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("./board.js").Board} Board */
/** @typedef {{isViewer: boolean, isFrozen: boolean, mayChangeOthers: boolean}} Rights */

export const NOT_YOURS = "On this board you can only edit your own drawings.";
const VIEW_ONLY = "Nothing was changed, because your link only lets you view this board.";
const FROZEN = "Nothing was changed, because the board is frozen.";
/** Attachments that change their mark. All others, such as comments, only say something about it. */
const CHANGING_KEYS = ["link", "route"];

/** Ends a command before it reports success or discards its input. The board has already shown the message. */
export class RefusedEdit extends Error {}

/**
 * A sentence that says why one step may not be made, or an empty string.
 * @param {Board} board @param {Rights} rights @param {Body[]} bodies
 */
export function whyRefused(board, rights, bodies) {
  if (rights.isViewer) return VIEW_ONLY;
  if (rights.isFrozen) return FROZEN;
  if (rights.mayChangeOthers) return "";
  const changes = bodies.flatMap((body) => changesBy(board.replica, body));
  const isOwn = changes.flatMap(sitesChangedBy).every((site) => board.isMine(site));
  return isOwn ? "" : `Nothing was changed. ${NOT_YOURS}`;
}

/**
 * An undo or redo counts as the operations that it names. Everybody may take back their own deletion.
 * @param {import("./replica.js").Replica} replica @param {Body} body @returns {Body[]}
 */
function changesBy({ saved, unsaved, identity }, body) {
  if (body.kind !== "visibility") return [body];
  const waiting = new Map(unsaved.map((entry) => [keyOf(entry.operation), entry]));
  return body.seqs.flatMap((seq) => {
    const id = { site: identity.site, seq };
    const named = (saved.get(id) ?? waiting.get(keyOf(id)))?.operation;
    if (!named || named.kind === "pruned") return [];
    const isDeletion = named.kind === "erase" || named.kind === "clear";
    return isDeletion && !body.visible ? [] : [named];
  });
}

/** @param {Body} body @returns {string[]} */
function sitesChangedBy(body) {
  if (body.kind === "clear") return body.seen.map(([site]) => site);
  if (body.kind === "attach" && !CHANGING_KEYS.includes(body.key)) return [];
  return "targets" in body ? body.targets.map(({ site }) => site) : [];
}
