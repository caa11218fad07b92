// The previous and next page, and the page number, which opens the list. The bar shows while the board has pages.

import { button, html, icon, one, setDisabled, write } from "/assets/dom.js";
import { PageFollowers } from "../editor/page_followers.js";
import { differingLabelOf, nameOf } from "../geometry/page_order.js";
import { recall, remember } from "../page/address.js";
import { loadStyle } from "../page/elements.js";
import { Pager } from "../page/pager.js";
import { isTyping } from "../page/shortcuts.js";

/** @typedef {import("../page/commands.js").App} App */

const STEPS = /** @type {Record<string, number>} */ ({ PageUp: -1, PageDown: 1 });

export const pageStyles = () => loadStyle(new URL("../styles/pages.css", import.meta.url));

/** @type {Pager | undefined} */
let shared;

/** The board's pager. The first call adds the bar. @param {App} app */
export function pagerOf(app) {
  if (shared) return shared;
  shared = new Pager(app);
  const item = `liveboard-ties-${app.place.room}`;
  const shelf = { read: () => recall(item), write: (/** @type {string} */ text) => remember(item, text) };
  new PageFollowers(app.editor, shared, () => app.pointers.finish(), shelf);
  void addBar(app, shared);
  turnByKeys(app, shared);
  return shared;
}

/** A button that shows only an icon. @param {string} label @param {string} path @param {() => unknown} action */
export function iconButton(label, path, action) {
  return button(icon(path), action, { class: "tool", "aria-label": label, title: label, "data-repeats": true });
}

/** @param {App} app @param {Pager} pager */
async function addBar(app, pager) {
  await pageStyles();
  const previous = iconButton("Previous page", "M14.5 6l-6 6 6 6", () => pager.turn(-1));
  const next = iconButton("Next page", "M9.5 6l6 6-6 6", () => pager.turn(1));
  const openList = () => import("./page_list.js").then(({ showPageList }) => showPageList(app));
  const number = button("", openList, { class: "tool page-number", id: "page-number" });
  const spoken = html("span", { class: "visually-hidden", "aria-live": "polite" });
  const bar = html(
    "div",
    { id: "page-bar", role: "group", "aria-label": "Turn pages" },
    previous,
    number,
    next,
    spoken,
  );
  one("#keep", HTMLElement).before(bar);

  function show() {
    const { current, pages } = pager;
    bar.hidden = !current;
    if (!current) return;
    const position = `${current.number} / ${pages.length}`;
    write(number, position);
    write(spoken, nameOf(current));
    const label = differingLabelOf(current);
    if (label) number.dataset.label = `labelled ${label}`;
    else delete number.dataset.label;
    number.title = `${nameOf(current)}. Press to list all pages.`;
    number.setAttribute("aria-label", `${position}, list the pages`);
    setDisabled(previous, current.number === 1);
    setDisabled(next, current.number === pages.length);
  }

  pager.addEventListener("change", show);
  show();
}

/** With a selection, these keys bring it to the front or the back. @param {App} app @param {Pager} pager */
function turnByKeys({ editor }, pager) {
  addEventListener("keydown", (event) => {
    const step = STEPS[event.key];
    if (!step || !pager.current || editor.selected.size || event.ctrlKey || event.metaKey || event.altKey) return;
    const isInPanel = event.target instanceof Element && event.target.closest(".panel");
    if (!isInPanel && !isTyping(event.target)) pager.turn(step);
  });
}
