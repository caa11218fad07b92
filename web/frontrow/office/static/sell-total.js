// The amount that the desk takes. The host works it out, and refuses a sale at any other amount than the one shown.

import { one, setDisabled, write } from "/assets/dom.js";
import { reach } from "/assets/fetch.js";

const PRICED_FIELDS = /^(seat|area-.*|reduction-.*|for_all|method|voucher|form_token)$/s;
const TIMEOUT_MS = 10_000;
/** No sale has this amount, so the host sells nothing while the page shows none. */
const NOT_SHOWN = -1;

/** @typedef {{total: number | null, text: string, note: string}} Quote */

export class Total {
  #form;
  #output = one("#sell-total", HTMLOutputElement);
  #note = one("#sell-note", HTMLElement);
  #button = one("#sell-now", HTMLButtonElement);
  #seen = NOT_SHOWN;
  /** @type {URLSearchParams | null} the fields whose amount is shown, or is being asked for */
  #asked = null;

  /** @param {HTMLFormElement} form */
  constructor(form) {
    this.#form = form;
    form.addEventListener("formdata", ({ formData }) => formData.set("seen_total", String(this.#seen)));
  }

  /** Shows the amount for the form as it is now. The button waits for it. @param {number} places */
  async update(places) {
    const fields = this.#pricedFields();
    if (fields.toString() === this.#asked?.toString()) return;
    this.#asked = fields;
    this.#show({ total: null, text: places ? "…" : "", note: "" });
    setDisabled(this.#button, places > 0);
    if (places === 0) return;
    const quote = await this.#ask(fields);
    if (this.#asked !== fields) return;
    if (quote === null) this.#asked = null;
    this.#show(quote ?? { total: null, text: "", note: this.#form.dataset["noSum"] ?? "" });
    setDisabled(this.#button, false);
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
      const response = await reach(this.#form.action, { method: "POST", body, signal: AbortSignal.timeout(TIMEOUT_MS) });
      return response.ok ? await response.json() : null;
    } catch {
      return null;
    }
  }

  /** @param {Quote} quote */
  #show({ total, text, note }) {
    this.#seen = total ?? NOT_SHOWN;
    write(this.#output, text || "–");
    write(this.#note, note);
  }
}
