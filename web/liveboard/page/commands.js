// What the menu, the buttons and the keys do, by name. What is rarely needed is loaded when it is.

import { keyOf } from "../core/operations.js";
import { byId, showSheet } from "./elements.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** Tools whose marks Enter puts into the middle, and half how wide, in pixels. */
const PLACED = ["text", "note", "line", "arrow", "rectangle", "ellipse"];
const PLACED_PX = 80;
const ARRANGED = ["front", "back", "group", "ungroup", "lock", "frame", "turn", "align-left", "align-centre", "align-right", "align-top", "align-middle", "align-bottom", "spread-across", "spread-down"];

/**
 * What commands work with.
 * @typedef {object} App
 * @property {HTMLElement} frame
 * @property {EditorState} editor
 * @property {import("../panels/toolbar.js").Toolbar} toolbar
 * @property {() => Promise<ReturnType<typeof import("./editing_tools.js").editingOf>>} editing
 * @property {import("./board_images.js").BoardImages} pictures
 * @property {import("../panels/minimap.js").Minimap} map
 * @property {import("../editor/pointers.js").Pointers} pointers
 * @property {(name: string) => import("../editor/editor_state.js").Tool} toolOf
 * @property {ReturnType<typeof import("./address.js").placeOf>} place
 * @property {(isByHand: boolean) => void} look the view has changed
 * @property {() => void} follow stops following
 */

/** @param {App} app @returns {Record<string, () => void>} */
export function commandsOf(app) {
  const { editor, toolbar } = app;
  return {
    ...viewing(app),
    ...editing(app),
    undo: () => turn(editor, editor.board.undo()),
    redo: () => turn(editor, editor.board.redo()),
    thinner: () => toolbar.widthBy(-1),
    broader: () => toolbar.widthBy(1),
    image: () => void import("./files.js").then(({ chooseImage }) => chooseImage(app)),
    "open-file": () => void import("./files.js").then(({ openFile }) => openFile(app)),
    "save-json": () => void import("./files.js").then(({ saveJson }) => saveJson(app)),
    "save-excalidraw": () => void import("./files.js").then(({ saveExcalidraw }) => saveExcalidraw(app)),
    "save-svg": () => void import("./files.js").then(({ saveSvg }) => saveSvg(app)),
    "save-png": () => void import("./files.js").then(({ savePng }) => savePng(app)),
    "save-pdf": () => void import("./files.js").then(({ savePdf }) => savePdf(app)),
    rooms: () => void import("../panels/boards.js").then(({ showRooms }) => showRooms(app.place.room)),
    "new-board": () => void import("../panels/boards.js").then(({ makeRoom }) => makeRoom(editor, {})),
    share: () => void import("../panels/boards.js").then(({ showSharing }) => showSharing(editor, app.place.room)),
    travel: () => void import("../panels/history.js").then(({ showHistory }) => showHistory(app)),
    present: () => void import("../panels/presentation.js").then(({ present }) => present(app)),
    listing: () => void import("../panels/object_list.js").then(({ showObjectList }) => showObjectList(app)),
    proof: () => void import("../panels/proof.js").then(({ toggleProof }) => toggleProof(editor, app.place)),
    help: () => showSheet("help"),
    ...Object.fromEntries(ARRANGED.map((name) => [name, () => void import("../editor/arrange.js").then(({ arrange }) => arrange(editor, name))])),
  };
}

/** Where the server took a site from this page, what was done under it is turned by doing the opposite. @param {EditorState} editor @param {import("../client/undo_history.js").Turn | null} step */
function turn(editor, step) {
  if (step) void import("../editor/restore.js").then(({ undoByRestoring }) => undoByRestoring(editor, step));
}

