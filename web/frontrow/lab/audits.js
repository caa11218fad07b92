// The invariants of the venue, with when they were last counted; asked for anew while somebody looks.

import { VerdictMark } from "/assets/components/verdict-mark.js";
import { html, one, whileDisabled } from "/assets/dom.js";
import { inWords, requestJson } from "/assets/fetch.js";
import { ago, span, timeOfDay, toDate } from "/assets/format.js";

const URL = "/api/frontrow/invariants";
const ASK_EVERY_MS = 10_000;
const TICK_MS = 1000;

export class Audits {
  #verdict = one("#audit-verdict", VerdictMark);
  #words = one("#audit-words", HTMLElement);
  #button = one("#audit-now", HTMLButtonElement);
  #list = one("#audit-list", HTMLOListElement);
  /** @type {any} */
  #audit = null;
  #keepWordsUntil_ms = 0;

  constructor() {
    this.#button.addEventListener("click", () => whileDisabled(this.#button, () => this.#count()));
    this.#button.disabled = false;
    setInterval(() => {
      if (this.#isSeen) void this.#ask();
    }, ASK_EVERY_MS);
    setInterval(() => {
      if (this.#isSeen) this.#tell();
    }, TICK_MS);
    void this.#ask();
  }

  /** @param {any} audit a document of the API */
  show(audit) {
    if (audit.id === this.#audit?.id) return;
    this.#audit = audit;
    this.#verdict.verdict = audit.verdict;
    this.#list.replaceChildren(...audit.invariants.map(item));
    this.#tell();
  }

  get #isSeen() {
    return document.visibilityState === "visible" && this.#list.offsetParent !== null;
  }

  #tell() {
    if (this.#audit === null || performance.now() < this.#keepWordsUntil_ms) return;
    const at = toDate(this.#audit.checked_at);
    this.#words.textContent = `Counted at ${timeOfDay(at)}, ${ago(at, new Date())} (${this.#audit.cause}), in ${span(this.#audit.elapsed_ms)} of SQL. The host also counts by itself, at intervals.`;
  }

  async #ask() {
    try {
      const { data } = await requestJson(`${URL}?limit=1`);
      if (data.audits.length > 0) this.show(data.audits[0]);
    } catch {
      // What was counted last stands, with its time.
    }
  }

  async #count() {
    this.#words.textContent = "Counting …";
    this.#keepWordsUntil_ms = Infinity;
    try {
      const { data } = await requestJson(URL, { method: "POST", body: {}, timeout_ms: 60_000 });
      this.#keepWordsUntil_ms = 0;
      this.show(data);
    } catch (error) {
      this.#words.textContent = inWords(error);
      this.#keepWordsUntil_ms = performance.now() + ASK_EVERY_MS;
    }
  }
}

/** @param {any} invariant */
function item({ holds, statement, found, expected }) {
  const mark = html("verdict-mark", { verdict: holds === null ? "unknown" : holds ? "holds" : "broke" });
  return html("li", { "data-holds": String(holds) }, mark, html("p", {}, statement), html("p", { class: "found" }, `found ${found ?? "some"}, expected ${expected}`));
}
