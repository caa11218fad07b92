// Connects the parts of the board's page and shows its status.

import "./upgrade.js";
import { one, setDisabled, whileDisabled, write } from "/assets/dom.js";
import { explain, Problem, requestJson, signIn } from "/assets/fetch.js";
import { session } from "/assets/storage.js";
import { attachmentsOf } from "../client/attachment_index.js";
import { Board } from "../client/board.js";
import { RefusedEdit } from "../client/edit_rules.js";
import { hasDrawing } from "../client/greeting.js";
import { commandsOf } from "./commands.js";
import { byId, fieldById, panel, popup, showTitle, typeAhead } from "./elements.js";
import { announceChanges } from "./announcements.js";
import { keepContentInSight } from "./first_view.js";
import { offerNaming } from "../panels/own_name.js";
import { People } from "../panels/people.js";
import { asksForDemo, credentialsOf, placeOf, recall, remember, signedIn } from "./address.js";
import { chooseLanding, rejoin, watchShared } from "./landing.js";
import { createScreen, lazy } from "./screen.js";
import { isTyping, shortcutOf } from "./shortcuts.js";
import { statusOf } from "./status.js";
import { Toolbar } from "../panels/toolbar.js";
import { LazyTool } from "../editor/tools/lazy.js";
import { HandTool, LaserTool } from "../editor/tools/pointing.js";
import { TOOLS } from "../editor/tools/table.js";
import { TextField } from "../editor/text_field.js";
import { marksAt } from "../geometry/hit_test.js";
import { acceptPasteAndDrop } from "./paste_and_drop.js";

const SAID_MS = 2800;
/** More for each letter: a long message takes longer to read. */
const SAID_MS_A_LETTER = 40;
/** What the page needs without its host is fetched after all that it needs at once. */
const KEEP_AFTER_MS = 3000;
/** A save takes milliseconds. After this time the status also counts the waiting changes. */
const STALLED_MS = 3000;
/** Two reasons of refusals, and a detail of the second. */
const [WRONG_SITE, NO_SPACE, FROZEN] = [2, 11, 4];
/** The server gives another colour to whoever asks for one that is taken. */
const COLOURS = [0x2468cf, 0x0c8577, 0x7247d6, 0xb97300, 0xc2417c];

if (!("popover" in HTMLElement.prototype)) await import("./popovers.js");

const frame = /** @type {HTMLElement} */ (document.querySelector(".board"));
const above = /** @type {HTMLCanvasElement} */ (byId("above"));

const hasTwoScreens = () => "twoScreens" in document.documentElement.dataset;
const offersDemo = "offersDemo" in frame.dataset;
const landing = offersDemo && !placeOf(location, () => "").room ? await chooseLanding("sharesDemo" in frame.dataset) : null;
const place = placeOf(location, landing ? () => landing.room : undefined);
const isAlwaysDemo = /^(lobby|landing-[0-9a-f]{32})$/.test(place.room);
const isDemo = offersDemo && (isAlwaysDemo || asksForDemo(location.search));
frame.toggleAttribute("data-demo", isDemo);
const chance = crypto.getRandomValues(new Uint16Array(2));
if (!landing) {
  const { addressKey, takeAddressKey } = await import("./address_key.js");
  takeAddressKey(place.room);
  // Without the host, the links that this browser knows must do.
  if (signedIn) await import("./visit.js").then(({ fetchOwnBoards }) => fetchOwnBoards()).catch(() => {});
  place.key = addressKey(place.room);
}
const name = [...(signedIn?.name ?? "")].slice(0, 24).join("") || recall("liveboard-name") || `Guest ${1000 + (Number(chance[0]) % 9000)}`;
remember("liveboard-name", name);
const color = COLOURS[Number(chance[1]) % COLOURS.length] ?? 0;
const board = new Board(place.socket, explainDisconnect, { ...credentialsOf(place), name, color });
const pastItem = `liveboard-page-${place.room}`;
const past = recall(pastItem, session);
// Taken, not read: a duplicated tab must not go on as this one.
remember(pastItem, "", session);
if (past) board.continueAs(JSON.parse(past));
const screen = createScreen(frame, board, place.room, isDemo);
const { editor, editor: { stage, view }, tools, pointers, look } = screen;
const textField = new TextField(editor, /** @type {HTMLTextAreaElement} */ (byId("words")));
const editing = lazy(async () => (await import("./editing_tools.js")).editingOf(app, textField));
const meeting = lazy(async () => (await import("../meeting/meeting.js")).startMeeting(app));
const minimap = lazy(async () => new (await import("../panels/minimap.js")).Minimap(editor, /** @type {HTMLCanvasElement} */ (byId("map"))));
const unapplied = lazy(async () => (await import("./unapplied.js")).unappliedOf(app));
const restoreNotice = lazy(async () => (await import("./restore_notice.js")).watchRestores(app));
const linkBadges = lazy(async () => (await popup(import("../panels/link_badges.js"))).showLinkBadges(editor));
Object.assign(tools, { hand: new HandTool(editor), laser: new LaserTool(editor), text: textField.toolFor("text"), note: textField.toolFor("note") });
for (const tool of Object.keys(TOOLS)) {
  tools[tool] ??= new LazyTool(async () => /** @type {import("../editor/editor_state.js").Tool} */ ((await editing()).tools[tool]), writeEarly);
}
const people = new People(editor, byId("people"), byId("follow"), look, byId("open-class"));
const toolbar = new Toolbar(frame, editor);
/** @type {import("./commands.js").App} */
const app = { ...screen, toolbar, editing, meeting, place, leave, follow: () => people.stop() };
const commands = commandsOf(app);
let [sayTimer, stallTimer, isWatchingText, isPostponed] = [0, 0, false, false];
const status = { state: "connecting", isDemo, isViewer: false, waiting: 0, isWriting: false, isStalled: false, isRefused: false, isCommenting: false };

