// The amount that the desk takes. The host works it out, and refuses a sale at any other amount than the one shown.

import { one, write } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";

const PRICED_FIELDS = /^(seat|area-.*|reduction-.*|for_all|method|voucher|form_token)$/s;
const TIMEOUT_MS = 10_000;

/** @typedef {{total: number | null, text: string, note: string}} Quote */

export class Total {
  #form;
  #output = one("#sell-total", HTMLOutputElement);
  #note = one("#sell-note", HTMLElement);
  /** @type {number | null} A quick clerk may sell before an amount is shown. The order's page has it then. */
  #seen = null;
  /** @type {URLSearchParams | null} the fields whose amount is shown, or is being asked for */
  #asked = null;

  /** @param {HTMLFormElement} form */
  constructor(form) {
    this.#form = form;
    form.addEventListener("formdata", ({ formData }) => formData.set("seen_total", String(this.#seen ?? "")));
  }

  /** Shows the amount for the form as it is now. @param {number} places */
  async update(places) {
    const fields = this.#pricedFields();
    if (fields.toString() === this.#asked?.toString()) return;
    this.#asked = fields;
    this.#show({ total: null, text: places ? "…" : "", note: "" });
    if (places === 0) return;
    const quote = await this.#ask(fields);
    if (this.#asked !== fields) return;
    if (quote === null) this.#asked = null;
    this.#show(quote ?? { total: null, text: "", note: this.#form.dataset.noSum ?? "" });
  }

  #pricedFields() {
    const fields = new URLSearchParams({ quote: "1" });
    for (const [name, value] of new FormData(this.#form)) {
      if (PRICED_FIELDS.test(name)) fields.append(name, String(value));
    }
    return fields;
  }

  /** @param {URLSearchParams} body @returns {Promise<Quote | null>} null without an answer */
  async #ask(body) {
    try {
      const response = await reach(this.#form.action, {
        method: "POST",
        body,
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      return response.ok ? await response.json() : null;
    } catch {
      return null;
    }
  }

  /** @param {Quote} quote */
  #show({ total, text, note }) {
    this.#seen = total;
    write(this.#output, text || "–");
    write(this.#note, note);
  }
}
