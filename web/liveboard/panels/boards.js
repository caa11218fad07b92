// Boards: the lists of mine and of open ones, making one, and renaming this one.

import { html, one } from "/assets/dom.js";
import { explain, inWords, Problem, requestJson } from "/assets/fetch.js";
import { session } from "/assets/storage.js";
import { keepsOwnerLink, rememberBoard } from "../client/my_boards.js";
import { byId, fieldById, showSheet, showTitle } from "../page/elements.js";
import { askBoard, remember } from "../page/address.js";
import { addressFor } from "../page/address_key.js";
import { confirmed } from "./confirm.js";
import { listMyBoards } from "./my_boards.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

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
    leave(() => createRoom(wish).then(enterRoom, (error) => (byId("rooms-note").textContent = inWords(error))), wish);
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
export const makeRoom = (editor, wish) => createRoom(wish).then(enterRoom, (error) => editor.say(inWords(error)));

/** Renames the board. The attachment tells other pages to fetch the new name. @param {EditorState} editor @param {string} room @param {string} wanted */
export async function renameRoom(editor, room, wanted) {
  const { rights } = editor.board;
  try {
    const title = await saveTitle(editor.board, wanted, fieldById("board-title").defaultValue);
    byId("naming").hidePopover();
    showTitle((editor.board.title = title));
    rememberBoard(room, { title });
    editor.board.finishWork(rights, () => editor.board.attach([], "renamed", {}));
  } catch (error) {
    editor.say(inWords(error));
  }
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
