// Boards: the lists of mine and of open ones, making one, and renaming this one.

import { html, one, whileDisabled } from "/assets/dom.js";
import { explain, inWords, Problem, requestJson } from "/assets/fetch.js";
import { session } from "/assets/storage.js";
import { keepsOwnerLink, rememberBoard } from "../client/my_boards.js";
import { byId, fieldById, showSheet, showTitle } from "../page/elements.js";
import { askBoard, remember } from "../page/address.js";
import { addressFor } from "../page/address_key.js";
import { confirmed } from "/assets/confirm.js";
import { listMyBoards } from "./my_boards.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

const LEAVING_MS = 5000;

/** @param {import("../page/commands.js").App} app */
export async function showRooms({ place: { room: here }, leave }) {
  showSheet("rooms");
  void listMyBoards(here);
  byId("rooms-note").textContent = "";
  const form = one("#new-room", HTMLFormElement);
  form.onsubmit = (event) => {
    event.preventDefault();
    const access = new FormData(form).get("access");
    const password = fieldById("room-password").value;
    const listing = access === "open" && !password ? { listed: true } : {};
    const wish = { title: fieldById("room-title").value.trim(), access, others: fieldById("room-others").checked, password, ...listing };
    const create = () => createAndEnter(wish, (words) => (byId("rooms-note").textContent = words));
    leave(() => whileDisabled(one("button", HTMLButtonElement, form), create), wish);
  };
  try {
    const { data } = await requestJson("/api/liveboard/rooms");
    const items = data.rooms.map((/** @type {any} */ room) => itemOf(room, here));
    byId("room-list").replaceChildren(...items);
    if (!items.length) byId("room-list").textContent = "There are no public boards yet.";
  } catch (error) {
    byId("room-list").textContent = explain(error).headline;
  }
}

/** Makes a board and goes there. @param {EditorState} editor @param {Record<string, unknown>} wish */
export const makeRoom = (editor, wish) => createAndEnter(wish, (words) => editor.say(words));

/** The old page stays until the new board has loaded, and must not make another meanwhile. Back may show it again. */
let isCreating = false;
addEventListener("pageshow", () => (isCreating = false));

/** @param {Record<string, unknown>} wish @param {(words: string) => void} complain */
async function createAndEnter(wish, complain) {
  if (isCreating) return;
  isCreating = true;
  try {
    enterRoom(await createRoom(wish));
    // The user may have stopped the browser from leaving.
    setTimeout(() => (isCreating = false), LEAVING_MS);
  } catch (error) {
    isCreating = false;
    complain(inWords(error));
  }
}

/** Renames the board. The attachment tells other pages to fetch the new name. @param {EditorState} editor @param {string} wanted */
export async function renameRoom(editor, wanted) {
  const { board } = editor;
  const { rights } = board;
  const before = fieldById("board-title").defaultValue;
  try {
    const title = await saveTitle(board, wanted, before);
    byId("naming").hidePopover();
    adoptTitle(board, title);
    if (title === before || title !== wanted) return;
    board.finishWork(rights, () => board.attach([], "renamed", {}, { titles: [before, title] }));
  } catch (error) {
    editor.say(inWords(error));
  }
}

/** Follows the undo or redo of a rename, because the name is no operation. @param {EditorState} editor @param {string[]} titles before and after @param {boolean} isUndo */
export async function turnRename(editor, titles, isUndo) {
  const { board } = editor;
  const [wanted = "", shown = ""] = isUndo ? titles : titles.toReversed();
  try {
    adoptTitle(board, await saveTitle(board, wanted, shown));
  } catch (error) {
    board.undoHistory.putBack(isUndo);
    return editor.say(`The board keeps its name. ${inWords(error)}`);
  }
  board.undoHistory.without(() => board.attach([], "renamed", {}));
  editor.say(`The board’s name is “${board.title}”.`);
}

/** @param {EditorState["board"]} board @param {string} title */
function adoptTitle(board, title) {
  board.title = title;
  showTitle(title);
  rememberBoard(board.room, { title });
}

/**
 * Asks first if somebody else has renamed the board since the field showed its name.
 * @param {EditorState["board"]} board @param {string} title @param {string} shown
 * @returns {Promise<string>} the name that the board has now
 */
async function saveTitle(board, title, shown) {
  try {
    const { data } = await askBoard(board, "", { method: "PATCH", body: { title, shown: { title: shown } } });
    return data.title;
  } catch (error) {
    if (!(error instanceof Problem) || error.type !== "edit-conflict") throw error;
    const [{ stored }] = error.body.conflicts;
    const words = `Somebody else has just named this board “${stored}”. You entered “${title}”.`;
    const usesMine = await confirmed("Replace their name?", words, "Use mine");
    return usesMine ? saveTitle(board, title, stored) : stored;
  }
}

/** Makes a board, and returns its name and links. Throws `Problem`. @param {{password?: string, [field: string]: unknown}} wish */
export async function createRoom(wish) {
  const { data } = await requestJson("/api/liveboard/rooms", { method: "POST", body: { access: "link", ...wish } });
  // The maker need not type the password again.
  if (wish.password) remember(`liveboard-password-${data.room}`, wish.password, session);
  return data;
}

/** Goes to a new board as its owner. @param {any} data from `createRoom` */
export function enterRoom(data) {
  rememberBoard(data.room, { owner: data.owner_url, edit: data.edit_url, view: data.view_url, title: data.title, openedAt: Date.now() });
  // Without storage, the address is the only place that can hold the owner key.
  location.assign(keepsOwnerLink(data.room, data.owner_url) ? addressFor(data.room, data.edit_url) : data.owner_url);
}

/** @param {{room: string, title: string, operations: number, clients: number}} room @param {string} here */
function itemOf({ room, title, operations, clients }, here) {
  const name = html("span", { dir: "auto" }, title);
  const about = html("span", {}, `${operations} operations${clients ? `, ${clients} here` : ""}`);
  return html("li", {}, html("a", { href: `/liveboard/${room}`, "aria-current": room === here && "page" }, name, about));
}
