// <event-log label="…" empty="…">: what happened, newest first, bounded; read politely by screen readers.

import { html } from "../dom.js";
import { timeOfDay } from "../format.js";

const ENTRIES_MAX = 100;

export class EventLog extends HTMLElement {
  #list = html("ol");
  /** What scrolls. A log is no list (ARIA 1.2), so the list is inside of it. */
  #log = html("div", { role: "log", tabindex: 0 }, this.#list);
  #empty = html("p", { class: "event-empty" });

  connectedCallback() {
    if (this.#list.isConnected) return;
    this.#log.setAttribute("aria-label", this.getAttribute("label") ?? "Events");
    this.#empty.textContent = this.getAttribute("empty") ?? "Nothing has happened yet.";
    this.replaceChildren(this.#empty, this.#log);
  }

  /** @param {{text: string, detail?: string, at?: Date, voice?: string}} entry the oldest leaves when there are too many */
  add({ text, detail = "", at = new Date(), voice = "" }) {
    this.#empty.hidden = true;
    const time = html("time", { datetime: at.toISOString() }, timeOfDay(at));
    const item = html("li", { "data-voice": voice || undefined }, time, " ", text);
    if (detail !== "") item.append(" ", html("small", {}, detail));
    this.#list.prepend(item);
    while (this.#list.children.length > ENTRIES_MAX) this.#list.lastElementChild?.remove();
  }
}

customElements.define("event-log", EventLog);
