// One system on the API page: a heading that opens to its operations.

import { html, write } from "/assets/dom.js";
import { matches } from "./filter.js";
import { prose, renderOperation } from "./operation.js";

export class System {
  #names;
  #rows;
  #count = html("span", { class: "system-count figure" });
  #list;
  #toggle;

  /**
   * @param {any} api
   * @param {{name: string, title: string, summary: string, colour?: string}} about
   * @param {import("./openapi.js").ApiOperation[]} operations
   * @param {import("./access.js").Caller} caller
   */
  constructor(api, { name, title, summary, colour }, operations, caller) {
    this.name = name;
    this.#names = `${name} ${title}`;
    this.#rows = operations.map((operation) => ({ operation, element: renderOperation(api, operation, caller) }));
    this.#list = html("div", {}, ...this.#rows.map(({ element }) => element));
    this.#toggle = html("button", { type: "button" }, title, " ", this.#count);
    this.#toggle.addEventListener("click", () => this.expand(Boolean(this.#list.hidden)));
    const words = html("p", { class: "small soft" }, ...prose(summary));
    const head = html("div", { class: "system-head" }, html("h2", {}, this.#toggle), words);
    this.element = html("section", { class: "api-group", id: name, "data-voice": colour }, head, this.#list);
  }

  get size() {
    return this.#rows.length;
  }

  /** @param {boolean} isOpen */
  expand(isOpen) {
    this.#list.hidden = !isOpen;
    this.#toggle.setAttribute("aria-expanded", String(isOpen));
  }

  /**
   * Hides the operations that do not fit, and the whole system if none does.
   * @param {string} filter
   * @returns {number} how many fit
   */
  filter(filter) {
    for (const { operation, element } of this.#rows) element.hidden = !matches(operation, this.#names, filter);
    const shown = this.#rows.filter(({ element }) => !element.hidden).length;
    write(this.#count, shown === this.size ? String(shown) : `${shown} of ${this.size}`);
    this.element.hidden = shown === 0;
    return shown;
  }

  /**
   * The system itself, or the operation with this id.
   * @param {string} id
   * @returns {HTMLElement | undefined}
   */
  find(id) {
    return id === this.name ? this.element : this.#rows.find(({ element }) => element.id === id)?.element;
  }
}
