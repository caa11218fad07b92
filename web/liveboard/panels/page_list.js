// The list of pages. Everybody can go to a page, and editors can move, insert and delete pages.

import { button, html, setDisabled } from "/assets/dom.js";
import { deletePage, insertPage, movePage } from "../editor/page_edits.js";
import { coveredBy, differingLabelOf, nameOf, withParents } from "../geometry/page_order.js";
import { panel, stylesLoaded } from "../meeting/widgets.js";
import { NO_PAGES } from "../page/pager.js";
import { pagerOf, pageStyles } from "./page_bar.js";
import { present } from "./presentation.js";

/** @typedef {import("../page/commands.js").App} App */
/** @typedef {import("../geometry/page_order.js").Page} Page */

const KEY_STEPS = /** @type {Record<string, number>} */ ({
  ArrowUp: -1,
  ArrowDown: 1,
  PageUp: -10,
  PageDown: 10,
  Home: -Infinity,
  End: Infinity,
});

/** They load with this module, so that an offline board has them. */
const allStyles = Promise.all([stylesLoaded, pageStyles()]);

/** @type {PageList | undefined} */
let shared;

/** @param {App} app */
export async function showPageList(app) {
  await allStyles;
  shared ??= new PageList(app);
  shared.open();
}

class PageList {
  #app;
  #pager;
  #panel;
  #list = html("ol", { id: "page-list" });
  #empty = html("p", { class: "small soft" }, NO_PAGES);
  /** The pages that the rows show. @type {Page[]} */
  #listed = [];
  #edits = [
    button("Move up", () => this.#move(-1), { "data-repeats": true }),
    button("Move down", () => this.#move(1), { "data-repeats": true }),
    button("Insert blank page", () => this.#insert()),
    button("Delete page", () => this.#delete()),
  ];
  #present = button("Present from here", () => present(this.#app, this.#pager.current?.key));
  #actions = html("div", { class: "page-actions", role: "group" }, ...this.#edits, this.#present);

  /** @param {App} app */
  constructor(app) {
    this.#app = app;
    this.#pager = pagerOf(app);
    this.#panel = panel(app, "Pages", this.#empty, this.#list, this.#actions);
    this.#list.parentElement?.classList.add("page-panel");
    for (const edit of this.#edits) edit.classList.add("page-edit");
    this.#list.addEventListener("keydown", (event) => this.#walk(event));
    this.#pager.addEventListener("change", () => this.#show());
  }

  open() {
    this.#panel.open();
    this.#show();
    this.#currentRow?.focus();
  }

  get #currentRow() {
    return this.#list.children[(this.#pager.current?.number ?? 0) - 1]?.querySelector("button");
  }

  #show() {
    if (this.#list.parentElement?.hidden) return;
    const { pages, current } = this.#pager;
    const hadFocus = this.#list.contains(document.activeElement);
    if (pages !== this.#listed) this.#list.replaceChildren(...pages.map((page) => this.#rowOf(page)));
    this.#listed = pages;
    this.#empty.hidden = pages.length > 0;
    this.#actions.setAttribute("aria-label", current ? `Page ${current.number}` : "Page");
    for (const action of [...this.#edits, this.#present]) setDisabled(action, !current);
    // Only the current row is a stop of the Tab key. The arrow keys reach the others.
    const before = this.#list.querySelector("[aria-current]");
    before?.removeAttribute("aria-current");
    before?.setAttribute("tabindex", "-1");
    const row = this.#currentRow;
    row?.setAttribute("aria-current", "page");
    row?.setAttribute("tabindex", "0");
    row?.scrollIntoView({ block: "nearest" });
    if (hadFocus) row?.focus();
  }

  /** @param {Page} page */
  #rowOf(page) {
    const { pages } = this.#pager;
    const covered = coveredBy(page, pages);
    const row = button(html("b", {}, String(page.number)), () => this.#pager.goTo(page.key), {
      class: "page-row",
      tabindex: -1,
    });
    // The row starts with the page's number, so the label stands alone.
    row.append(" ", html("bdi", {}, differingLabelOf(page) || nameOf(page)));
    const firstPages = pages.filter((each) => each.document?.[0] === each);
    const documentNumber = firstPages.findIndex((first) => first.document === page.document) + 1;
    const remarks = [];
    if (documentNumber && firstPages.length > 1) remarks.push(`PDF ${documentNumber}`);
    if (covered) remarks.push(`overlaps number ${covered.number}`);
    if (remarks.length) row.append(" ", html("small", {}, remarks.join(", ")));
    row.style.setProperty("--depth", String(withParents(page.parent).length));
    return html("li", {}, row);
  }

  /** @param {KeyboardEvent} event */
  #walk(event) {
    const { pages, current } = this.#pager;
    const step = KEY_STEPS[event.key];
    if (!step || !current) return;
    event.preventDefault();
    const number = Math.min(Math.max(current.number + step, 1), pages.length);
    this.#pager.goTo(pages[number - 1]?.key ?? "");
  }

  /** The page to edit. The board itself refuses an edit that its rules forbid. */
  #pageToEdit() {
    const { editor, pointers } = this.#app;
    if (editor.isReadOnly) return editor.say("This view of the board cannot be changed.");
    pointers.finish();
    return this.#pager.current;
  }

  /** @param {1 | -1} step */
  #move(step) {
    const page = this.#pageToEdit();
    if (!page) return;
    movePage(this.#app.editor, page.key, step);
    this.#pager.goTo(page.key);
  }

  #insert() {
    const page = this.#pageToEdit();
    const made = page && insertPage(this.#app.editor, page.key);
    if (made) this.#pager.goTo(made);
  }

  #delete() {
    const page = this.#pageToEdit();
    if (!page) return;
    deletePage(this.#app.editor, page.key);
    const { pages } = this.#pager;
    this.#pager.goTo(pages[Math.min(page.number, pages.length) - 1]?.key ?? "");
  }
}
