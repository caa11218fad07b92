// <copy-text><pre>…</pre></copy-text>: a text with a button that copies it. `data-origin` is this site's address in it,
// as the host knows it; behind a proxy the browser knows better.

import { button } from "../dom.js";

const RESET_AFTER_MS = 2000;

export class CopyText extends HTMLElement {
  #button = button("Copy", () => this.#copy(), { class: "button button-small copy-button" });

  connectedCallback() {
    if (this.#button.isConnected) return;
    this.append(this.#button);
    const pre = this.querySelector("pre");
    if (pre !== null) {
      // It scrolls where it does not fit, which arrow keys do once it has the focus.
      pre.tabIndex = 0;
      pre.setAttribute("role", "group");
      pre.setAttribute("aria-label", "Text to copy");
    }
    const { origin } = this.dataset;
    if (origin !== undefined && origin !== location.origin) this.text = this.text.replaceAll(origin, location.origin);
  }

  get text() {
    return this.querySelector("pre")?.textContent?.trim() ?? "";
  }

  set text(text) {
    const pre = this.querySelector("pre");
    if (pre !== null) pre.textContent = text;
  }

  async #copy() {
    try {
      await navigator.clipboard.writeText(this.text);
      this.#button.textContent = "Copied";
    } catch {
      // No clipboard outside a secure context: mark the text, so that one key does it.
      const pre = this.querySelector("pre");
      if (pre !== null) getSelection()?.selectAllChildren(pre);
      this.#button.textContent = "Selected: press Ctrl+C";
    }
    setTimeout(() => {
      this.#button.textContent = "Copy";
    }, RESET_AFTER_MS);
  }
}

customElements.define("copy-text", CopyText);
