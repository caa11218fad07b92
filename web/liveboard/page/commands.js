// The commands of menus, buttons and keys. Rare ones load on first use.

import { fitContent, shiftOffStack } from "../editor/sight.js";
import { TOOLS } from "../editor/tools/table.js";
import { ZOOM_MIN } from "../geometry/view.js";
import { byId, panel, popup, typeAhead } from "./elements.js";
import { lazy } from "./screen.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */

/** Half the width of a shape that Enter puts into the middle. */
const PLACED_PX = 80;
const ARRANGED = ["front", "back", "group", "ungroup", "lock", "frame", "turn", "align-left", "align-centre", "align-right", "align-top", "align-middle", "align-bottom", "spread-across", "spread-down"];

/**
 * What commands work with.
 * @typedef {object} App
 * @property {HTMLElement} frame
 * @property {EditorState} editor
 * @property {import("../panels/toolbar.js").Toolbar} toolbar
 * @property {() => Promise<ReturnType<typeof import("./editing_tools.js").editingOf>>} editing
 * @property {() => Promise<import("./board_images.js").BoardImages>} images
 * @property {() => Promise<import("../meeting/meeting.js").Meeting>} meeting
 * @property {import("../editor/pointers.js").Pointers} pointers
 * @property {(name: string) => import("../editor/editor_state.js").Tool} toolOf
 * @property {ReturnType<typeof import("./address.js").placeOf>} place
 * @property {(isByHand: boolean) => void} look the view has changed
 * @property {() => void} follow stops following
 * @property {(go?: () => unknown, wish?: object) => void} leave every step that takes the drawing off the page goes through this
 * @property {import("../client/board.js").Board} [secondBoard] that of the second screen
 */

/** @param {App} app @returns {Record<string, () => void>} */
export function commandsOf(app) {
  const { editor, toolbar } = app;
  const search = lazy(async () => new (await popup(import("../panels/search.js"))).Search(app));
  const proof = lazy(async () => new (await panel(import("../panels/proof.js"))).Proof(editor, app.place));
  return {
    ...viewing(app),
    ...editing(app),
    undo: () => turn(editor, true),
    redo: () => turn(editor, false),
    menu: () => app.toolOf("select").menu?.(null),
    thinner: () => toolbar.widthBy(-1),
    broader: () => toolbar.widthBy(1),
    image: () => void import("./file_picker.js").then(({ pickFiles }) => pickFiles(app, true)),
    "open-file": () => void import("./file_picker.js").then(({ pickFiles }) => pickFiles(app, false)),
    export: () => void panel(import("../panels/export.js")).then(({ showExport }) => showExport(app)),
    "save-json": () => void import("./files.js").then(({ saveAs }) => saveAs(app, "json", false)),
    "copy-png": () => void import("./files.js").then(({ saveAs }) => saveAs(app, "png", true, true)),
    rooms: () => void panel(import("../panels/boards.js")).then(({ showRooms }) => showRooms(app)),
    "new-board": () => app.leave(() => import("../panels/boards.js").then(({ makeRoom }) => makeRoom(editor, {}))),
    keep: () => app.leave(),
    share: () => void panel(import("../panels/sharing.js")).then(({ openSharing }) => openSharing(editor.board)),
    travel: () => void panel(import("../panels/history.js")).then(({ showHistory }) => showHistory(app)),
    present: () => void import("../panels/presentation.js").then(({ present }) => present(app)),
    pages: () => void import("../panels/page_list.js").then(({ showPageList }) => showPageList(app)),
    listing: () => void panel(import("../panels/object_list.js")).then(({ showObjectList }) => showObjectList(app)),
    proof: () => void proof().then((drawer) => drawer.toggle()),
    comments: () => typeAhead(editor, app.meeting().then(({ comments }) => comments.open())),
    vote: () => void app.meeting().then(({ voting }) => voting.open()),
    timer: () => void app.meeting().then(({ timer }) => timer.open()),
    templates: () => void import("../meeting/templates.js").then(({ showTemplates }) => showTemplates(app)),
    help: () => void panel(import("../panels/help.js")).then(({ showHelp }) => showHelp()),
    link: () => typeAhead(editor, panel(import("../panels/link_dialog.js")).then(({ showLinkDialog }) => showLinkDialog(editor))),
    search: () => typeAhead(editor, search().then((bar) => bar.open())),
    ...Object.fromEntries(ARRANGED.map((name) => [name, () => void import("../editor/arrange.js").then(({ arrange }) => arrange(editor, name))])),
  };
}