/**
 * A double click before the select tool has loaded. The next keys are letters, and must not act as shortcuts.
 * @param {import("../editor/editor_state.js").Spot} spot @param {() => Promise<unknown>} passOn to the tool, once it is there
 */
function writeEarly(spot, passOn) {
  const { x, y } = spot;
  const around = stage.scene.in({ x0: x, y0: y, x1: x, y1: y }).filter(({ features }) => !features?.values.frame);
  const hasWords = [...around, ...marksAt(stage.scene, x, y, 0)].some(({ operation }) => ["text", "shape"].includes(operation.kind));
  if (hasWords) typeAhead(editor, passOn());
  else textField.openAt(spot);
}

/** Offers to keep a drawing that will not last, before `go` leaves it. Without `go`, keeps it. @type {typeof app.leave} */
function leave(go, wish) {
  if (go && !((isDemo || board.hasEnded) && (hasDrawing(stage.scene) || app.secondBoard?.replica.unsaved.length))) go();
  else void panel(import("../panels/keeping.js")).then(({ offerKeeping }) => offerKeeping(app, go, wish));
}

/** Why there is no connection. A socket that is refused says nothing, so this asks. */
async function explainDisconnect() {
  const words = board.outbox?.isKept ? "Keep drawing. Your changes are saved in this browser and sent when you reconnect." : "Keep drawing. Your changes stay on this page and are sent when you reconnect.";
  try {
    await requestJson("/api/liveboard/figures", { timeout_ms: 4000 });
    return { state: "offline", words: `The connection was lost. ${words}` };
  } catch (error) {
    const isOff = error instanceof Problem && (error.status === 503 || error.status === 404);
    if (isOff) return { state: "off", words: "Liveboard is not running on this host just now." };
    return { state: "offline", words: `${explain(error).headline}. ${words}` };
  }
}

/** @param {Partial<typeof status>} [news] */
function showStatus(news) {
  // Screen readers hear of trouble and its end, not of every save.
  byId("status").ariaLive = status.state === "live" && !status.isStalled && !news?.isStalled && (news?.state ?? "live") === "live" ? "off" : "polite";
  Object.assign(status, news, { waiting: board.replica.unsaved.length, isFrozen: board.isFrozen });
  if (status.waiting) stallTimer ||= setTimeout(showStatus, STALLED_MS, { isStalled: true });
  else {
    clearTimeout(stallTimer);
    [stallTimer, status.isStalled] = [0, false];
  }
  write(byId("state"), statusOf(status).replace("Offline", signIn.isOut ? "Signed out" : "Offline"));
}

function showCounts() {
  showStatus();
  const sent = board.sent.size;
  const counts = /** @type {Record<string, number>} */ ({ local: board.replica.unsaved.length - sent, sent, saved: board.savedCount });
  for (const each of frame.querySelectorAll("[data-light]")) {
    write(each, String(counts[/** @type {HTMLElement} */ (each).dataset.light ?? ""] ?? 0));
  }
  setDisabled(/** @type {HTMLButtonElement} */ (byId("undo")), !board.undoHistory.canUndo || board.isFrozen);
  setDisabled(/** @type {HTMLButtonElement} */ (byId("redo")), !board.undoHistory.canRedo || board.isFrozen);
  frame.dataset.rev = String(board.replica.rev);
  frame.dataset.digest = board.replica.saved.digest;
  const isUsed = stage.scene.size ? hasDrawing(stage.scene) : board.replica.rev > 0;
  byId("empty").hidden = isUsed || editor.draft.length > 0 || !board.replica.isSynced || board.isFrozen;
}

