// The key that this tab's address stands for. A signed-in person's key moves from the address into their storage,
// because the browser's next person gets the address with a reload or with Back.

import { recall, remember, signedIn } from "../../assets/person.js";
import { isStorageBlocked } from "../../assets/storage.js";
import { toHex } from "../core/bytes.js";
import { sha256 } from "../core/sha256.js";
import { keyIn, recallBoard } from "./address.js";

/** With a room's name, the item for the key of its last link. The host may not have said yet what that key grants. */
export const OPENED = "liveboard-opened-";
/** The window's event after the address has come to stand for another key. */
export const KEY_CHANGED = "liveboard-key";

/** Tells a person's keys of one board apart, and opens nothing. @param {string} key */
const digestOf = (key) => toHex(sha256(new TextEncoder().encode(key))).slice(0, 8);

/**
 * Makes the address stand for a key. The key never stays in the query, which a reload would send to the host.
 * @param {string} room @param {string} key
 */
export function setAddressKey(room, key) {
  if (signedIn) remember(OPENED + room, key);
  const isStored = signedIn && !isStorageBlocked && recall(OPENED + room) === key;
  const address = new URL(location.href);
  if (address.searchParams.has("key")) address.searchParams.delete("key");
  address.hash = isStored ? "" : `key=${key}`;
  history.replaceState({ ...history.state, keyDigest: digestOf(key) }, "", address);
  dispatchEvent(new Event(KEY_CHANGED));
}

/** After a reload this is the same key. A bookmark gets the best one that the person has. @param {string} room */
export function addressKey(room) {
  const shown = keyIn(location.href);
  if (shown || !signedIn) return shown;
  const { owner = "", edit = "", view = "", isPublic } = recallBoard(room);
  const keys = [keyIn(edit), keyIn(owner), keyIn(view), recall(OPENED + room)].filter(Boolean);
  const same = keys.find((key) => digestOf(key) === history.state?.keyDigest);
  // A public board gives more without a key than with its view key.
  if (!same && isPublic && !owner) return "";
  return same ?? keys[0] ?? "";
}

/** Takes the key of the link that opened the page. @param {string} room */
export function takeAddressKey(room) {
  const shown = keyIn(location.href);
  if (shown && (signedIn || keyIn(location.search))) setAddressKey(room, shown);
}

/**
 * The address at which this person opens one of their stored links. The browser's list of visited pages then gets no key.
 * @param {string} room @param {string} link
 */
export function addressFor(room, link) {
  const isFound = signedIn && !isStorageBlocked && link === recallBoard(room).edit;
  return isFound ? `/liveboard/${room}` : link;
}
