// Chooses the demo board behind /liveboard: the one that visitors share, or a private one.

import { button, html } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { session } from "/assets/storage.js";
import { BYE } from "../client/connection.js";
import { hasDrawing } from "../client/greeting.js";
import { landingRoom, recall, remember } from "./address.js";
import { byId } from "./elements.js";

const LAST_SHARED = "liveboard-shared";
/** The board whose drawing this tab has shown. Back and a reload return to it, also when other visitors have a new one. */
const DRAWN = "liveboard-drawn";
const CHECK_EVERY_MS = 15_000;

/** @param {boolean} hostShares @returns {Promise<{room: string, isShared: boolean}>} */
export async function chooseLanding(hostShares) {
  const address = new URL(location.href);
  const invited = address.searchParams.get("board")?.match(/^landing-[0-9a-f]{32}$/)?.[0];
  if (invited || !hostShares) {
    const room = invited ?? landingRoom();
    address.searchParams.set("board", room);
    history.replaceState(history.state, "", address);
    return { room, isShared: false };
  }
  const previous = recall(DRAWN, session) || history.state?.room;
  const last = recall(LAST_SHARED);
  // Without the host, the page shows its offline copy. `watchShared` offers the shared board later.
  const shared = await sharedRoom(previous).catch(() => previous || last || landingRoom());
  const room = recall(DRAWN, session) || shared;
  history.replaceState({ room }, "");
  remember(LAST_SHARED, room);
  // Copies of past demo boards would push those of real boards out.
  if (last && last !== room) import("../client/my_boards.js").then((mine) => mine.forgetBoard(last)).catch(() => {});
  return { room, isShared: true };
}

/** @param {string} [previous] @returns {Promise<string>} */
async function sharedRoom(previous) {
  return (await requestJson("/api/liveboard/demo", { method: "POST", body: { previous }, timeout_ms: 5000 })).data.room;
}

/**
 * Offers the new shared board once visitors no longer come to this one. The drawing stays until the person accepts.
 * @param {import("./commands.js").App} app
 */
export function watchShared({ editor: { board, stage }, leave }) {
  board.addEventListener("picture", function noteDrawing() {
    if (!hasDrawing(stage.scene)) return;
    remember(DRAWN, board.room, session);
    board.removeEventListener("picture", noteDrawing);
  });
  let isStaying = false;
  const join = button("Open the new board", () => leave(rejoin));
  const stay = button("Stay here", () => {
    isStaying = true;
    notice.remove();
    byId("above").focus();
  });
  const words = html("p", {}, "The demo board has started afresh. New visitors do not see this drawing.");
  const notice = html("div", { id: "afresh", class: "board-trouble", role: "status" }, words, join, stay);
  const check = async () => {
    if (isStaying || board.link.state !== "live") return notice.remove();
    const answer = await requestJson(`/api/liveboard/rooms/${board.room}`).catch(() => null);
    if (answer?.data.shared === false && !isStaying && !notice.isConnected) byId("trouble").before(notice);
  };
  board.addEventListener("state", check);
  setInterval(() => document.hidden || check(), CHECK_EVERY_MS);
  // A crowd can fill a board before the host has counted it.
  board.addEventListener("bye", async (event) => {
    if (/** @type {CustomEvent} */ (event).detail.reason !== BYE.full || board.replica.unsaved.length) return;
    if ((await sharedRoom().catch(() => board.room)) !== board.room) leave(rejoin);
  });
}

/** Opens the demo board that new visitors get. */
export function rejoin() {
  remember(DRAWN, "", session);
  history.replaceState(null, "");
  location.reload();
}
