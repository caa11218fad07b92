// <verdict-mark verdict="holds|broke|unknown|refused|running|none">: a verdict as shape, word and colour together.

import { html, svg } from "../dom.js";

export const WORDS = /** @type {Record<string, string>} */ ({
  holds: "Passed",
  broke: "Failed",
  unknown: "Unknown",
  refused: "Not run",
  running: "Running",
  none: "Not run yet",
});
const SHAPES = /** @type {Record<string, string>} */ ({
  holds: "M5 12.5l4.5 4.5L19 7.5",
  broke: "M6.5 6.5l11 11 M17.5 6.5l-11 11",
  unknown: "M9 9.2a3 3 0 1 1 4.6 2.5c-1 .7-1.6 1.3-1.6 2.5 M12 17.6v.2",
  refused: "M8 12h8",
  running: "M12 4a8 8 0 0 1 8 8",
  none: "M8 12h8",
});

export class VerdictMark extends HTMLElement {
  static observedAttributes = ["verdict"];

  connectedCallback() {
    this.#draw();
  }

  attributeChangedCallback() {
    if (this.isConnected) this.#draw();
  }

  /** @param {string} verdict */
  set verdict(verdict) {
    this.setAttribute("verdict", verdict);
  }

  get verdict() {
    const verdict = this.getAttribute("verdict") ?? "none";
    return verdict in WORDS ? verdict : "unknown";
  }

  #draw() {
    const shape = svg("svg", { viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: SHAPES[this.verdict] ?? "" }));
    this.dataset.verdict = this.verdict;
    this.replaceChildren(shape, html("span", {}, WORDS[this.verdict] ?? ""));
  }
}

customElements.define("verdict-mark", VerdictMark);
