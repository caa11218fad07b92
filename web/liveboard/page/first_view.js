// Opens a board where this person left it, or else on its content. A view without content offers the way back.

import { fieldsOf } from "../client/attachments.js";
import { keyOf } from "../core/operations.js";
import { fitContent, seesContent } from "../editor/sight.js";
import { holds } from "../geometry/boxes.js";
import { framesOf, isPage, withGroups } from "../geometry/groups.js";
import { recall, remember } from "./address.js";
import { byId } from "./elements.js";

const CHECK_AFTER_MS = 300;

/** @param {import("./commands.js").App} app */
export function keepContentInSight({ editor, look, place }) {
  const { board, view, stage } = editor;
  const item = `liveboard-view-${place.room}`;
  const { x, y, zoom } = fieldsOf(recall(item));
  const isReturning = [x, y, zoom].every(Number.isFinite) && Number(zoom) > 0;
  if (isReturning) Object.assign(view, { x, y, zoom });
  let [hasOpened, isTouched, timer] = [false, false, 0];

  function chooseView() {
    const { bounds } = stage.scene;
    if (isTouched || editor.isDown || editor.draft.length || !bounds) return;
    if (isReturning ? seesContent(editor) : holds(view.sight, bounds)) return;
    // A PDF opens on its first page.
    const [frame] = framesOf(stage.scene);
    const first = frame ? withGroups(stage.scene, [keyOf(frame.operation)]) : [];
    if (editor.marksOf(first).some(isPage)) view.fit(stage.around(first) ?? bounds);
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
