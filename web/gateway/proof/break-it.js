// <break-it>: chooses one of the demo gateway's providers and offers the faults that it can be told to have.

import { FaultBar } from "/assets/components/fault-bar.js";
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
    const label = document.createElement("label");
    label.className = "preset";
    const input = document.createElement("input");
    input.type = "radio";
    input.name = "provider";
    input.value = provider;
    input.checked = isChosen;
    input.addEventListener("change", () => this.#offerFaults(provider));
    const words = document.createElement("span");
    words.textContent = provider;
    label.append(input, words);
    return label;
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
