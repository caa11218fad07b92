// Decides whether a page may make an edit. The server has the same rules in `api/authorship.py` and `api/session.py`.

import { isMark, keyOf } from "../core/operations.js";

/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("./board.js").Board} Board */
/** @typedef {{isViewer: boolean, isFrozen: boolean, mayChangeOthers: boolean}} Rights */

export const NOT_YOURS = "On this board you can only edit your own drawings.";
export const NOT_YOUR_LOCK = "Somebody else has locked this object. Only the board's owner can unlock it.";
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
  if (!isOwn) return `Nothing was changed. ${NOT_YOURS}`;
  const isLocked = changes.flatMap(marksChangedBy).some((mark) => hasOthersLock(board, mark));
  return isLocked ? `Nothing was changed. ${NOT_YOUR_LOCK}` : "";
}

/** Whether the limit to one's own drawings lets this person change a mark. @param {Board} board @param {OpId} mark */
export const mayChangeMark = (board, mark) =>
  board.mayChangeOthers || (board.isMine(mark.site) && !hasOthersLock(board, mark));

/** @param {Board} board @param {OpId} mark */
function hasOthersLock(board, mark) {
  const features = board.replica.picture.get(keyOf(mark))?.features;
  return Boolean(features?.values.locked) && !board.isMine(features?.by.locked?.site ?? "");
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
  return body.kind === "clear" ? body.seen.map(([site]) => site) : marksChangedBy(body).map(({ site }) => site);
}

/** A mark with an id is one that an undo or redo names. @param {Body} body @returns {OpId[]} */
function marksChangedBy(body) {
  if (body.kind === "attach" && !CHANGING_KEYS.includes(body.key)) return [];
  if ("targets" in body) return body.targets;
  const operation = /** @type {import("../core/types.d.ts").Operation} */ (body);
  return operation.seq && isMark(operation) ? [operation] : [];
}
