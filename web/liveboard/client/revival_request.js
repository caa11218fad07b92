// Asks the server to take back deletions, and waits until the page has the result.

import { inWords, Problem, requestJson } from "/assets/fetch.js";
import { headersOf } from "../page/address.js";

/** @typedef {import("./board.js").Board} Board */
/** @typedef {import("../core/types.d.ts").OpId} OpId */
/** The lists have keys, as in the server's answer. @typedef {{failure?: string, mayBeSaved?: boolean, purged?: string[], withheld?: string[], unshared?: string[]}} Outcome */

const PATIENCE_MS = 60_000;
const OFFLINE = "Bringing these objects back needs the server, which does not answer. Try again later.";
const UNKNOWN = "The server's answer did not arrive. Some objects may come back without the rest. Try again.";
const RENAMED = "The page had to save your earlier changes first. Try again.";
const SERVER_ERROR = 500;
const NEWS = ["change", "state"];

/** @param {Board} board @param {import("../editor/reviving.js").Wish} wish @returns {Promise<Outcome>} */
export async function askToRevive(board, { marks, changes = [] }) {
  const { replica } = board;
  // The server must know this page's own marks and deletions.
  const waiting = new Set(replica.unsaved);
  const isSaved = () => replica.isSynced && !replica.unsaved.some((entry) => waiting.has(entry));
  let isRenamed = false;
  const noteRenaming = () => {
    isRenamed = true;
  };
  board.addEventListener("renamed", noteRenaming);
  const isReady = await until(board, isSaved);
  board.removeEventListener("renamed", noteRenaming);
  if (!isReady) return { failure: OFFLINE };
  // The wish, and the step that it belongs to, may have the old names.
  if (isRenamed) return { failure: RENAMED };
  const body = { token: replica.identity.token, marks: seqsBySite(marks), changes: seqsBySite(changes) };
  const options = { method: "POST", body, headers: headersOf(board.person), timeout_ms: PATIENCE_MS };
  try {
    const { data } = await requestJson(`/api/liveboard/revivals/${board.room}`, options);
    // The page loads the board again if the marks come from the archive.
    const hasArrived = await until(board, () => replica.isSynced && replica.rev >= data.rev);
    return hasArrived ? data : { failure: UNKNOWN, mayBeSaved: true };
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    // A proxy's error, or the loss of the database, can come after the save.
    const isRefused = error.kind === "http" && error.status < SERVER_ERROR;
    return isRefused ? { failure: inWords(error) } : { failure: UNKNOWN, mayBeSaved: true };
  }
}

/** @param {OpId[]} ids */
function seqsBySite(ids) {
  /** @type {Record<string, number[]>} */
  const sites = {};
  for (const { site, seq } of ids) {
    sites[site] ??= [];
    sites[site].push(seq);
  }
  return sites;
}

/** Whether a check of the board comes true in time, and before the connection fails. @param {Board} board @param {() => boolean} check @returns {Promise<boolean>} */
function until(board, check) {
  return new Promise((resolve) => {
    const timer = setTimeout(() => end(false), PATIENCE_MS);
    /** @param {boolean} result */
    function end(result) {
      clearTimeout(timer);
      for (const name of NEWS) board.removeEventListener(name, look);
      resolve(result);
    }
    function look() {
      if (check()) end(true);
      else if (!["live", "connecting"].includes(board.link.state)) end(false);
    }
    for (const name of NEWS) board.addEventListener(name, look);
    look();
  });
}
