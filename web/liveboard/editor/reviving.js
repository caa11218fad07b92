// Brings deleted marks back as themselves. The page takes back its own deletions, and asks the server for the others.

import { mayChangeMark } from "../client/edit_rules.js";
import { needsDropped } from "../client/revival.js";
import { turning } from "../client/undo_history.js";
import { byName, isMark, keyOf, partsOf } from "../core/operations.js";
import { Picture } from "../core/picture.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").Body} Body */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** @typedef {import("../core/types.d.ts").Operation} Operation */
/**
 * @typedef {object} Wish
 * @property {OpId[]} marks that are to show; the person may change them
 * @property {OpId[]} [changes] their authors' operations on those marks, which are to count again if they were undone
 */
/**
 * What the server has done for a wish. The marks that are still missing after `revive` can only be copied.
 * @typedef {object} Prepared
 * @property {Wish} wish with the marks that were missing
 * @property {Set<string>} purged keys of the marks that must not come back, not even as copies
 * @property {Set<string>} withheld those of them that the owner has deleted, which a pupil may not undo
 * @property {string} whyCopied the end of a sentence about the other missing marks
 */

/** The message says why, and follows a sentence about the command. */
export class NotRevived extends Error {
  /** @param {string} message @param {boolean} [mayBeSaved] the server may have brought the marks back all the same */
  constructor(message, mayBeSaved = false) {
    super(message);
    this.mayBeSaved = mayBeSaved;
  }
}

const OLD_DELETER = "an older version of the page or another program has deleted the originals";
const DROPPED = "the server no longer has the originals";
const NOW_FROZEN = "The board was frozen meanwhile, so the others see only a part of this until the freeze ends.";
const NOW_LIMITED =
  "The owner has just limited people to their own drawings. Other people's objects that came back stay as they are.";

export { mayChangeMark };

/** Under the limit, the parts that somebody else has rubbed out of a stroke stay erased. @param {Board} board @param {OpId} mark */
export function hasOthersErasure(board, mark) {
  return !board.mayChangeOthers && board.replica.picture.erasersOf(keyOf(mark)).some((site) => !board.isMine(site));
}

/**
 * Completes a step whose first half is made, without a new undo step. The operations wait for the end of a freeze.
 * A new limit does apply, because the server would refuse the operations for good.
 * @param {Board} board @param {() => void} action
 */
export function despiteFreeze(board, action) {
  board.finishWork({ ...board.rights, isFrozen: false }, () => board.undoHistory.without(action));
}

/** Sentences about the rules that came during the wait for the server, or an empty string. @param {Board} board @param {Prepared} prepared */
export function whatRulesChanged(board, { wish }) {
  const isLimited = !board.mayChangeOthers && !wish.marks.every(({ site }) => board.isMine(site));
  return [board.isFrozen && NOW_FROZEN, isLimited && NOW_LIMITED].filter(Boolean).join(" ");
}

/** @param {string} key @returns {OpId} */
export function idOfKey(key) {
  const [site = "", seq] = key.split(":");
  return { site, seq: Number(seq) };
}

/** The saved and the unsaved operations. @param {Board} board */
export function operationsOf({ replica }) {
  return [...replica.saved.entries, ...replica.unsaved].map(({ operation }) => operation);
}

/** The saved operations with those that compaction has taken from this page. Null if the server does not answer. @param {Board} board */
export async function archivedOf(board) {
  const entries = [...board.replica.saved.entries];
  const isWhole = !board.replica.isLoading && !entries.some(({ operation }) => operation.kind === "pruned");
  if (isWhole) return entries;
  try {
    const { revisionsOf, withArchived } = await import("../client/archive.js");
    return await withArchived(board, await revisionsOf(board));
  } catch {
    return null;
  }
}

/**
 * Has the server take back the deletions that this page cannot. Throws `NotRevived`, or the board's `RefusedEdit`.
 * @param {Board} board @param {Wish} whole @returns {Promise<Prepared>}
 */
export async function prepareRevival(board, whole) {
  board.requireEditable();
  const wish = { ...whole, marks: whole.marks.filter((id) => !board.replica.picture.get(keyOf(id))) };
  const prepared = { wish, purged: new Set(), withheld: new Set(), whyCopied: DROPPED };
  if (ownRevival(board, wish).missing.length === 0) return prepared;
  const { askToRevive } = await import("../client/revival_request.js").catch(() => {
    throw new NotRevived("The server does not answer. Try again later.");
  });
  const outcome = await askToRevive(board, wish);
  if (outcome.failure) throw new NotRevived(outcome.failure, outcome.mayBeSaved);
  const whyCopied = outcome.unshared?.length ? OLD_DELETER : DROPPED;
  return { wish, purged: new Set(outcome.purged), withheld: new Set(outcome.withheld), whyCopied };
}

/**
 * Makes the marks show, and then the rest of the step. Undo takes both back. Returns whether anything was done.
 * @param {Board} board @param {Prepared} prepared @param {() => Body[]} rest is called once the marks show
 */