/** @param {App} app @returns {Record<string, () => void>} */
function viewing({ editor, look, map }) {
  const { view, stage } = editor;
  /** @param {number} factor */
  const zoom = (factor) => {
    view.zoomBy(factor);
    look(true);
  };
  /** @param {import("../geometry/boxes.js").Box | null} box */
  const fit = (box) => {
    if (box) view.fit(box);
    else view.reset();
    look(true);
  };
  return {
    "zoom-in": () => zoom(1.25),
    "zoom-out": () => zoom(0.8),
    "zoom-reset": () => {
      view.reset();
      look(true);
    },
    fit: () => fit(stage.scene.bounds),
    "fit-selection": () => editor.selected.size && fit(stage.around(editor.selected)),
    map: () => map.toggle(),
  };
}

/** @param {App} app @returns {Record<string, () => void>} */
function editing(app) {
  const { editor, pointers } = app;
  return {
    delete: () => {
      if (editor.selected.size && editor.canEdit) editor.erase(editor.selected);
    },
    duplicate: () => {
      if (editor.selected.size && editor.canEdit) void import("../editor/clipboard.js").then(({ duplicate }) => duplicate(editor));
    },
    "select-all": () => {
      if (!editor.canEdit) return;
      editor.choose("select");
      editor.select(editor.changeable([...editor.stage.scene.marks()]));
    },
    "edit-words": () => {
      const [key = ""] = editor.selected;
      const shown = editor.stage.scene.get(key);
      if (!editor.canEdit) return;
      if (editor.selected.size === 1 && shown) void app.editing().then(({ textEditor }) => textEditor.edit(shown));
      else if (PLACED.includes(editor.tool)) place(app);
    },
    "deselect": () => {
      pointers.cancel();
      app.follow();
      editor.select([]);
    },
    clear: () => {
      if (editor.canEdit) askToClear(editor);
    },
  };
}

/** Without a pointer: the tool in use, in the middle of what one sees. @param {App} app */
function place({ editor, toolOf }) {
  const { view } = editor;
  const spot = (/** @type {number} */ dx, /** @type {number} */ dy) => {
    const [left, top] = [view.width / 2 + dx, view.height / 2 + dy];
    const [x, y] = view.toBoard(left, top);
    const hand = { pressure: 0.5, time: 0, isPen: false, isMany: false, isStraight: false, isCopy: false };
    return { x, y, left, top, ...hand };
  };
  const tool = toolOf(editor.tool);
  tool.press(spot(-PLACED_PX, -PLACED_PX / 2));
  tool.lift(spot(PLACED_PX, PLACED_PX / 2));
}

/** Only its author can undo a clearing, so it is never done by one press. @param {EditorState} editor */
function askToClear(editor) {
  const { board, stage } = editor;
  const marks = [...stage.scene.marks()].filter(({ operation }) => editor.mayChange(operation));
  if (marks.length === 0) return editor.say(stage.scene.size ? "Nothing on this board is yours to clear." : "There is nothing on the board.");
  const whose = board.mayChangeOthers ? "on it" : "of yours";
  byId("clearing-words").textContent = `${marks.length === 1 ? `The one mark ${whose} goes` : `All ${marks.length} marks ${whose} go`}, on every screen. Only you can undo this.`;
  const sheet = showSheet("clearing");
  byId("clearing-yes").onclick = () => {
    sheet.close();
    clear(editor, marks.map(({ operation }) => keyOf(operation)));
  };
}

/** What was seen here goes; what others draw at the same time stays. @param {EditorState} editor @param {string[]} keys of marks that may go */
function clear(editor, keys) {
  const { board } = editor;
  // Somebody may have locked some of it.
  if (!board.mayChangeOthers || keys.length < editor.stage.scene.size) editor.erase(keys);
  else {
    const seen = new Map(board.replica.saved.versions);
    for (const { operation } of board.replica.unsaved) seen.set(operation.site, Math.max(seen.get(operation.site) ?? 0, operation.seq));
    board.do({ kind: "clear", seen: [...seen].sort(([one], [other]) => (one < other ? -1 : 1)) });
  }
  editor.say("Cleared, for everybody. Undo brings it back.");
}
