// Strategies side by side: starts a comparison and fills the table as each strategy ends.

import { html, one, whileDisabled, write } from "/assets/dom.js";
import { inWords, requestJson } from "/assets/fetch.js";
import { count, span } from "/assets/format.js";
import { Stream } from "/assets/stream.js";
import { strategyRow } from "./rows.js";

const URL = "/api/frontrow/comparisons";
const STRATEGIES = 8;
/** One strategy may take so long before the next report. */
const SILENCE_MS = 60_000;
/** A visitor waits in line for up to 30 s before the comparison begins. */
const TURN_MS = 45_000;

export class Comparison {
  #form = one("#compare", HTMLFormElement);
  #button = one("#compare button", HTMLButtonElement);
  #words = one("#compared", HTMLElement);
  #body = one("#strategies tbody", HTMLTableSectionElement);

  #onLive;

  /** @param {() => void} [onLive] called when a comparison of this host begins to replace what the table shows */
  constructor(onLive = () => {}) {
    this.#onLive = onLive;
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      if (this.#form.reportValidity()) void whileDisabled(this.#button, () => this.#run());
    });
    this.#button.disabled = false;
  }

  async #run() {
    write(this.#words, "Waiting for the comparison to begin. Visitors take turns …");
    const wish = Object.fromEntries([...new FormData(this.#form)].map(([name, value]) => [name, Number(value)]));
    try {
      const { data } = await requestJson(URL, { method: "POST", body: wish, timeout_ms: TURN_MS });
      for (const row of this.#body.rows) row.dataset.stale = "yes";
      this.#onLive();
      await this.#follow(data.comparison_id);
    } catch (error) {
      write(this.#words, `${inWords(error)} The table still shows an earlier run.`);
    }
  }

  /** @param {string} id */
  #follow(id) {
    return /** @type {Promise<void>} */ (
      new Promise((resolve) => {
        const stream = new Stream(`${URL}/${id}/events`, {
          staleAfter_ms: SILENCE_MS,
          pauseWhenHidden: false,
          onEvent: ({ type, data }) => {
            if (type !== "comparison") return;
            const comparison = JSON.parse(data);
            this.#show(comparison);
            if (comparison.state === "running") return;
            stream.close();
            resolve();
          },
          onState: ({ name, problem }) => {
            if (name !== "waiting") return;
            write(this.#words, "The connection was lost; the comparison goes on. Reconnecting …");
            if (problem?.status !== 404) return;
            write(this.#words, "The host no longer knows this comparison.");
            stream.close();
            resolve();
          },
        });
      })
    );
  }

  /** @param {any} comparison */
  #show(comparison) {
    for (const strategy of comparison.strategies) {
      const row = strategyRow(strategy);
      const known = this.#body.querySelector(`[data-strategy="${CSS.escape(strategy.name)}"]`);
      if (known === null) this.#body.append(row);
      else if (known instanceof HTMLElement && known.dataset.stale === "yes") known.replaceWith(row);
    }
    const done = comparison.strategies.length;
    if (comparison.state === "running") return write(this.#words, `${done} of ${STRATEGIES} strategies are done …`);
    const state = comparison.state === "done" ? "" : `It was ${comparison.state}. `;
    this.#words.replaceChildren(`${state}${termsOf(comparison)} `, html("a", { href: `${URL}/${comparison.comparison_id}` }, "As JSON"));
  }
}

/** @param {any} comparison */
function termsOf({ buyers, seats, party, payment_ms, seed }) {
  return `${count(buyers)} buyers for ${count(seats)} seats, ${party} each; a payment takes ${span(payment_ms)}. Seed ${seed}.`;
}