export function revive(board, { wish }, rest) {
  const { replica, undoHistory } = board;
  const { site } = replica.identity;
  const marks = wish.marks.filter((id) => mayChangeMark(board, id));
  const byServer = marks.filter((id) => replica.picture.get(keyOf(id)));
  const own = ownRevival(board, { ...wish, marks });
  // No operation of this page has brought the server's marks back. So Undo gets an erasure, which is hidden until then.
  const erasures = partsOf(byServer.sort(byName)).map(erasing);
  const erasureSeqs = erasures.map((_, at) => replica.seq + at + 1);
  const hidden = [...own.removals, ...erasureSeqs];
  // Showing it first tells other pages that it is no deletion of its own.
  const turns = [...erasures, ...turning(erasureSeqs, true), ...turning(hidden, false), ...turning(own.undone, true)];
  const done = own.undone.map((seq) => ({ site, seq }));
  const reversed = hidden.map((seq) => ({ site, seq }));
  /** @param {Body[]} bodies */
  const make = (bodies) => (bodies.length ? board.doAll(bodies).map(idOfKey) : []);
  despiteFreeze(board, () => make(turns));
  /** @type {OpId[]} */
  let made = [];
  try {
    despiteFreeze(board, () => {
      made = make(own.reshapes);
      made = made.concat(make(rest()));
    });
  } finally {
    undoHistory.did(done.concat(made), reversed);
    board.dispatchEvent(new CustomEvent("change"));
  }
  return turns.length + made.length > 0;
}

/** @param {OpId[]} ids @returns {Body} */
const erasing = (ids) => ({ kind: "erase", targets: ids.map(({ site, seq }) => ({ site, seq, ranges: [] })) });

/**
 * What this page can do alone, also offline: hide its `removals`, show what it has `undone`, and reshape the strokes
 * that were rubbed out piece by piece. The marks that are `missing` then need the server.
 * @param {Board} board @param {Wish} wish
 */
function ownRevival(board, { marks, changes = [] }) {
  const { replica } = board;
  const { picture, identity } = replica;
  const deleted = marks.filter((id) => !picture.get(keyOf(id)));
  if (deleted.length === 0) return { removals: [], undone: [], reshapes: [], missing: [] };
  const operations = operationsOf(board);
  const keys = new Set(deleted.map(keyOf));
  const ownOperations = operations.filter((each) => each.site === identity.site);
  const removals = ownOperations.filter(
    (each) => !picture.isHidden(keyOf(each)) && canTakeBack(board, each, deleted, keys),
  );
  const shownAgain = new Set([...keys, ...changes.map(keyOf)]);
  const undone = ownOperations.filter(
    (each) => shownAgain.has(keyOf(each)) && picture.isHidden(keyOf(each)) && each.kind !== "pruned",
  );
  const seqs = { removals: removals.map(({ seq }) => seq), undone: undone.map(({ seq }) => seq) };

  const trial = new Picture();
  for (const operation of operations) trial.add(operation);
  let seq = replica.seq;
  /** @param {Body} body */
  const attempt = (body) => {
    seq += 1;
    trial.add(/** @type {Operation} */ ({ ...body, site: identity.site, seq, lamport: replica.nextLamport }));
  };
  for (const body of [...turning(seqs.removals, false), ...turning(seqs.undone, true)]) attempt(body);
  /** @type {Body[]} */
  const reshapes = [];
  for (const mark of operations) {
    if (mark.kind !== "stroke" || !keys.has(keyOf(mark)) || trial.get(keyOf(mark))) continue;
    if (hasOthersErasure(board, mark)) continue;
    /** @type {Body} */
    const body = {
      kind: "reshape",
      targets: [{ site: mark.site, seq: mark.seq }],
      points: mark.points,
      pressures: mark.pressures,
    };
    attempt(body);
    if (trial.get(keyOf(mark))) reshapes.push(body);
  }
  return { ...seqs, reshapes, missing: deleted.filter((id) => !trial.get(keyOf(id))) };
}

/**
 * Whether an operation of this page removes one of the marks, and the page knows all else that it removes.
 * Under the limit that must all be this person's, because the step erases it again.
 * @param {Board} board @param {Operation} operation @param {OpId[]} marks @param {Set<string>} keys of those
 */
function canTakeBack(board, operation, marks, keys) {
  let sites;
  if (operation.kind === "erase") {
    if (!operation.targets.some((target) => keys.has(keyOf(target)))) return false;
    sites = operation.targets.map(({ site }) => site);
  } else if (operation.kind === "clear") {
    const seen = new Map(operation.seen);
    if (!marks.some(({ site, seq }) => seq <= (seen.get(site) ?? 0))) return false;
    sites = [...seen.keys()];
  } else return false;
  if (!board.mayChangeOthers && !sites.every((site) => board.isMine(site))) return false;
  return !needsDropped(board.replica, { ...operation, kind: "visibility", visible: false, seqs: [operation.seq] });
}

/**
 * The wish to have the marks of another picture, as far as they are this person's to change.
 * @param {Board} board @param {Picture} wanted @param {Operation[]} operations those of that picture @returns {Wish}
 */
export function wishFor(board, wanted, operations) {
  const { picture } = board.replica;
  const isMissing = (/** @type {OpId} */ id) => wanted.get(keyOf(id)) && !picture.get(keyOf(id));
  const marks = operations.filter((each) => isMark(each) && isMissing(each) && mayChangeMark(board, each));
  const keys = new Set(marks.map(keyOf));
  // A lean page cannot tell which of these were undone together with their mark.
  const changes = operations.filter((each) => {
    if (!("targets" in each) || each.kind === "erase" || each.targets.length === 0) return false;
    if (wanted.isHidden(keyOf(each))) return false;
    return each.targets.every((target) => target.site === each.site && keys.has(keyOf(target)));
  });
  return { marks, changes };
}
