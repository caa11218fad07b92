// The logs side by side: a column a node, a cell an entry, coloured by term; what differs from the leader's log is marked.

import { html, one } from "/assets/dom.js";
import { isApart, reference } from "./divergence.js";
import { OWN_WRITE } from "../ring/routine.js";

/** @typedef {import("../model.js").Model} Model */
/** @typedef {import("./divergence.js").Column & {id: number, commit: number, snapshot: number, state: string}} Column */

const HUES = 6;

export class Logs {
  #table = one("#logs", HTMLTableElement);
  #said = one("#logs-apart", HTMLElement);
  #wantsProgress = one("#show-progress", HTMLInputElement);
  #shown = "";

  /** @param {Model} model */
  show(model) {
    const columns = [...model.nodes]
      .sort(([a], [b]) => a - b)
      .map(([id, { last, commit, snapshot, log, state }]) => ({ id, last, commit, snapshot, log, state, isLeader: id === model.leader }));
    // The style sheet keeps room for this many rows, so that nothing below moves.
    const rowCount = Number(getComputedStyle(this.#table).getPropertyValue("--rows"));
    const progress = this.#wantsProgress.checked ? (model.nodes.get(model.leader)?.progress ?? {}) : null;
    const key = JSON.stringify([rowCount, columns, progress]);
    if (key === this.#shown) return;
    this.#shown = key;
    const truth = reference(columns);
    // The first difference stays in view, below the last entry that all share.
    const differing = columns.flatMap(({ log }) => log.filter((entry) => isApart(entry, truth)).map(([index]) => index));
    const newest = Math.max(rowCount, Math.min(Math.max(...columns.map(({ last }) => last)), Math.min(...differing) + rowCount - 2));
    const head = html(
      "tr",
      {},
      html("th", { scope: "col", class: "number" }, "no."),
      ...columns.map(({ id, isLeader, state }) => html("th", { scope: "col", class: isLeader && "leads", "data-state": state }, `n${id}`, html("span", {}, isLeader ? " leads" : state === "up" ? "" : ` ${state}`))),
    );
    const rows = [];
    let apart = 0;
    for (let index = newest - rowCount + 1; index <= newest; index += 1) {
      const cells = columns.map((column) => cell(column, index, truth, rows.length === 0));
      apart += cells.filter((each) => each.classList.contains("is-apart")).length;
      rows.push(html("tr", {}, html("th", { scope: "row", class: "number" }, String(index)), ...cells));
    }
    const body = this.#table.tBodies[0];
    if (body !== undefined && this.#table.tHead?.rows[0]?.isEqualNode(head)) replaceRows(body, rows);
    else this.#table.replaceChildren(html("thead", {}, head), html("tbody", {}, ...rows));
    this.#table.deleteTFoot();
    if (progress !== null) this.#table.append(progressRows(columns, progress));
    const words = apart === 0 ? "The entries shown agree." : `${apart} entr${apart === 1 ? "y differs" : "ies differ"} from the ${truth?.isLeader ? "leader’s" : "newest"} log (marked ≠).`;
    if (this.#said.textContent !== words) this.#said.textContent = words;
  }
}

/**
 * @param {Column[]} columns
 * @param {Record<number, [number, number]>} progress
 */
function progressRows(columns, progress) {
  const rows = ["nextIndex", "matchIndex"].map((name, place) => {
    const cells = columns.map(({ id }) => html("td", {}, String(progress[id]?.[place] ?? "–")));
    return html("tr", {}, html("th", { scope: "row", class: "number" }, name), ...cells);
  });
  return html("tfoot", {}, ...rows);
}

/**
 * Keeps the rows that are unchanged, so that the browser styles and measures only the new ones.
 * @param {HTMLTableSectionElement} body
 * @param {HTMLTableRowElement[]} rows
 */
function replaceRows(body, rows) {
  for (const old of [...body.rows]) if (!rows.some((row) => row.isEqualNode(old))) old.remove();
  for (const [at, row] of rows.entries()) if (!row.isEqualNode(body.rows[at] ?? null)) body.insertBefore(row, body.rows[at] ?? null);
}

/**
 * @param {Column} column
 * @param {number} index
 * @param {Column | undefined} truth
 * @param {boolean} isFirstRow
 */
function cell({ commit, snapshot, log, last }, index, truth, isFirstRow) {
  const entry = log.find(([at]) => at === index);
  const classes = index === commit ? ["commit-line"] : [];
  if (entry === undefined) {
    const words = index <= snapshot ? "snapshot" : isFirstRow && last > 0 && last < index ? `up to ${last}` : "";
    return html("td", { class: [...classes, "faint"].join(" ") }, words);
  }
  const [, term, , text] = entry;
  const isCommitted = index <= commit;
  const apart = isApart(entry, truth);
  classes.push("entry", `term-${term % HUES}`, isCommitted ? "is-committed" : "is-open", apart ? "is-apart" : "");
  const title = `entry ${index} of term ${term}: ${text}${isCommitted ? "" : " (not known to be committed)"}${apart ? ` (differs from the ${truth?.isLeader ? "leader’s" : "newest"} log)` : ""}`;
  return html("td", { class: classes.filter(Boolean).join(" "), title }, html("b", {}, apart ? `≠${term}` : String(term)), " ", html("span", {}, ...shortened(text)));
}

/**
 * An entry's text for its cell: "x=1" for "put guest-3fa2c1/x=1". The lab's own writes get none, so that a visitor's stand out.
 * @param {string} text
 */
function shortened(text) {
  // A phone's cell has room for one word.
  if (text === "new term") return ["new", html("span", { class: "wide-only" }, " term")];
  return OWN_WRITE.test(text) ? [] : [text.replace(/^put (guest-\w+\/)?/, "")];
}
