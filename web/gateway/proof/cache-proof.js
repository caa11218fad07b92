// <cache-proof>: asks the visitor's demo gateway a new question twice, and draws both times on one scale.

import { one, setDisabled, whileDisabled, writeIn } from "/assets/dom.js";
import { inWords, requestJson } from "/assets/fetch.js";
import { span } from "/assets/format.js";

const TIMEOUT_MS = 120_000;
/** @type {Record<string, string>} */
const WORDS = {
  holds: "Timed in the host. Simulated provider.",
  broke: "Failed: the cache did not repeat the first answer.",
  unknown: "No provider of your demo answered. Heal them, or wait until their faults end.",
};

export class CacheProof extends HTMLElement {
  #button = one("button", HTMLButtonElement, this);

  connectedCallback() {
    this.#button.addEventListener("click", () => whileDisabled(this.#button, () => this.#prove()));
    setDisabled(this.#button, false);
    // On the overview, the card's own proof includes this one.
    const card = /** @type {import("/assets/components/proof-card.js").ProofCard | null} */ (
      this.closest("proof-card")
    );
    const showResult = () => card?.result?.cache_verdict && this.show(card.result);
    card?.addEventListener("proved", showResult);
    showResult();
  }

  /** @param {any} result of the cache proof, or of a failover proof that included it */
  show(result, words = WORDS[result.cache_verdict ?? result.verdict] ?? "", missing = "–") {
    for (const turn of ["first", "second"]) {
      const row = one(`[data-turn=${turn}]`, HTMLElement, this);
      const ms = result[`${turn}_ms`];
      const share = ms / Math.max(result.first_ms, result.second_ms ?? 0);
      row.style.setProperty("--length", ms === undefined ? "0" : `max(2px, ${100 * share}%)`);
      writeIn(row, "b", ms === undefined ? missing : span(ms));
      if (ms !== undefined) writeIn(row, "span", `Cache ${result[`${turn}_cache`]}`);
    }
    writeIn(this, ".cache-words", words);
  }

  async #prove() {
    this.dispatchEvent(new CustomEvent("using", { bubbles: true, detail: "demo" }));
    this.show({}, "Asking …", "waiting");
    try {
      this.show((await requestJson("/api/gateway/proof/cache", { method: "POST", timeout_ms: TIMEOUT_MS })).data);
    } catch (error) {
      this.show({}, inWords(error));
    }
  }
}

customElements.define("cache-proof", CacheProof);
