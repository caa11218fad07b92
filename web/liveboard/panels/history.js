// The history bar: shows, replays and restores earlier revisions.

import "/assets/components/verdict-mark.js";
import { one, write } from "/assets/dom.js";
import { revisionsOf, withArchived } from "../client/archive.js";
import { History } from "../client/history.js";
import { describe } from "../page/describe.js";
import { byId, fieldById } from "../page/elements.js";
import { askBoard } from "../page/address.js";
import { namesOfSites, sitesLosingWork } from "../editor/later_work.js";
import { restoreRevision } from "../editor/restore_revision.js";

/** @typedef {import("../page/commands.js").App} App */

const FILM_MS_LEAST = 4000;
const FILM_MS_MOST = 30_000;
const FILM_MS_A_REVISION = 180;
const ASK_AFTER_MS = 250;
const WHEN = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });
const GONE = "Part of this revision is gone: the server no longer has some objects that were deleted long ago, or before the owner deleted the history.";
const NOT_LOADED = "Part of this revision is missing, because the server does not answer. Open History again later.";

/** Opens the bar of time. @param {App} app @param {number} [rev] to show first, instead of the latest */
export async function showHistory(app, rev) {
  const { editor, frame } = app;
  if ("travel" in frame.dataset) return;
  const { replica, role } = editor.board;
  if (role === 0 || editor.board.hasEnded) return editor.say("History needs an edit link that works.");
  try {
    if (!replica.history) editor.say("Loading the history …");
    const entries = await revisionsOf(editor.board);
    if (entries.length === 0) return editor.say("Nothing has happened here yet.");
    const whole = await withArchived(editor.board, entries).catch(() => null);
    if (!("travel" in frame.dataset)) new HistoryBar(app, new History(whole ?? entries), whole ? GONE : NOT_LOADED).start(rev);
  } catch {
    editor.say("The server does not answer just now, and this page does not have the history.");
  }
}

class HistoryBar {
  #app;
  #history;
  #gapWords;
  #rev = 0;
  #film = 0;
  #asking = 0;
  /** The first revision of each minute, with its Unix time. @type {{rev: number, at: number}[]} */
  #times = [];
  #end = new AbortController();

  /** @param {App} app @param {History} history @param {string} gapWords why a revision is partial */
  constructor(app, history, gapWords) {
    this.#gapWords = gapWords;
    this.#app = app;
    this.#history = history;
  }

