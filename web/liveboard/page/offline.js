// Caches the page and its board for use without the host.

import { removeCopies } from "../client/my_boards.js";
import { openCopy } from "../client/offline_copy.js";
import { keyIn, recall, recallBoard, remember } from "./address.js";
import { addressKey, KEY_CHANGED } from "./address_key.js";
import { popup } from "./elements.js";
import { offerReload } from "./upgrade.js";

/** @typedef {import("../client/board.js").Board} Board */
/** @typedef {{room: string, key: string}} Place */

const WRITE_EVERY_MS = 2000;
/** Boards that are kept; of more, those not opened for longest go. */
const BOARDS_MAX = 20;
const BOARDS = "liveboard-copies";
const FULL = "This browser's storage is full, so its offline copy of the board is out of date. Forget boards under My boards, then reload.";

let [isPageKept, isCopyMissed] = [false, false];
/** The key under which this page writes its copy. @type {{key: string, end: AbortController} | null} */
let kept = null;

/** From now on this browser has the page and a copy of its board. @param {Board} board @param {Place} place */
export async function cacheForOffline(board, place) {
  if (!isPageKept) void keepPage(board);
  // A board with a password is shown to nobody who has not said it.
  if (board.person.password || board.hasEnded) return;
  // The next visit comes by the address as it is now, which no longer shows an owner key.
  const key = addressKey(place.room);
  if (kept?.key === key) return;
  const earlier = kept;
  earlier?.end.abort();
  kept = { key, end: new AbortController() };
  const { signal } = kept.end;
  // Renewing a link changes the address.
  addEventListener(KEY_CHANGED, () => void cacheForOffline(board, place), { signal });
  const name = nameOf({ room: place.room, key });
  await makeRoom(name);
  const copy = await openCopy(name);
  let timer = 0;
  const write = async () => {
    if (board.hasEnded || signal.aborted) return;
    const { title, role, mayChangeOthers } = board;
    if ((await copy.write(board.replica, { title, role, mayChangeOthers })) === false) say(board, FULL);
    timer = 0;
  };
  board.addEventListener("change", () => (timer ||= setTimeout(write, WRITE_EVERY_MS)), { signal });
  await write();
  if (earlier) await removeCopies(place.room, earlier.key);
}

/** The board has a password now, so this browser keeps no copy of it. @param {string} room */
export async function dropCopies(room) {
  kept?.end.abort();
  kept = null;
  await removeCopies(room);
}

/** Shows the copy, if there is one. @param {Board} board @param {Place} place */
export async function showCopy(board, place) {
  const hasCopy = await loadCopy(board, place);
  if (!hasCopy && !kept && !board.person.password && !isCopyMissed) say(board, "This browser has no copy of this board. Its contents show when the host is back.");
  isCopyMissed = !hasCopy;
  if (navigator.serviceWorker?.controller) await loadTools();
}

/** Puts the copy on the board. Returns whether there is one. @param {Board} board @param {Place} place */
export async function loadCopy(board, place) {
  const { owner = "", edit = "" } = recallBoard(place.room);
  const read = async (/** @type {string} */ key) => (await openCopy(nameOf({ room: place.room, key }))).read();
  // An owner's copy is named by the edit key, which the address shows.
  const isOwner = owner !== "" && place.key === keyIn(owner);
  const copy = (await read(place.key)) ?? (isOwner ? await read(keyIn(edit)) : null);
  if (copy) board.show(copy.frames, copy.about, copy.isPartial);
  return copy !== null;
}

/** Where there are no service workers (over plain HTTP) the page works on without its host, but cannot be loaded. @param {Board} board */
async function keepPage(board) {
  isPageKept = true;
  const workers = navigator.serviceWorker;
  // Browsers have stored the worker under this address, with its query.
  const registration = await workers?.register("/liveboard/page/service-worker.js?2", { scope: "/liveboard" }).catch(() => void (isPageKept = false));
  if (board.link.state === "live") void loadTools();
  else isPageKept = false;
  if (!registration) return;
  // The worker reports only a failure. The next connection tries again.
  workers.onmessage = ({ data }) => {
    isPageKept = false;
    if (data === "QuotaExceededError") say(board, FULL);
  };
  const fonts = performance.getEntriesByType("resource").flatMap(({ name }) => (name.endsWith(".woff2") ? new URL(name).pathname : []));
  (registration.installing ?? registration.waiting ?? registration.active)?.postMessage(fonts);
}

/** Loads all lazy modules now. Later the host may be away, or have those of another version. */
async function loadTools() {
  await Promise.all([
    import("./editing_tools.js"), import("./files.js"), import("../editor/arrange.js"), import("../panels/keeping.js"),
    import("../panels/sharing.js"), import("../panels/history.js"), import("../panels/object_list.js"),
    import("../panels/password.js"), import("../panels/page_list.js"), import("../panels/proof.js"), import("../panels/clear.js"),
    import("../panels/ended.js"), import("../editor/previewer.js"), import("../panels/context_menu.js"), import("../panels/help.js"), import("../panels/export.js"),
    import("../panels/link_badges.js"), import("../panels/link_dialog.js"), import("../panels/search.js"), popup(import("../panels/style.js")),
    import("../client/revival_request.js"), import("../editor/signatures.js"), import("./restore_notice.js"),
    import("./no_space.js"), import("../panels/class.js"), import("./file_picker.js"), import("../panels/minimap.js"), import("../meeting/meeting.js"), import("../meeting/templates.js"),
  ]).catch(offerReload);
}

/** @param {Board} board @param {string} detail */
const say = (board, detail) => board.dispatchEvent(new CustomEvent("say", { detail }));

/** @param {string} board */
async function makeRoom(board) {
  const boards = [board, ...JSON.parse(recall(BOARDS) || "[]").filter((/** @type {string} */ each) => each !== board)];
  for (const old of boards.splice(BOARDS_MAX)) await (await openCopy(old)).remove();
  remember(BOARDS, JSON.stringify(boards));
}

/** Whoever has no key finds no copy. @param {Place} place */
const nameOf = ({ room, key }) => `${room} ${key}`;
