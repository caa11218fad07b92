// Tells people that their board was deleted or their link was revoked, and removes what this browser has of it.

import { html } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { BYE } from "../client/connection.js";
import { forgetLink, LINKS, removeContent, removeCopies } from "../client/my_boards.js";
import { Picture } from "../core/picture.js";
import { keyIn, recallBoard } from "../page/address.js";
import { addressKey } from "../page/address_key.js";
import { byId, panelStyles, showSheet, showTitle } from "../page/elements.js";
import { loadCopy } from "../page/offline.js";

/**
 * Takes the server's goodbye, and acts if it ends this page's access.
 * @param {import("../page/commands.js").App} app @param {{reason: number, retryMs: number, text: string}} bye
 */
export async function showEnded(app, { reason, retryMs, text }) {
  if (retryMs || (reason !== BYE.noAccess && reason !== BYE.noRoom)) return;
  const { editor, place, pointers, look, frame } = app;
  const { board, stage } = editor;
  const { room } = place;
  const isGone = reason === BYE.noRoom;
  const { key } = board.person;
  const inAddress = addressKey(room);
  const { owner = "", next } = recallBoard(room);
  if (!isGone && (key !== inAddress || (next && key === keyIn(owner)))) {
    // The owner key was revoked. This browser may have renewed it, or the link in the address may still work.
    forgetLink(room, key);
    const ownerKey = keyIn(recallBoard(room).owner ?? "");
    if (!ownerKey) sayWhenLive(editor, "Your owner link was revoked. You can still edit this board.");
    return board.enter({ key: ownerKey || inAddress });
  }
  pointers.cancel();
  editor.select([]);
  editor.isReadOnly = true;
  board.hasEnded = true;
  let showsCopy = false;
  // Of a board that has expired or that the server has lost, this browser may hold the last copy.
  if (isGone && (await isDeleted(room))) {
    board.outbox?.close();
    // Only the owner who is deleting it has been asked. Other open pages show the drawing until they close.
    if (byId("delete-board").offsetParent) stage.become(new Picture());
    look(false);
    await removeContent(room);
  } else if (!isGone) await removeCopies(room, key);
  else if (board.replica.rev === 0) showsCopy = await loadCopy(board, place);
  if (showsCopy) showTitle(board.title);
  const own = isGone ? undefined : await otherLink(room, key);
  await panelStyles();
  if (stage.scene.size) frame.dataset.keepable = isGone && !showsCopy ? "last-copy" : "";
  for (const other of document.querySelectorAll("dialog")) if (other.id !== "keeping") other.close();
  const hasUnsaved = !isGone && board.replica.unsaved.length > 0 && board.outbox?.isKept;
  byId("ended-title").textContent = isGone ? "This board is not available" : "This link does not work";
  const words = [text];
  if (hasUnsaved) words.push("This browser sends your unsaved changes when you open a new edit link.");
  if (showsCopy && stage.scene.size) words.push("This browser has the drawing from your last visit.");
  byId("ended-words").textContent = words.join(" ");
  byId("ended-link").replaceChildren(
    own ? html("a", { href: own }, "Open the board with the link that this browser remembers") : "",
  );
  const sheet = showSheet("ended");
  byId("ended-boards").onclick = async () => {
    sheet.close();
    await (await import("./boards.js")).showRooms(app);
  };
  byId("trouble").querySelector("button")?.remove();
}

/** @param {import("../editor/editor_state.js").EditorState} editor @param {string} words */
function sayWhenLive(editor, words) {
  const { board } = editor;
  board.addEventListener("state", function onState() {
    if (board.link.state !== "live") return;
    board.removeEventListener("state", onState);
    editor.say(words);
  });
}

/** @param {string} room @param {string[]} keys @returns {Promise<string[]>} their states; none if the host does not answer */
async function statesOf(room, keys) {
  const body = { rooms: keys.map((key) => ({ room, key })) };
  const answer = await requestJson("/api/liveboard/lookups", { method: "POST", body }).catch(() => null);
  return answer?.data.rooms.map((/** @type {{state: string}} */ each) => each.state) ?? [];
}

/** @param {string} room */
async function isDeleted(room) {
  const [state] = await statesOf(room, [""]);
  return state === "deleted";
}

/** A remembered link that was not revoked too. @param {string} room @param {string} key that does not work */
async function otherLink(room, key) {
  const known = recallBoard(room);
  const links = LINKS.flatMap((name) => known[name] ?? []).filter((link) => keyIn(link) !== key);
  const states = links.length ? await statesOf(room, links.map(keyIn)) : [];
  return links.find((_, at) => states[at] !== "refused");
}