/** Where the server took a site from this page, what was done under it is turned by doing the opposite. @param {EditorState} editor @param {boolean} isUndo */
function turn(editor, isUndo) {
  const { board, stage: { scene } } = editor;
  const step = isUndo ? board.undoHistory.nextUndo : board.undoHistory.nextRedo;
  if (!step || editor.isReadOnly) return;
  const refusal = board.undoHistory.whyFinal(step);
  if (refusal) {
    board.undoHistory.forget(step);
    board.dispatchEvent(new Event("change"));
    return editor.say(refusal);
  }
  const before = [...scene.marks()];
  const rest = isUndo ? board.undo() : board.redo();
  const titles = step.attached?.titles;
  if (titles) return void import("../panels/boards.js").then(({ turnRename }) => turnRename(editor, titles, isUndo));
  editor.dispatchEvent(new CustomEvent("turned", { detail: { step, before } }));
  const after = [...scene.marks()];
  const loading = import("../editor/restore.js");
  if (rest) void loading.then(({ undoByRestoring }) => undoByRestoring(editor, rest));
  else loading.then(({ explainTurn }) => explainTurn(editor, step, before, after, isUndo), () => {});
}

/** @param {App} app @returns {Record<string, () => void>} */
function viewing({ editor, look }) {
  const { view, stage } = editor;
  /** @param {number} factor */
  const zoom = (factor) => {
    view.zoomBy(factor);
    look(true);
  };
  /** @param {import("../geometry/boxes.js").Box | null} box null: the whole board */
  const fit = (box) => {
    if (box) view.fit(box);
    else fitContent(editor, ZOOM_MIN);
    look(true);
  };
  return {
    "zoom-in": () => zoom(1.25),
    "zoom-out": () => zoom(0.8),
    "zoom-reset": () => {
      view.reset();
      look(true);
    },
    fit: () => fit(null),
    "fit-selection": () => editor.selected.size && fit(stage.around(editor.selected)),
    map: () => byId("map-frame").toggleAttribute("hidden"),
  };
}

/** @param {App} app @returns {Record<string, () => void>} */
function editing(app) {
  const { editor, pointers } = app;
  return {
    delete: () => {
      if (editor.selected.size && !editor.isReadOnly) editor.erase(editor.selected);
    },
    duplicate: () => {
      if (editor.selected.size && !editor.isReadOnly) void import("../editor/clipboard.js").then(({ duplicate }) => duplicate(editor));
    },
    "select-all": () => {
      if (!editor.canEdit) return;
      editor.choose("select");
      editor.select(editor.changeable([...editor.stage.scene.marks()]));
    },
    "edit-words": () => {
      const { unfinished } = app.toolOf(editor.tool);
      typeAhead(editor, Promise.resolve(unfinished).then(() => editWords(app)));
    },
    "deselect": () => {
      pointers.cancel();
      app.follow();
      editor.moveOn();
      editor.select([]);
    },
    clear: () => {
      if (editor.canEdit) void panel(import("../panels/clear.js")).then(({ askToClear }) => askToClear(editor));
    },
  };
}

/** Enter edits the selected mark's text, or else makes a mark. @param {App} app */
async function editWords(app) {
  const { editor } = app;
  const [key = ""] = editor.selected;
  const shown = editor.stage.scene.get(key);
  if (!editor.canEdit) return;
  if (editor.selected.size === 1 && shown) (await app.editing()).textEditor.edit(shown);
  else if (["shape", "text"].includes(TOOLS[editor.tool]?.kind ?? "")) place(app);
}

/** Without a pointer: the tool in use, in the middle of what one sees. @param {App} app */
function place({ editor, toolOf }) {
  const { view } = editor;
  const by = view.scale * shiftOffStack(editor.stage.scene, ...view.toBoard(view.width / 2, view.height / 2));
  const spot = (/** @type {number} */ dx, /** @type {number} */ dy) => {
    const [left, top] = [view.width / 2 + by + dx, view.height / 2 + by + dy];
    const [x, y] = view.toBoard(left, top);
    const hand = { pressure: 0.5, time: 0, isPen: false, isMany: false, isStraight: false, isCopy: false };
    return { x, y, left, top, style: editor.style, ...hand };
  };
  const tool = toolOf(editor.tool);
  tool.press(spot(-PLACED_PX, -PLACED_PX / 2));
  tool.lift(TOOLS[editor.tool]?.kind === "text" ? spot(0, 0) : spot(PLACED_PX, PLACED_PX / 2));
}
