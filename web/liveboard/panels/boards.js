// Boards: the list of open ones, making one, and the links to this one.

import { html, one } from "/assets/dom.js";
import { explain, requestJson } from "/assets/fetch.js";
import { byId, fieldById, showSheet } from "../page/elements.js";
import { headersOf, recall, remember } from "../page/address.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** @param {string} here the board that is open */
export async function showRooms(here) {
  showSheet("rooms");
  byId("rooms-note").textContent = "";
  const form = one("#new-room", HTMLFormElement);
  form.onsubmit = (event) => {
    event.preventDefault();
    const access = new FormData(form).get("access");
    const wish = { title: fieldById("room-title").value.trim(), access, others: fieldById("room-others").checked, password: fieldById("room-password").value };
    void make(wish).catch((error) => (byId("rooms-note").textContent = explain(error).headline));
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

/** Makes a board and goes there. @param {EditorState} editor @param {object} wish */
export async function makeRoom(editor, wish) {
  try {
    await make(wish);
  } catch (error) {
    editor.say(explain(error).headline);
  }
}

/** Renames the board. The attachment tells other pages to fetch the new name. @param {EditorState} editor @param {string} room @param {string} title */
export async function renameRoom(editor, room, title) {
  try {
    await requestJson(`/api/liveboard/rooms/${room}`, { method: "PATCH", body: { title }, headers: headersOf(editor.board.person) });
    byId("title").textContent = editor.board.title = title;
    editor.board.attach([], "renamed", {});
  } catch (error) {
    editor.say(explain(error).headline);
  }
}

/**
 * The links into this board: to draw, and, where this browser knows it, to look only.
 * @param {EditorState} editor @param {string} room
 */
export async function showSharing(editor, room) {
  showSheet("sharing");
  const { board } = editor;
  const links = JSON.parse(recall(`liveboard-links-${room}`) || "{}");
  const here = `/liveboard/${room}${location.hash}`;
  try {
    const { data } = await requestJson(`/api/liveboard/rooms/${room}`, { headers: headersOf(board.person) });
    if (data.view_url) Object.assign(links, { view: data.view_url, edit: data.edit_url });
    byId("sharing-words").textContent = data.access === "open" ? "This board is public. Anybody can find and edit it." : "Only people with a link can open this board.";
  } catch {
    byId("sharing-words").textContent = "The server does not answer just now; the link works once it does.";
  }
  const rows = board.role === 0 ? [linkRow("View link", location.origin + here)] : [linkRow("Edit link", location.origin + (links.edit ?? here))];
  if (links.view && board.role !== 0) rows.push(linkRow("View link", location.origin + links.view));
  if (document.querySelector("[data-embeddable]")) {
    const { hash } = new URL(links.view ?? here, location.href);
    const source = `${location.origin}/liveboard/-/embed/${room}${hash}`;
    const frame = html("iframe", { title: board.title, width: 960, height: 600, allow: "fullscreen; clipboard-write", src: source });
    rows.push(linkRow(links.view || board.role === 0 ? "Embed (view only)" : "Embed (editable)", frame.outerHTML));
  }
  byId("sharing-links").replaceChildren(...rows);
}

/** @param {object} wish */
async function make(wish) {
  const { data } = await requestJson("/api/liveboard/rooms", { method: "POST", body: { access: "link", ...wish } });
  remember(`liveboard-links-${data.room}`, JSON.stringify({ edit: data.edit_url, view: data.view_url }));
  location.assign(data.edit_url);
}

/** @param {{room: string, title: string, operations: number, clients: number}} room @param {string} here */
function itemOf({ room, title, operations, clients }, here) {
  const link = document.createElement("a");
  link.href = `/liveboard/${room}`;
  if (room === here) link.setAttribute("aria-current", "page");
  const [name, about] = [document.createElement("span"), document.createElement("span")];
  name.textContent = title;
  name.dir = "auto";
  about.textContent = `${operations} operations${clients ? `, ${clients} here` : ""}`;
  link.append(name, about);
  const item = document.createElement("li");
  item.append(link);
  return item;
}

/** @param {string} label @param {string} text to copy */
function linkRow(label, text) {
  const row = document.createElement("div");
  row.className = "link-row";
  const [words, field, button] = [document.createElement("label"), document.createElement("input"), document.createElement("button")];
  field.type = "text";
  field.readOnly = true;
  field.value = text;
  field.id = `link-${label.toLowerCase().replaceAll(" ", "-")}`;
  words.htmlFor = field.id;
  words.textContent = label;
  button.type = "button";
  button.className = "button button-small";
  button.textContent = "Copy";
  button.addEventListener("click", async () => {
    field.select();
    // Without a secure context there is no clipboard to write to: the link is selected, to be copied by hand.
    await navigator.clipboard?.writeText(field.value).then(() => (button.textContent = "Copied"), () => {});
  });
  row.append(words, document.createElement("span"), field, button);
  return row;
}
