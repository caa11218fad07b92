// <break-it>: chooses one of the demo gateway's providers and offers the faults that it can be told to have.

import { FaultBar } from "/assets/components/fault-bar.js";
import { html } from "/assets/dom.js";
import { FAULTS, faultUrl, HEAL_URL, LASTS_S } from "./faults.js";
import { announce, DEMO_PROVIDERS } from "../source.js";

export class BreakIt extends HTMLElement {
  connectedCallback() {
    const choices = DEMO_PROVIDERS.map((name, place) => this.#choice(name, place === 0));
    this.querySelector("[data-providers]")?.append(...choices);
    this.#offerFaults(DEMO_PROVIDERS[0] ?? "");
    this.addEventListener("fault", () => announce(this, "demo"));
  }

  /**
   * @param {string} provider
   * @param {boolean} isChosen
   */
  #choice(provider, isChosen) {
    const input = html("input", { type: "radio", name: "provider", value: provider, checked: isChosen });
    input.addEventListener("change", () => this.#offerFaults(provider));
    return html("label", { class: "preset" }, input, html("span", {}, provider));
  }

  /** @param {string} provider */
  #offerFaults(provider) {
    const bar = this.querySelector("fault-bar");
    if (!(bar instanceof FaultBar)) return;
    const faults = FAULTS.map(({ kind, label, effect }) => ({
      label,
      effect,
      lasts: `${LASTS_S}\u00a0s`,
      url: faultUrl(provider),
      body: { kind, duration: LASTS_S },
    }));
    bar.offer(faults, { label: "Heal all", effect: "every provider of your demo", lasts: "at\u00a0once", url: HEAL_URL });
  }
}

customElements.define("break-it", BreakIt);
