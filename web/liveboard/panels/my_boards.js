// The list "My boards": each board's title, my role, the last visit and the expiry.

import { button, html } from "/assets/dom.js";
import { explain, requestJson, signIn } from "/assets/fetch.js";
import { forgetBoard, LINKS, linkToCopy, myBoards, rememberBoard, removeContent } from "../client/my_boards.js";
import { keyIn, signedIn } from "../page/address.js";
import { addressFor } from "../page/address_key.js";
import { byId } from "../page/elements.js";
import { fetchOwnBoards, NOT_KEPT } from "../page/visit.js";
import { confirmed } from "/assets/confirm.js";

/** @typedef {ReturnType<typeof myBoards>[number]} Known */
/** The server's answer about one link. @typedef {{state: string, role?: string, title?: string, expires_at?: number | null, boards_expire?: boolean, demo?: boolean, link: string}} Standing */

/** The most links in one request, as the server has it. */
const LOOKUPS_MAX = 100;
const ROLES = /** @type {Record<string, string>} */ ({ owner: "Owner", edit: "Editor", view: "Viewer" });
const STATES = /** @type {Record<string, string>} */ ({
  deleted: "Deleted by its owner",
  expired: "Expired",
  missing: "No longer exists",
  refused: "Your link was revoked",
});

/** @param {number} ms Unix time */
export const dayOf = (ms) => new Date(ms).toLocaleDateString("en", { dateStyle: "medium" });

/** Shows what this browser knows at once, then adds what the server says. @param {string} here the board that is open */
export async function listMyBoards(here) {
  show(here, new Map());
  byId("my-boards-note").textContent = NOT_KEPT;
  try {
    if (signedIn) await fetchOwnBoards();
    const standings = await lookUp(myBoards());
    for (const [room, [first]] of standings) {
      if (first?.state === "deleted") {
        // A board may be known only by its offline copy.
        rememberBoard(room, {});
        await removeContent(room);
      }
    }
    show(here, standings);
  } catch (error) {
    if (signIn.isOut) show(here, new Map());
    const outcome = signIn.isOut ? ". Sign in again to see your boards." : ", so this list may be out of date.";
    byId("my-boards-note").textContent = explain(error).headline + outcome;
  }
}

/** @param {Known[]} boards @returns {Promise<Map<string, Standing[]>>} by room, the most powerful link first */
async function lookUp(boards) {
  const asked = boards.flatMap((board) => linksOf(board).map((link) => ({ room: board.room, link })));
  /** @type {Map<string, Standing[]>} */
  const standings = new Map();
  for (let first = 0; first < asked.length; first += LOOKUPS_MAX) {
    const part = asked.slice(first, first + LOOKUPS_MAX);
    const rooms = part.map(({ room, link }) => ({ room, key: keyIn(link) }));
    const { data } = await requestJson("/api/liveboard/lookups", { method: "POST", body: { rooms } });
    for (const [at, { room, link }] of part.entries())
      standings.set(room, [...(standings.get(room) ?? []), { ...data.rooms[at], link }]);
  }
  return standings;
}

/** @param {Known} board */
function linksOf(board) {
  const links = LINKS.flatMap((name) => board[name] ?? []);
  if (board.next) links.splice(1, 0, board.next);
  return links.length ? links : [`/liveboard/${board.room}`];
}

/** @param {string} here @param {Map<string, Standing[]>} standings */
function show(here, standings) {
  const list = byId("my-boards");
  const focused = [...list.querySelectorAll("a, button")].indexOf(/** @type {Element} */ (document.activeElement));
  // After the end of a sign-in, somebody else may sit at this page.
  const boards = signIn.isOut ? [] : myBoards();
  const items = boards.map((board) => itemOf(board, standings.get(board.room) ?? [], here));
  list.replaceChildren(...items);
  if (focused >= 0) /** @type {HTMLElement | undefined} */ (list.querySelectorAll("a, button")[focused])?.focus();
  byId("my-boards-empty").hidden = items.length > 0 || signIn.isOut;
}

/** @param {Standing} standing */
function expiryOf({ expires_at, boards_expire, demo }) {
  if (demo) return "a demo board, which the host empties after a while";
  if (!expires_at) return "does not expire";
  return `expires ${dayOf(expires_at * 1000)}${boards_expire ? "" : " if it stays empty"}`;
}

/** @param {Known} board @param {Standing[]} standings none until the server has answered @param {string} here */
function itemOf(board, standings, here) {
  const [best] = standings;
  const working = standings.find(({ state }) => state === "ok");
  const title = working?.title ?? board.title ?? board.room;
  const role = working?.role ?? LINKS.find((name) => board[name]) ?? "edit";
  const isLost = best && !working;
  const facts = [
    isLost ? STATES[best.state] : ROLES[role],
    working &&
      working.role !== "owner" &&
      working !== best &&
      `your ${board.owner ? "owner" : "edit"} link was revoked`,
    board.openedAt && `opened ${dayOf(board.openedAt)}`,
    working && expiryOf(working),
  ];
  const words = [html("b", { dir: "auto" }, title), html("small", {}, facts.filter(Boolean).join(" · "))];
  // An owner opens the edit link, while that works: the address bar must not show the owner key.
  const edit = standings.length
    ? standings.find(({ link, state }) => link === board.edit && state === "ok")?.link
    : board.edit;
  // The page of a board that the server no longer has offers to keep the offline copy.
  const copy = isLost && ["expired", "missing"].includes(best.state) ? linkToCopy(board.room) : undefined;
  const href = addressFor(board.room, copy ?? edit ?? working?.link ?? linksOf(board)[0] ?? "");
  const entry =
    isLost && !copy
      ? html("div", {}, ...words)
      : html("a", { href, "aria-current": board.room === here && "page" }, ...words);
  const forget = async () => {
    const warning = `This browser forgets the owner link of “${title}”. The board stays, but you cannot manage it without that link.`;
    if (role === "owner" && !isLost && !(await confirmed("Forget this board?", warning, "Forget board"))) return;
    await forgetBoard(board.room);
    const next = item.nextElementSibling ?? item.previousElementSibling;
    item.remove();
    byId("my-boards-empty").hidden = next !== null;
    (next?.querySelector("button") ?? byId("room-title")).focus();
  };
  // The host would list the board again.
  const hidden = Boolean(signedIn) && role === "owner" && !isLost;
  const forgetButton = button("Forget", forget, { "aria-label": `Forget ${title}`, hidden });
  const item = html("li", { "data-room": board.room }, entry, forgetButton);
  return item;
}
