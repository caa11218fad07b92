// The board as a list, for reading aloud, for keyboards, and for finding things again.

import { html } from "/assets/dom.js";
import { keyOf } from "../core/operations.js";
import { withGroups } from "../geometry/groups.js";
import { authorOf } from "../geometry/labels.js";
import { counted, describe, short } from "../page/describe.js";
import { byId } from "../page/elements.js";

/** @typedef {import("../page/commands.js").App} App */

const LISTED_MAX = 200;

/** Opens the list, the latest first; pressing one goes there. @param {App} app */
export function showObjectList(app) {
  const drawer = byId("listing");
  drawer.hidden = false;
  fill(app);
  const end = new AbortController();
  const close = (/** @type {Event} */ event) => {
    event.stopPropagation(); // Escape would also deselect the chosen object.
    drawer.hidden = true;
    end.abort();
    byId("above").focus();
  };
  const { signal } = end;
  app.editor.board.addEventListener("picture", () => fill(app), { signal });
  drawer.addEventListener("keydown", (event) => event.key === "Escape" && close(event), { signal });
  const button = /** @type {HTMLElement} */ (drawer.querySelector("[data-close]"));
  button.addEventListener("click", close, { signal });
  button.focus();
}

/** @param {App} app */
function fill({ editor, look }) {
  const { stage, board, view } = editor;
  const all = board.replica.picture.marks;
  const marks = [];
  for (let at = all.length - 1; at >= 0 && marks.length < Math.min(LISTED_MAX, stage.scene.size); at -= 1) {
    const shown = stage.scene.get(keyOf(/** @type {(typeof all)[0]} */ (all[at])));
    if (shown) marks.push(shown);
  }
  const count = counted(stage.scene.size, "mark");
  const rest = stage.scene.size > LISTED_MAX ? `; the latest ${LISTED_MAX} are listed` : "";
  byId("listing-count").textContent = marks.length ? `${count} on the board${rest}. Press one to go there and select it.` : "Nothing is on the board.";
  const items = marks.map((mark) => {
    const { operation, features } = mark;
    const what = features?.words ? `${describe(operation)} “${short(features.words)}”` : describe(operation);
    const who = board.isMine(operation.site) ? "you" : (board.others.names.get(operation.site) ?? authorOf(mark));
    const button = html("button", { type: "button" }, html("span", {}, what), html("span", {}, who));
    button.addEventListener("click", () => {
      const key = keyOf(operation);
      const box = stage.scene.boxOf(key);
      if (!box) return;
      view.goTo((box.x0 + box.x1) / 2, (box.y0 + box.y1) / 2);
      editor.select([]);
      editor.point(key);
      if (editor.canEdit && editor.changeable([mark]).length) {
        editor.choose("select");
        editor.select(editor.isLocked(operation) ? withGroups(stage.scene, [key]) : [key]);
      }
      look(true);
    });
    return html("li", {}, button);
  });
  const at = [...byId("listing-items").querySelectorAll("button")].indexOf(/** @type {HTMLButtonElement} */ (document.activeElement));
  byId("listing-items").replaceChildren(...items);
  if (at >= 0) byId("listing-items").querySelectorAll("button")[Math.min(at, items.length - 1)]?.focus();
}
