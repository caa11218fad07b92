// The boards that this browser made or opened, and what it stores of them.

import { forget, itemNames } from "../../assets/person.js";
import { isStorageBlocked } from "../../assets/storage.js";
import { keyIn, recall, recallBoard, remember } from "../page/address.js";
import { OPENED } from "../page/address_key.js";
import { openCopy } from "./offline_copy.js";
import { openOutbox } from "./outbox.js";

/** @typedef {ReturnType<typeof recallBoard>} Known */

/** The links of a board, the most powerful first. */
export const LINKS = /** @type {const} */ (["owner", "edit", "view"]);
const PREFIX = "liveboard-links-";
/** The list of offline copies, each named by its room and key; page/offline.js keeps it. */
const COPIES = "liveboard-copies";

/** Adds to what is known of a board. A field that is `undefined` goes. @param {string} room @param {Known} known */
export function rememberBoard(room, known) {
  remember(PREFIX + room, JSON.stringify({ ...recallBoard(room), ...known }));
}

/** Whether the next page will still know an owner link. @param {string} room @param {string} link */
export const keepsOwnerLink = (room, link) => !isStorageBlocked && recallBoard(room).owner === link;

/** Forgets a link that no longer works. The next owner link takes the place of the owner link. @param {string} room @param {string} key */
export function forgetLink(room, key) {
  const known = recallBoard(room);
  for (const link of LINKS) {
    if (!known[link] || keyIn(known[link]) !== key) continue;
    rememberBoard(room, link === "owner" ? { owner: known.next, next: undefined } : { [link]: undefined });
  }
}

/** All boards, the latest opened first. @returns {(Known & {room: string})[]} */
export function myBoards() {
  /** @type {Map<string, Known>} */
  const boards = new Map();
  // Pages before this list recorded only the boards that they made, and their offline copies.
  for (const [room = "", key] of copies().map((name) => name.split(" "))) {
    boards.set(room, key ? { edit: `/liveboard/${room}#key=${key}` } : {});
  }
  for (const room of storedRooms()) boards.set(room, recallBoard(room));
  const all = [...boards].map(([room, known]) => ({ ...known, room }));
  return all.sort((one, other) => (other.openedAt ?? 0) - (one.openedAt ?? 0));
}

/** Removes a board from the list, with its links and offline copies. Unsaved changes wait for the next visit. @param {string} room */
export async function forgetBoard(room) {
  for (const item of [PREFIX, OPENED, "liveboard-view-", "liveboard-ties-", "liveboard-unclaimed-"])
    forget(item + room);
  await removeCopies(room);
}

/** Removes the content of a board that is gone: its offline copies and its unsaved changes. @param {string} room */
export async function removeContent(room) {
  await removeCopies(room);
  await (await openOutbox(room)).clear();
}

/** @param {string} room @param {string} [key] only the copy made with this key */
export async function removeCopies(room, key) {
  const names = copies().filter((name) =>
    key === undefined ? name.startsWith(`${room} `) : name === `${room} ${key}`,
  );
  remember(COPIES, JSON.stringify(copies().filter((name) => !names.includes(name))));
  for (const name of names) await (await openCopy(name)).remove();
}

/**
 * The link under which this browser has an offline copy of a board. A link without a key would make the board anew.
 * @param {string} room
 */
export function linkToCopy(room) {
  const name = copies().find((each) => each.startsWith(`${room} `));
  const key = name?.slice(room.length + 1);
  return key ? `/liveboard/${room}#key=${key}` : undefined;
}

/** @returns {string[]} */
const copies = () => JSON.parse(recall(COPIES) || "[]");

function storedRooms() {
  return itemNames().flatMap((item) => (item.startsWith(PREFIX) ? item.slice(PREFIX.length) : []));
}
