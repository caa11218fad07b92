// What a sign-out does to Liveboard's data in the browser. Pages of earlier releases wrote the same names.

import { prefixOf } from "/assets/person.js";
import { local, namesIn, valueIn } from "/assets/storage.js";

const DRAFTS = "liveboard-unapplied-";
const UNCLAIMED = "liveboard-unclaimed-";
const COPIES = "liveboard-copies";
const OUTBOX = "liveboard";

/** These items open no board. Without them, the person would lose unsent texts, and their own drawings and votes. */
export const KEPT = [DRAFTS, "liveboard-author", "liveboard-person", COPIES];
export const CACHES = ["liveboard-page", "liveboard-page-2"];

/** @param {string} id */
export async function hasUnsentWork(id) {
  const waiting = [DRAFTS, UNCLAIMED].flatMap((start) => namesIn(local, prefixOf(id) + start));
  if (waiting.some((name) => local.getItem(name))) return true;
  let hasStrokes = false;
  await visitRows(OUTBOX, ({ value }) => {
    hasStrokes ||= value.person === id;
  });
  return hasStrokes;
}

/**
 * Removes the person's offline copies. Unsent strokes stay, and so do the copies from before any sign-in.
 * @param {string} id
 */
export async function clear(id) {
  // Copies are named by their keys. Their list goes last, so that the next sign-out can finish an interrupted one.
  const list = prefixOf(id) + COPIES;
  const copies = listIn(list).filter((name) => !listIn(COPIES).includes(name));
  await visitRows(COPIES, (row) => copies.includes(row.value.room) && row.delete());
  local.removeItem(list);
}

/** @param {string} name @returns {string[]} */
const listIn = (name) => valueIn(name) ?? [];

/**
 * Walks one of Liveboard's databases, if the browser has it.
 * @param {string} name
 * @param {(row: IDBCursorWithValue) => unknown} visit
 */
async function visitRows(name, visit) {
  const database = await openExisting(name);
  if (!database) return;
  const transaction = database.transaction("unsaved", "readwrite");
  const walk = transaction.objectStore("unsaved").openCursor();
  walk.onsuccess = () => {
    if (!walk.result) return;
    visit(walk.result);
    walk.result.continue();
  };
  await new Promise((resolve, reject) => {
    transaction.oncomplete = resolve;
    transaction.onabort = () => reject(transaction.error);
  }).finally(() => database.close());
}

/** @param {string} name @returns {Promise<IDBDatabase | null>} */
function openExisting(name) {
  return new Promise((resolve, reject) => {
    const opening = indexedDB.open(name);
    opening.onupgradeneeded = () => opening.transaction?.abort();
    opening.onsuccess = () => resolve(opening.result);
    opening.onerror = (event) => {
      event.preventDefault();
      reject(opening.error);
    };
  }).catch(() => null);
}
