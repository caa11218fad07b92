// One screen of a board: its canvases, its view and its pointer. Repaints when something has changed.

import { EditorState } from "../editor/editor_state.js";
import { Overlay } from "../editor/overlay.js";
import { Pointers } from "../editor/pointers.js";
import { PresenceSender } from "../editor/presence_sender.js";
import { InkTool } from "../editor/tools/ink.js";
import { View } from "../geometry/view.js";
import { Stage } from "../render/stage.js";

/** Calls `load` once, and again only after a failure. @template T @param {() => Promise<T>} load */
export function lazy(load) {
  /** @type {Promise<T> | null} */
  let loaded = null;
  return () => {
    loaded ??= load();
    loaded.catch(() => (loaded = null));
    return loaded;
  };
}

/** @param {HTMLElement} frame holds the two canvases @param {import("../client/board.js").Board} board @param {string} room @param {boolean} [isDemo] shows how far each mark is saved */
export function createScreen(frame, board, room, isDemo = true) {
  const [marks, above] = /** @type {[HTMLCanvasElement, HTMLCanvasElement]} */ ([...frame.querySelectorAll("canvas")]);
  const view = new View();
  const stage = new Stage(marks, above, view);
  const editor = new EditorState(board, view, stage);
  const [pen, highlighter] = [new InkTool(editor, "pen"), new InkTool(editor, "highlighter")];
  /** @type {Record<string, import("../editor/editor_state.js").Tool>} */
  const tools = { pen, highlighter };
  const toolOf = (/** @type {string} */ tool) => tools[tool] ?? pen;
  const overlay = new Overlay(stage, view, board, isDemo);
  /** @type {import("../editor/previewer.js").Previewer | undefined} */
  let previewer;
  const loadPreviewer = lazy(async () => {
    previewer = new (await import("../editor/previewer.js")).Previewer(editor);
    draw(false);
  });
  const loadContrast = lazy(async () => (pen.colorOf = highlighter.colorOf = (await import("../editor/contrast.js")).readableColor));
  const pointers = new Pointers(above, editor, toolOf, look);
  const presence = new PresenceSender(editor, pointers, () => ({ strokes: pen.strokes + highlighter.strokes, body: highlighter.body() ?? pen.body() }));
  /** @type {import("./board_images.js").BoardImages | undefined} */
  let pictures;
  const images = lazy(async () => {
    pictures = new (await import("./board_images.js")).BoardImages(editor, room);
    draw();
    return pictures;
  });
  let [request, isDirty, isComplete] = [0, true, false];

  /** @param {boolean} [all] the marks too, not only the overlay */
  function draw(all = true) {
    isDirty ||= all;
    if (all) frame.dataset.painted = "";
    request ||= requestAnimationFrame(paint);
  }

  function paint() {
    request = 0;
    const isWaiting = !previewer && editor.proposal.length + board.others.previews.size > 0;
    if (isWaiting) loadPreviewer().catch(() => {});
    if (previewer?.update(!frame.dataset.travel) || isDirty) isComplete = stage.drawMarks();
    isDirty = false;
    if (stage.imageKeys.size) images().catch(() => {});
    const hasImages = pictures?.detail.update() ?? !stage.imageKeys.size;
    const isMoving = overlay.draw(editor.draft, toolOf(editor.tool), editor.layers);
    frame.dataset.painted = isComplete && !isWaiting && hasImages && !stage.fontsPending && !frame.dataset.travel ? board.replica.saved.digest : "";
    if (isMoving) draw(false);
  }

  /** The view has changed. @param {boolean} isByHand */
  function look(isByHand) {
    editor.dispatchEvent(new CustomEvent("looked", { detail: isByHand }));
    pointers.repeat();
    presence.tell();
    draw();
  }

  board.addEventListener("picture", (event) => {
    const changed = stage.bindings.looks(/** @type {CustomEvent} */ (event).detail, board.replica.picture);
    if (!frame.dataset.travel) stage.put(changed);
    if ([...changed.values()].some((shown) => shown?.fill || shown?.operation.kind === "image")) loadContrast().catch(() => {});
    const left = [...editor.selected].filter((key) => stage.scene.get(key));
    if (left.length < editor.selected.size) editor.select(left);
    pointers.repeat();
    draw();
  });
  for (const name of ["moves", "people", "change"]) board.addEventListener(name, () => draw(false));
  editor.addEventListener("tool", () => loadPreviewer().catch(() => {}));
  editor.addEventListener("proposal", () => (frame.dataset.painted = ""));
  for (const name of ["tool", "moved", "proposal"]) editor.addEventListener(name, () => (presence.tell(), draw(false)));
  // A font changes the size of texts, and so the ends of their lines.
  stage.addEventListener("fonts", () => frame.dataset.travel || stage.put(stage.bindings.looks(stage.bindings.lines, board.replica.picture)));
  stage.addEventListener("tiles", () => draw());
  editor.addEventListener("draw", () => draw(false));
  editor.addEventListener("view", () => look(true));
  new ResizeObserver(() => (stage.resize(), look(false))).observe(above);
  // Other pages drop a preview that is not repeated.
  setInterval(() => (editor.preview.length && presence.tell(), draw(false)), 1000);
  return { frame, editor, tools, toolOf, pointers, images, look };
}
