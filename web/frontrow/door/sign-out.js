// What a sign-out does to the door's data in the browser. A buyer's data stays.

import { local, namesIn, valueIn } from "/assets/storage.js";

const LISTS = "frontrow:door:";

export const CACHES = ["frontrow-door"];

/** @param {string} name */
const hasUnsentScans = (name) => valueIn(name)?.untold?.length > 0;

export function hasUnsentWork() {
  return namesIn(local, LISTS).some(hasUnsentScans);
}

/** The door's lists hold the guests' names and ticket codes. Unsent scans stay. */
export function clear() {
  for (const name of namesIn(local, LISTS)) if (!hasUnsentScans(name)) local.removeItem(name);
}