  /** @param {number} [rev] */
  start(rev = Infinity) {
    const { frame, editor, pointers } = this.#app;
    pointers.cancel();
    editor.select([]);
    editor.isReadOnly = true;
    frame.dataset.travel = "on";
    byId("travel").hidden = false;
    const { signal } = this.#end;
    fieldById("travel-rev").addEventListener("input", () => {
      this.#stop();
      this.#go(Number(fieldById("travel-rev").value));
    }, { signal });
    byId("travel-play").addEventListener("click", () => (this.#film ? this.#pause() : this.#play()), { signal });
    byId("travel-close").addEventListener("click", () => this.#close(), { signal });
    byId("travel-restore").addEventListener("click", () => this.#restore(), { signal });
    byId("travel").addEventListener("keydown", (/** @type {KeyboardEvent} */ event) => {
      if (event.key === "Escape") this.#close();
    }, { signal });
    editor.board.addEventListener("change", () => this.#grow(), { signal });
    editor.board.addEventListener("arrived", () => this.#warn(), { signal });
    editor.board.addEventListener("bye", (event) => /** @type {CustomEvent} */ (event).detail.retryMs === 0 && this.#close(), { signal });
    this.#grow();
    this.#go(rev);
    fieldById("travel-rev").focus();
    void this.#loadTimes();
  }

  async #loadTimes() {
    const { editor } = this.#app;
    try {
      const { data } = await askBoard(editor.board, "/times");
      this.#times = [...data.times, ...this.#times];
      if (!this.#end.signal.aborted) this.#showTime();
    } catch {
      editor.say("History has no dates just now, because the server did not send them.");
    }
  }

  #showTime() {
    const time = this.#times.findLast(({ rev }) => rev <= this.#rev);
    const when = time ? WHEN.format(1000 * time.at) : "";
    byId("travel-when").textContent = when;
    fieldById("travel-rev").setAttribute("aria-valuetext", `revision ${this.#rev} of ${this.#history.length}${when && `, ${when}`}`);
  }

  /** The board grows while one looks back. */
  #grow() {
    const { replica } = this.#app.editor.board;
    const fresh = replica.history?.slice(this.#history.length) ?? [];
    if (fresh.length) this.#times.push({ rev: this.#history.length + 1, at: Date.now() / 1000 });
    for (const entry of fresh) this.#history.push(entry);
    fieldById("travel-rev").max = String(this.#history.length);
    byId("travel-of").textContent = String(this.#history.length);
  }

  /** @param {number} rev */
  #go(rev) {
    const { editor, look } = this.#app;
    const { rev: at, digest, picture, operation, isPartial } = this.#history.at(rev);
    const { stage, board } = editor;
    stage.become(picture);
    editor.past = picture;
    editor.dispatchEvent(new Event("revision"));
    this.#rev = at;
    fieldById("travel-rev").value = String(at);
    this.#showTime();
    byId("travel-at").textContent = String(at);
    const who = operation ? (board.isMine(operation.site) ? "You" : (board.others.names.get(operation.site) ?? "")) : "";
    byId("travel-what").textContent = operation ? `${who ? `${who}: ` : ""}${describe(operation)}` : "the empty board";
    byId("travel-gap").textContent = isPartial ? this.#gapWords : "";
    this.#warn();
    byId("travel-digest").textContent = `${digest.slice(0, 12)}…`;
    byId("travel-digest").title = digest;
    byId("travel-verdict").setAttribute("verdict", "none");
    clearTimeout(this.#asking);
    if (!this.#film) this.#asking = setTimeout(() => void this.#compare(at, digest), ASK_AFTER_MS);
    look(false);
  }

  /** Says whose work a Restore of the shown revision would take back. */
  #warn() {
    const { board } = this.#app.editor;
    const sites = this.#film ? new Set() : sitesLosingWork(board, this.#history, this.#rev);
    write(byId("travel-warning"), sites.size ? `Restoring this takes back later work by ${namesOfSites(board, sites)}.` : "");
  }

  /** The server has its own word on the digest at that revision. @param {number} rev @param {string} digest */
  async #compare(rev, digest) {
    const { editor } = this.#app;
    try {
      const { data } = await askBoard(editor.board, `/digests/${rev}`);
      if (this.#rev === rev) byId("travel-verdict").setAttribute("verdict", data.digest === digest ? "holds" : "broke");
    } catch {
      if (this.#rev === rev) byId("travel-verdict").setAttribute("verdict", "unknown");
    }
  }

  #play() {
    const first = this.#rev === this.#history.length ? 0 : this.#rev;
    const count = this.#history.length - first;
    const lasts = Math.min(Math.max(count * FILM_MS_A_REVISION, FILM_MS_LEAST), FILM_MS_MOST);
    const began = performance.now();
    const step = () => {
      const rev = first + Math.round(((performance.now() - began) / lasts) * count);
      if (rev >= this.#history.length) this.#stop();
      else this.#film = requestAnimationFrame(step);
      if (rev !== this.#rev) this.#go(Math.min(rev, this.#history.length));
    };
    this.#film = requestAnimationFrame(step);
    this.#say("Pause");
  }

  #pause() {
    this.#stop();
    this.#warn();
  }

  #stop() {
    cancelAnimationFrame(this.#film);
    this.#film = 0;
    this.#say("Play");
  }

  /** @param {string} what the button does */
  #say(what) {
    const button = byId("travel-play");
    button.title = what;
    one("span", HTMLElement, button).textContent = what;
    one("path", SVGPathElement, button).setAttribute("d", what === "Play" ? "M8 5.5v13l10.5-6.5z" : "M8.5 5.5v13M15.5 5.5v13");
  }

  #restore() {
    this.#close();
    void restoreRevision(this.#app.editor, this.#history, this.#rev, this.#gapWords);
  }

  #close() {
    this.#stop();
    this.#end.abort();
    clearTimeout(this.#asking);
    const { frame, editor, look } = this.#app;
    const { stage, board } = editor;
    delete frame.dataset.travel;
    editor.isReadOnly = false;
    editor.past = null;
    byId("travel").hidden = true;
    stage.become(board.replica.picture);
    look(false);
    byId("above").focus();
  }
}
