// What a sign-out does in the browser: it looks for unsent work, ends the person's tabs, and removes their data.
// The names below are those of Liveboard's and the door's storage. Pages of earlier releases wrote the same ones.

import { reach } from "./fetch.js";
import { keepInTabOnly, LAST_PERSON, prefixOf, signedIn } from "./person.js";
import { local } from "./storage.js";

/** How long the other tabs get to answer, or to stop writing. */
const TABS_MS = 300;
const ANSWER_MS = 3000;
const DRAFTS = "liveboard-unapplied-";
const UNCLAIMED = "liveboard-unclaimed-";
/** These items open no board. Without them, the person would lose unsent texts, and their own drawings and votes. */
const STAYING = [DRAFTS, "liveboard-author", "liveboard-person"];
const COPIES = "liveboard-copies";
const OUTBOX = "liveboard";
const DOOR = "frontrow:door:";
const PAGE_CACHES = ["liveboard-page", "liveboard-page-2", "frontrow-door"];

/**
 * Asks first if work is unsent, then ends a plugin's own session.
 * @param {HTMLFormElement} form of Sign out
 * @param {BroadcastChannel} tabs
 * @returns {Promise<boolean>} whether the form may go
 */
export async function prepareSignOut(form, tabs) {
  const isUnsent = await hasUnsentWork(signedIn?.id ?? "", tabs).catch(() => true);
  if (isUnsent && !confirm(form.dataset.question)) return false;
  const { accountUrl } = form.dataset;
  if (accountUrl) {
    // If this fails, the account's session still counts only for this person.
    const signal = AbortSignal.timeout(ANSWER_MS);
    await reach(accountUrl, { method: "POST", redirect: "manual", signal }).catch(() => {});
  }
  return true;
}

/**
 * Whether this browser has work of the person that the host lacks.
 * @param {string} id
 * @param {BroadcastChannel} tabs this page's own end of the channel, so that only the other tabs answer
 */
async function hasUnsentWork(id, tabs) {
  let isInTab = false;
  /** @param {MessageEvent} message */
  const hear = ({ data }) => {
    isInTab ||= data.type === "unsaved" && data.id === id;
  };
  tabs.addEventListener("message", hear);
  await tellTabs(tabs, { type: "asking", id });
  tabs.removeEventListener("message", hear);
  const waiting = [DRAFTS, UNCLAIMED].flatMap((start) => namesIn(local, prefixOf(id) + start));
  if (isInTab || waiting.some((name) => local.getItem(name)) || namesIn(local, DOOR).some(hasUnsentScans)) return true;
  let hasStrokes = false;
  await visitRows(OUTBOX, ({ value }) => {
    hasStrokes ||= value.person === id;
  });
  return hasStrokes;
}

/** Unsent strokes, texts and scans stay. A buyer's data and the keys from before any sign-in stay too. @param {string} id */
export async function clearBrowser(id) {
  const tabs = new BroadcastChannel(LAST_PERSON);
  await tellTabs(tabs, { type: "signed-out", id });
  tabs.close();
  keepInTabOnly("");
  const own = prefixOf(id);
  // Copies are named by their keys. Their list goes last, so that the next sign-out can finish an interrupted one.
  const copies = listIn(own + COPIES).filter((name) => !listIn(COPIES).includes(name));
  for (const name of namesIn(local, own)) {
    if (![COPIES, ...STAYING].some((start) => name.startsWith(own + start))) local.removeItem(name);
  }
  // The door's lists hold the guests' names and ticket codes.
  for (const name of namesIn(local, DOOR)) if (!hasUnsentScans(name)) local.removeItem(name);
  if (local.getItem(LAST_PERSON) === id) local.removeItem(LAST_PERSON);
  await dropCachedPages();
  await visitRows(COPIES, (row) => copies.includes(row.value.room) && row.delete());
  local.removeItem(own + COPIES);
}

/** The service workers keep pages that name their person. The next visit with a network keeps them again. */
export async function dropCachedPages() {
  await Promise.allSettled(PAGE_CACHES.map((name) => globalThis.caches?.delete(name)));
}

/** @param {BroadcastChannel} tabs @param {{type: string, id: string}} message */
async function tellTabs(tabs, message) {
  tabs.postMessage(message);
  await new Promise((resolve) => setTimeout(resolve, TABS_MS));
}

/** @param {Storage} storage @param {string} start */
const namesIn = (storage, start) => Object.keys(storage).filter((name) => name.startsWith(start));

/** @param {string} name of an item with a JSON value @returns {any} null for a missing or damaged one */
function valueIn(name) {
  try {
    return JSON.parse(local.getItem(name) ?? "null");
  } catch {
    return null;
  }
}

/** @param {string} name @returns {string[]} */
const listIn = (name) => valueIn(name) ?? [];

/** @param {string} name */
const hasUnsentScans = (name) => valueIn(name)?.untold?.length > 0;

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
