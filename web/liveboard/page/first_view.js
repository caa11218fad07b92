// Opens a board where this person left it, or else on its content. A view without content offers the way back.
// The page bar loads with the first frame.

import { fieldsOf } from "../client/attachments.js";
import { fitContent, seesContent } from "../editor/sight.js";
import { holds } from "../geometry/boxes.js";
import { isPage } from "../geometry/groups.js";
import { recall, remember } from "./address.js";
import { byId } from "./elements.js";
import { lazy } from "./screen.js";

const CHECK_AFTER_MS = 300;

/** @param {import("./commands.js").App} app */
export function keepContentInSight(app) {
  const { editor, look, place } = app;
  const { board, view, stage } = editor;
  const item = `liveboard-view-${place.room}`;
  const { x, y, zoom } = fieldsOf(recall(item));
  const isReturning = [x, y, zoom].every(Number.isFinite) && Number(zoom) > 0;
  if (isReturning) Object.assign(view, { x, y, zoom });
  const pager = lazy(async () => (await import("../panels/page_bar.js")).pagerOf(app));
  let [hasOpened, isTouched, timer] = [false, false, 0];

  function chooseView() {
    const { bounds } = stage.scene;
    if (isTouched || editor.isDown || editor.draft.length || !bounds) return;
    if (isReturning ? seesContent(editor) : holds(view.sight, bounds)) return;
    if (!editor.marksOf(stage.imageKeys).some(isPage)) return open();
    pager().then(
      ({ pages }) => open(pages[0]),
      () => open(),
    );
  }

  /** A PDF opens on its first page. @param {import("../geometry/page_order.js").Page} [first] */
  function open(first) {
    if (isTouched || editor.isDown) return;
    if (first?.document) view.fit(stage.scene.boxOf(first.key) ?? first.box);
    else fitContent(editor);
    look(false);
  }

  function check() {
    timer = 0;
    byId("to-content").hidden = !stage.scene.size || editor.draft.length > 0 || seesContent(editor);
    if (stage.scene.size && !board.hasEnded) remember(item, JSON.stringify(view, ["x", "y", "zoom"]));
  }

  function changed() {
    const hasOfflineCopy = board.replica.rev > 0 && !board.link.isOpen;
    // A hidden page has no size yet.
    if (!hasOpened && view.width > 1 && (board.replica.isSynced || hasOfflineCopy)) {
      hasOpened = true;
      chooseView();
    }
    if (hasOpened) timer ||= setTimeout(check, CHECK_AFTER_MS);
  }

  board.addEventListener("change", changed);
  board.addEventListener("picture", (event) => {
    const keys = [.../** @type {CustomEvent} */ (event).detail];
    if (keys.some((key) => stage.scene.get(key)?.features?.values.frame)) pager().catch(() => {});
  });
  // A person who waits on an empty board sees its first content. The scene gets it just after this event.
  board.addEventListener("fresh", () => hasOpened && !stage.scene.size && queueMicrotask(chooseView));
  editor.addEventListener("writing", changed);
  editor.addEventListener("looked", (event) => {
    isTouched ||= /** @type {CustomEvent} */ (event).detail;
    changed();
  });
  addEventListener("pagehide", () => timer && check());
  byId("to-content").onclick = () => {
    fitContent(editor);
    look(true);
    byId("above").focus();
    check();
  };
}