/** @param {{state: string, words: string}} detail */
function showState({ state, words }) {
  const isViewer = state === "live" && board.role === 0;
  showRights();
  if (isViewer && !TOOLS[editor.tool]?.isForViewers) editor.choose("hand");
  frame.dataset.state = state;
  // A team's board is offline until an attempt succeeds.
  if (isDemo || state !== "connecting" || status.state !== "offline") showStatus({ state, isViewer });
  showTitle(board.title || (isAlwaysDemo ? "Board" : place.room));
  if (state !== "connecting") trouble(state === "live" ? "" : words);
  if (state === "live" && !hasTwoScreens()) import("./visit.js").then(({ recordVisit, NOT_KEPT }) => (NOT_KEPT && !isViewer && showMessage(NOT_KEPT), recordVisit(board))).catch(() => {});
  // A first visitor who only looks does not download the offline copy.
  if (state === "live" && hasTwoScreens()) addEventListener("click", cacheSoon, { once: true });
  else if (state === "live") cacheSoon();
  else if (["offline", "off"].includes(state) && board.replica.rev === 0) void import("./offline.js").then(({ showCopy }) => showCopy(board, place), () => {});
  showCounts();
}

function showRights() {
  const isViewing = board.role === 0 || board.isFrozen;
  frame.dataset.role = isViewing ? "view" : "edit";
  byId("title").toggleAttribute("disabled", isViewing);
  const words = board.isFrozen ? "The owner has frozen the board. Your work is kept." : "Frozen: only you can draw.";
  write(byId("frozen"), board.rules?.frozen && board.role !== 0 && board.link.state !== "error" ? words : "");
}

function cacheSoon() {
  setTimeout(() => board.link.state === "live" && import("./offline.js").then(({ cacheForOffline }) => cacheForOffline(board, place), () => {}), KEEP_AFTER_MS);
}

/** @param {import("../core/types.d.ts").Shown | undefined} shown */
function mayLink(shown) {
  const words = shown?.operation.kind === "text" ? shown.operation.text : shown?.features?.words;
  return /:\/\/|www\.|mailto:/i.test(words ?? "") || shown?.features?.said.some(({ key }) => key === "link");
}

/** @param {string} words none: there is no trouble */
function trouble(words) {
  byId("trouble").hidden = words === "";
  /** @type {HTMLElement} */ (byId("trouble").firstElementChild).textContent = words;
}

/** @param {string} words */
function showMessage(words) {
  byId("say").textContent = words;
  clearTimeout(sayTimer);
  // A long export or upload may end while the person is in another tab.
  sayTimer = setTimeout(() => (document.hidden ? showMessage(words) : (byId("say").textContent = "")), SAID_MS + SAID_MS_A_LETTER * words.length);
}

const hasOpenMenu = () => [...frame.querySelectorAll("[popover]")].some((menu) => menu.getClientRects().length > 0);

/** @param {KeyboardEvent} event */
function shortcut(event) {
  // Escape closes an open menu first.
  if (isTyping(event.target) || (event.key === "Escape" && hasOpenMenu())) return;
  const meaning = shortcutOf(event);
  // Where a button has the focus, Enter presses it.
  if (!meaning || (meaning.command === "edit-words" && event.target !== above)) return;
  // These keys scroll a drawer.
  if (event.key.startsWith("Page") && /** @type {Element} */ (event.target).closest(".panel")) return;
  const command = commands[meaning.command ?? ""];
  if (meaning.tool && (board.role !== 0 || TOOLS[meaning.tool]?.isForViewers)) editor.choose(meaning.tool);
  else if (meaning.colour !== undefined) toolbar.colourAt(meaning.colour);
  else if (!command) return;
  // The browser must not act on the key, also if the board refuses the command.
  event.preventDefault();
  command?.();
}

