// The proof drawer: this page's digest beside everybody's and the server's.

import "/assets/components/verdict-mark.js";
import { html, write } from "/assets/dom.js";
import { byId } from "../page/elements.js";
import { askBoard } from "../page/address.js";
import { certificates } from "./certificates.js";
import { setUpFaults } from "./faults.js";

/** @typedef {import("../editor/editor_state.js").EditorState} EditorState */
/** @typedef {{who: string, rev: number, digest: string}} Row */
/** @typedef {ReturnType<typeof import("../page/address.js").placeOf>} Place */

const ASK_EVERY_MS = 1000;

export class Proof {
  #board;
  /** The server's digest at the revision that this page had when it asked. @type {Row | null} */
  #server = null;
  #drawer = byId("proof");
  #opener = byId("open-proof");

  /** @param {EditorState} editor @param {Place} place */
  constructor(editor, place) {
    this.#board = editor.board;
    byId("close-proof").addEventListener("click", () => this.toggle(false));
    this.#drawer.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.toggle(false);
    });
    if (document.getElementById("faults")) setUpFaults(editor, place);
    certificates(editor);
    for (const type of ["change", "people"]) this.#board.addEventListener(type, () => this.draw());
    setInterval(() => void this.#ask(), ASK_EVERY_MS);
  }

  draw() {
    if (this.#drawer.hidden) return;
    const { replica, others, reports, me } = this.#board;
    const mine = { who: "This page", rev: replica.rev, digest: replica.saved.digest };
    /** @type {Row[]} */
    const rows = this.#server ? [this.#server] : [];
    for (const [number, { rev, digest }] of reports) {
      const person = others.people.get(number);
      if (number !== me && person) rows.push({ who: person.name, rev, digest });
    }
    const verdicts = rows.map((row) => match(mine, row));
    byId("digests").replaceChildren(rowOf(mine, "", ""), ...rows.map((row, at) => rowOf(row, verdicts[at] ?? "", words(mine, row))));
    byId("operations").textContent = String(replica.saved.size - Number(replica.isLean));
    byId("unsaved").textContent = String(replica.unsaved.length);
    const isKept = this.#board.outbox?.isKept;
    byId("kept").textContent = isKept ? "This browser stores them until they are saved." : "This browser cannot store them, so keep the page open.";
    this.#judge(mine, rows.length, verdicts);
  }

  /** @param {Row} mine @param {number} count @param {string[]} verdicts */
  #judge(mine, count, verdicts) {
    const differing = verdicts.filter((verdict) => verdict === "differs").length;
    const waiting = verdicts.filter((verdict) => verdict === "other").length;
    let verdict = "holds";
    let said = `${count + 1} copies, one digest at revision ${mine.rev}.`;
    if (differing) [verdict, said] = ["broke", `${differing} of ${count + 1} copies differ at the same revision.`];
    else if (!count) [verdict, said] = ["none", "No other copy to compare with."];
    else if (waiting) [verdict, said] = ["running", `${waiting} of ${count + 1} copies are at another revision.`];
    const mark = byId("verdict");
    if (mark.getAttribute("verdict") !== verdict) mark.setAttribute("verdict", verdict);
    write(byId("verdict-words"), said);
  }

  async #ask() {
    const { replica, link } = this.#board;
    if (this.#drawer.hidden || link.state !== "live") {
      this.#server = null;
      this.draw();
      return;
    }
    try {
      const { data } = await askBoard(this.#board);
      document.getElementById("kill")?.toggleAttribute("hidden", !data.may_crash);
      let server = { rev: data.rev, digest: data.digest };
      if (data.rev > replica.rev && Object.values(link.faults).every((on) => !on)) {
        server = (await askBoard(this.#board, `/digests/${replica.rev}`)).data;
      }
      this.#server = { who: "Server", ...server };
    } catch {
      this.#server = null;
    }
    this.draw();
  }

  /** Opens the drawer, or closes it. */
  toggle(isOpen = this.#drawer.hidden === true) {
    this.#drawer.hidden = !isOpen;
    this.#opener.setAttribute("aria-expanded", String(isOpen));
    (isOpen ? byId("close-proof") : this.#opener.offsetParent ? this.#opener : byId("open-menu")).focus();
    this.draw();
    void this.#ask();
  }
}

/** @param {Row} mine @param {Row} row */
const match = (mine, row) => (row.rev !== mine.rev ? "other" : row.digest === mine.digest ? "same" : "differs");

/** @param {Row} mine @param {Row} row */
function words(mine, row) {
  const kind = match(mine, row);
  if (kind === "same") return "✓ same";
  if (kind === "differs") return "✗ differs";
  const apart = Math.abs(row.rev - mine.rev);
  return row.rev > mine.rev ? `${apart} ahead` : `${apart} behind`;
}

/** @param {Row} row @param {string} kind @param {string} said */
function rowOf({ who, rev, digest }, kind, said) {
  return html(
    "tr",
    { "data-match": kind, "data-digest": digest },
    html("td", {}, who),
    html("td", { class: "number" }, String(rev)),
    html("td", { title: digest }, `${digest.slice(0, 12)}…`),
    html("td", {}, said),
  );
}
