// <problem-note>: a failure told to a person: what happened, what the host said, what to do next.

import { html } from "../dom.js";
import { explain, Problem } from "../fetch.js";
import { followPlugin, RUNNING } from "../overview.js";

export class ProblemNote extends HTMLElement {
  /** @type {unknown} what `report` showed last */
  #reported = null;
  /** Whether the plugin of `watchPlugin` runs. */
  isPluginUp = true;

  connectedCallback() {
    this.setAttribute("role", "alert");
    if (this.childElementCount === 0) this.hidden = true;
  }

  /** @param {unknown} error null takes the note away */
  show(error) {
    this.hidden = error === null;
    if (error === null) return this.replaceChildren();
    const { headline, detail, next } = explain(error);
    const rest = [detail, next].filter((words) => words !== "").join(" ");
    this.replaceChildren(html("strong", {}, headline), html("p", {}, rest));
    if (error instanceof Problem && error.errors.length > 0) {
      const items = error.errors.map(({ field, message }) => html("li", {}, html("code", {}, field), ` ${message}`));
      this.append(html("ul", {}, ...items));
    }
  }

  /**
   * Shows an error unless it repeats the last report, which a screen reader would say again.
   * @param {unknown} error null takes the note away
   */
  report(error) {
    if (error instanceof Problem && this.#reported instanceof Problem && error.detail === this.#reported.detail) return;
    this.#reported = error;
    this.show(error);
  }

  /**
   * Reports a plugin's outages, and takes the note away when the plugin is back.
   * @param {string} plugin
   * @param {string} name what the note calls it
   * @param {(isBack: boolean) => void} onState
   */
  watchPlugin(plugin, name, onState) {
    followPlugin(plugin, (state, reason) => {
      const isBack = !this.isPluginUp && RUNNING.has(state);
      this.isPluginUp = RUNNING.has(state);
      if (!this.isPluginUp) this.reportOutage(name, state, reason);
      else if (isBack && this.showsOutage) this.report(null);
      onState(isBack);
    });
  }

  /** Reports that a plugin does not run. @param {string} name @param {string} state @param {string} reason */
  reportOutage(name, state, reason) {
    this.report(new Problem({ kind: "http", status: 503, detail: `${name} is ${state}${reason === "" ? "" : `: ${reason}`}.` }));
  }

  /** Whether the last report was a 503. A plugin's return takes only such a note away. */
  get showsOutage() {
    return this.#reported instanceof Problem && this.#reported.status === 503;
  }
}

customElements.define("problem-note", ProblemNote);