for (const button of frame.querySelectorAll("[data-command]")) {
  button.addEventListener("click", () => {
    byId("menu").hidePopover();
    commands[/** @type {HTMLElement} */ (button).dataset.command ?? ""]?.();
  });
}
// After a click on a control, Enter, Space and the arrow keys still act on the board. A click by keyboard keeps its focus.
frame.addEventListener("click", ({ target, detail }) => {
  if (detail && /** @type {Element} */ (target).closest(".board-tools, #style, #arrange, .board-steps")) above.focus({ preventScroll: true });
}, { capture: true });
frame.addEventListener("click", (event) => {
  const link = /** @type {Element} */ (event.target).closest("a");
  if (!link || link.target || link.closest("#ended") || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  leave(() => location.assign(link.href));
});
// A button that disappears hands the focus to its panel, or to the board.
frame.addEventListener("focusout", ({ target }) => setTimeout(() => {
  if (!(target instanceof HTMLButtonElement) || document.activeElement !== document.body || target.offsetParent) return;
  (target.closest("aside:not([hidden]), dialog[open]")?.querySelector("button") ?? above).focus({ preventScroll: true });
}));
byId("arrange").querySelector("[data-command=frame]")?.addEventListener("click", () => {
  // The page then says "Press Enter to name it".
  byId("arrange").hidePopover();
  above.focus({ preventScroll: true });
});
editor.addEventListener("selection", () => editor.selected.size || byId("arrange").hidePopover());
byId("undo").addEventListener("click", () => commands.undo?.());
byId("redo").addEventListener("click", () => commands.redo?.());
byId("open-proof").addEventListener("click", () => commands.proof?.());
byId("share").addEventListener("click", () => commands.share?.());
byId("open-class").addEventListener("click", async () => (await panel(import("../panels/class.js"))).showClass(app, people));
byId("add-image").addEventListener("click", () => commands.image?.());
byId("trouble").querySelector("button")?.addEventListener("click", () => {
  if (board.hasEnded) leave(rejoin);
  // Cut off by oneself, one comes back by healing.
  else if (board.link.faults.cut) byId("heal").click();
  else if (board.link.state !== "connecting") board.link.connect();
});
byId("menu").addEventListener("beforetoggle", () => {
  const top = byId("open-menu").getBoundingClientRect().bottom + 8;
  Object.assign(byId("menu").style, { top: `${top}px`, maxHeight: `calc(100dvh - ${top + 8}px)` });
});
byId("title").addEventListener("click", () => {
  byId("naming").style.top = `${byId("open-menu").getBoundingClientRect().top - 6}px`;
  fieldById("board-title").defaultValue = board.title;
  fieldById("board-title").value = board.title;
  fieldById("board-title").select();
});
byId("naming").addEventListener("submit", (event) => {
  event.preventDefault();
  const rename = async () => (await import("../panels/boards.js")).renameRoom(editor, fieldById("board-title").value.trim());
  void whileDisabled(one("#naming button", HTMLButtonElement), rename);
});

board.addEventListener("picture", (event) => {
  for (const key of /** @type {CustomEvent} */ (event).detail) if (mayLink(stage.scene.get(key))) linkBadges().catch(() => {});
  const typed = isWatchingText ? [] : board.replica.unsaved.filter(({ operation: each }) => ["write", "text", "visibility"].includes(each.kind) || (each.kind === "attach" && each.key === "comment"));
  if (typed.length) unapplied().then((notice) => ((isWatchingText = true), notice.watch(typed)), () => {});
  if (!hasTwoScreens()) minimap().catch(() => {});
  showCounts();
});
board.addEventListener("people", () => (people.list(), showCounts()));
board.addEventListener("change", () => {
  if (["comment", "poll", "timer", "renamed"].some((key) => attachmentsOf(board.replica.picture, key).length)) meeting().catch(() => {});
  if (attachmentsOf(board.replica.picture, "restored").length) restoreNotice().catch(() => {});
  showCounts();
});
board.addEventListener("state", (event) => showState(/** @type {CustomEvent} */ (event).detail));
board.addEventListener("rules", async (event) => {
  const [before, now] = [/** @type {CustomEvent} */ (event).detail, board.rules];
  showRights();
  if (before && JSON.stringify(before) !== JSON.stringify(now)) (await import("../panels/class.js")).applyRules(app, people, before, now);
});
board.addEventListener("bye", async (event) => {
  void import("../panels/ended.js").then(({ showEnded }) => showEnded(app, /** @type {CustomEvent} */ (event).detail), () => {});
  const { passwordFor } = await panel(import("../panels/password.js"));
  passwordFor(board, /** @type {CustomEvent} */ (event).detail);
});
if (isDemo && isAlwaysDemo) above.addEventListener("pointerdown", () => editor.say(`${landing?.isShared ? "Other visitors see this demo board" : "The host empties this demo board after a while"}. “Keep this drawing” makes it yours.`), { once: true });
if (landing?.isShared) watchShared(app);
showMessage(recall("liveboard-greeting", session));
remember("liveboard-greeting", "", session);
board.addEventListener("saved", () => {
  status.isRefused = false;
  if (isPostponed) trouble("");
  isPostponed = false;
});
board.link.addEventListener("frame", async (event) => {
  const { type, reason, detail, site, seq } = /** @type {CustomEvent} */ (event).detail;
  if (type !== "refused") return;
  // The server does not take back what it once saved: a new board has taken this name.
  if (reason === WRONG_SITE && board.replica.saved.get({ site, seq })) {
    board.hasEnded = true;
    frame.dataset.keepable = "last-copy";
    board.link.pause();
    showState({ state: "error", words: "The host has emptied this board. Only this page still has the drawing." });
    write(/** @type {Element} */ (byId("trouble").lastElementChild), "Open the new board");
    if (!hasDrawing(stage.scene)) rejoin();
  }
  if (reason !== NO_SPACE || detail === FROZEN) return;
  isPostponed = true;
  const { noSpace } = await import("./no_space.js");
  if (isPostponed) trouble(noSpace(detail, Boolean(board.outbox?.isKept)));
});
board.addEventListener("lost", (event) => {
  status.isRefused = true;
  void unapplied().then((notice) => notice.offerDrawings(/** @type {CustomEvent} */ (event).detail));
  const reasons = new Set(/** @type {CustomEvent} */ (event).detail.map((/** @type {{reason: string}} */ each) => each.reason));
  if (reasons.has("forbidden")) return showMessage("Your change was not saved. On this board you can only edit your own drawings.");
  const isFull = reasons.has("board-full") || reasons.has("limit");
  trouble(isFull ? "This board is full: your last change was not saved. You can still undo and delete. Then the owner can make space with Delete history under Share." : `The server refused some of what you drew: ${[...reasons].join(", ")}.`);
});
editor.addEventListener("looked", (event) => {
  if (/** @type {CustomEvent} */ (event).detail) people.stop();
  write(byId("zoom-reset"), `${Math.round(view.zoom * 100)}%`);
});
editor.addEventListener("menu", async (event) => {
  // Copy and Cut need the editing tools.
  const [{ showContextMenu }] = await Promise.all([popup(import("../panels/context_menu.js")), editing()]);
  showContextMenu(app, commands, /** @type {CustomEvent} */ (event).detail);
});
editor.addEventListener("writing", (event) => showStatus({ isWriting: /** @type {CustomEvent} */ (event).detail }));
editor.addEventListener("tool", () => TOOLS[editor.tool]?.kind === "text" && editing().catch(() => {}));
editor.addEventListener("commenting", (event) => showStatus({ isCommenting: /** @type {CustomEvent} */ (event).detail }));
for (const each of [editor, board]) each.addEventListener("say", (event) => showMessage(/** @type {CustomEvent} */ (event).detail));
// A refused edit is no fault of the page, and the board has said why.
addEventListener("error", (event) => event.error instanceof RefusedEdit && event.preventDefault(), { capture: true });
addEventListener("unhandledrejection", (event) => event.reason instanceof RefusedEdit && event.preventDefault());
addEventListener("keydown", shortcut);
// Whoever draws may want to change it next.
above.addEventListener("pointerdown", () => Promise.all([editing(), toolbar.panel()]).catch(() => {}), { once: true });
addEventListener("online", () => signedIn && board.link.state === "offline" && board.link.connect());
addEventListener("hashchange", () => location.reload());
addEventListener("beforeunload", (event) => {
  editor.dispatchEvent(new Event("leaving"));
  // What the browser keeps is sent by the next page.
  const isLastCopy = (board.replica.unsaved.length && !board.outbox?.isKept) || (frame.dataset.keepable === "last-copy" && stage.scene.size);
  if (isLastCopy && /** @type {HTMLDialogElement} */ (byId("keeping")).returnValue !== "leave") event.preventDefault();
});
addEventListener("pagehide", () => {
  pointers.finish();
  editor.dispatchEvent(new Event("leaving"));
  remember(pastItem, JSON.stringify(board.past), session);
});
// The browser kept the page as it was, and it goes on.
addEventListener("pageshow", () => remember(pastItem, "", session));
acceptPasteAndDrop(app, above);
keepContentInSight(app);
offerNaming(board, isDemo);
announceChanges(board, byId("news"));
frame.inert = false;
// The editing tools decide how a note with other people's letters is undone.
if (past && board.undoHistory.canUndo) editing().catch(() => {});
if (recall(`liveboard-unapplied-${place.room}`)) unapplied().catch(() => {});
void board.keep(place.room).finally(() => board.link.connect());
if (hasTwoScreens()) void import("./second_screen.js").then(({ showSecondScreen }) => showSecondScreen(app));
