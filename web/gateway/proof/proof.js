// <gateway-proof>: kills the primary while a client asks on, and says what the client saw.

import { ProofControl } from "./proof-control.js";
import { ProofCount, proofWords } from "./proof-words.js";

const URL_PATH = "/api/gateway/proof";
/** Long enough to be watched: the provider is down for a third of this time. */
const BODY = { rate: 200, seconds: 6 };

export class GatewayProof extends ProofControl {
  #count = new ProofCount();

  connectedCallback() {
    this.button.addEventListener("click", () => void this.#prove());
  }

  /** @param {readonly import("../traffic/markers.js").Step[]} steps what happened to any requests */
  hear(steps) {
    if (!this.isRunning) return;
    this.#count.hear(steps);
    this.say("running", this.#count.words);
  }

  async #prove() {
    this.#count = new ProofCount();
    this.button.textContent = "Killing …";
    this.dispatchEvent(new CustomEvent("proving"));
    this.say("running", "Waiting for the first request. Visitors take turns.");
    await this.run(URL_PATH, BODY, proofWords);
    this.button.textContent = "Kill the primary under load";
  }
}

customElements.define("gateway-proof", GatewayProof);
