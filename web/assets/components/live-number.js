// <live-number label="…" unit="…">: a figure off the running process, with where and when it was measured.

import { html, write } from "../dom.js";
import { ago, figure, timeOfDay, toDate } from "../format.js";

/** Screen readers hear a change this long after it, so that a figure that moves each second does not shout. */
const ANNOUNCE_AFTER_MS = 3000;

export class LiveNumber extends HTMLElement {
  #value = html("span", { class: "live-value figure" });
  #unit = html("span", { class: "live-unit" });
  #note = html("span", { class: "live-note", id: `note-${Math.random().toString(36).slice(2)}`, role: "tooltip" });
  #spoken = html("span", { class: "visually-hidden", role: "status" });
  /** @type {Date | null} */
  #measuredAt = null;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #announcing;
  #isBuilt = false;

  connectedCallback() {
    if (this.#isBuilt) return;
    this.#isBuilt = true;
    const label = html("span", { class: "live-label" }, this.getAttribute("label") ?? "");
    const figures = html("span", { class: "live-figure" }, this.#value, this.#unit);
    if (!this.hasAttribute("tabindex")) this.tabIndex = 0;
    this.setAttribute("aria-describedby", this.#note.id);
    this.setAttribute("role", "group");
    const initial = this.textContent?.trim() ?? "";
    this.replaceChildren(figures, label, this.#note, this.#spoken);
    this.#show(initial === "" ? figure(null) : initial);
    this.addEventListener("pointerenter", () => this.#describe());
    this.addEventListener("focus", () => this.#describe());
    this.addEventListener("keydown", (event) => {
      if (event.key === "Escape") this.blur();
    });
    this.#describe();
  }

  /** @param {{value: number | string | null, unit?: string, measured_at?: number | string | null}} measured */
  update({ value, unit, measured_at }) {
    if (!this.#isBuilt) return;
    const text = figure(value);
    const before = this.#value.textContent;
    if (unit !== undefined) this.setAttribute("unit", unit);
    this.#measuredAt = toDate(measured_at);
    this.#show(text);
    if (text === before) return;
    this.#describe();
    if (before !== figure(null) && this.hasAttribute("announce")) this.#announce();
  }

  /** @param {string} text */
  #show(text) {
    write(this.#value, text);
    write(this.#unit, text === figure(null) ? "no data yet" : (this.getAttribute("unit") ?? ""));
  }

  #describe() {
    const label = this.getAttribute("label") ?? "";
    this.#note.textContent =
      this.#measuredAt === null
        ? this.#value.textContent === figure(null)
          ? "not measured yet"
          : "measured by this host"
        : `measured by this host at ${timeOfDay(this.#measuredAt)}, ${ago(this.#measuredAt, new Date())}`;
    this.setAttribute("aria-label", `${label}: ${this.#value.textContent} ${this.#unit.textContent}`.trim());
  }

  #announce() {
    clearTimeout(this.#announcing);
    this.#announcing = setTimeout(() => {
      this.#spoken.textContent = this.getAttribute("aria-label");
    }, ANNOUNCE_AFTER_MS);
  }
}

customElements.define("live-number", LiveNumber);
