// A second client beside the first, with its own connection and its own copy of the board. It shows while the visitor is alone.

import { write } from "/assets/dom.js";
import { Board } from "../client/board.js";
import { hasDrawing } from "../client/greeting.js";
import { remember } from "./address.js";
import { byId } from "./elements.js";
import { createScreen } from "./screen.js";

/** The names of the clients that a page adds to its own. */
const EXTRAS = ["Second screen", "Second client"];

/** @param {import("./commands.js").App} app */
export function showSecondScreen(app) {
  const { editor, place } = app;
  const board = new Board(place.socket, async () => ({ state: "offline", words: "" }), { ...editor.board.person, name: "Second screen", color: 0xb97300 });
  app.secondBoard = board;
  const second = createScreen(byId("second"), board, place.room, true);
  second.editor.style.color = 0xd27c00;
  editor.addEventListener("looked", () => {
    const { x, y, zoom } = editor.view;
    Object.assign(second.editor.view, { x, y, zoom });
    second.look(false);
  });
  const root = document.documentElement;
  let [isClosed, isPressed] = [false, false];
  const arrange = () => {
    const { others, replica } = editor.board;
    const isShown = "twoScreens" in root.dataset;
    // The layout stays during a stroke, and while either screen is disconnected.
    if (isClosed || isPressed || !others.people.size || (isShown && board.link.faults.cut)) return;
    const isAlone = [...others.people.values()].every(({ site, name }) => site === replica.identity.site || EXTRAS.includes(name));
    if (isAlone === isShown) return;
    if (byId("second").contains(document.activeElement)) byId("above").focus();
    root.toggleAttribute("data-two-screens", isAlone);
    editor.say(isAlone ? "The others have left, so the second screen is back." : "Another visitor is here. You draw together.");
    if (isAlone) cut(false);
    else compare();
  };
  const compare = () => {
    const [one, other] = [editor.board.replica, board.replica];
    [one, other].forEach((replica, at) => write(byId(`digest-${at}`), summaryOf(replica)));
    const isWaiting = !one.isSynced || !other.isSynced || one.rev !== other.rev || one.unsaved.length || other.unsaved.length;
    const [verdict, text] = isWaiting ? ["", board.link.faults.cut ? "Draw on both, then reconnect" : "Syncing …"] : one.saved.digest === other.saved.digest ? ["holds", "✓ Same digest"] : ["broke", "✗ Different digests"];
    byId("screens-verdict").dataset.match = verdict;
    write(byId("screens-verdict"), text);
    if (!("twoScreens" in root.dataset) && !other.unsaved.length && board.link.state !== "connecting" && !board.link.faults.cut) cut(true);
  };
  const cut = (/** @type {boolean} */ isCut) => {
    board.link.setFault("cut", isCut);
    write(byId("second-cut"), isCut ? "Reconnect" : "Disconnect");
  };
  for (const each of [editor.board, board]) for (const name of ["change", "state"]) each.addEventListener(name, compare);
  editor.board.addEventListener("people", arrange);
  let hasGreeted = false;
  const isGreetingWanted = () => "twoScreens" in root.dataset && !isPressed && !hasDrawing(editor.stage.scene);
  const greetOnce = () => {
    const isBlank = [editor.board, board].every(({ replica }) => replica.isSynced && !replica.rev && !replica.unsaved.length);
    if (hasGreeted || !isBlank || document.hidden || !isGreetingWanted()) return;
    hasGreeted = true;
    import("./greet.js").then(({ greet }) => greet(second, isGreetingWanted), () => {});
  };
  for (const each of [editor.board, board]) each.addEventListener("change", greetOnce);
  document.addEventListener("visibilitychange", greetOnce);
  for (const name of ["pointerdown", "pointerup", "pointercancel"]) {
    addEventListener(name, () => ((isPressed = name === "pointerdown"), setTimeout(arrange)), { capture: true });
  }
  byId("second-cut").onclick = () => cut(!board.link.faults.cut);
  byId("second-close").onclick = () => {
    isClosed = true;
    remember("liveboard-one-screen", "yes");
    // It leaves once its last strokes are saved.
    cut(false);
    delete root.dataset.twoScreens;
    byId("above").focus();
  };
  byId("second").inert = byId("screens").inert = false;
  void board.keep(place.room).finally(() => board.link.connect());
}

/** @param {Board["replica"]} replica */
function summaryOf({ saved, rev, unsaved }) {
  const waiting = unsaved.length ? ` + ${unsaved.length}` : "";
  return rev ? `${saved.digest.slice(0, 8)} · revision ${rev}${waiting}` : `empty${waiting}`;
}
