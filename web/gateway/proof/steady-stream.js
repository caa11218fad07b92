// <steady-stream>: this browser as a client that asks its demo gateway at a steady rate, and counts.

import "/assets/components/verdict-mark.js";
import { html, setDisabled, writeIn } from "/assets/dom.js";
import { count, counted } from "/assets/format.js";
import { ask } from "../playground/chat.js";
import { announce, DEMO_PROVIDERS } from "../source.js";
import { faultOf, questionFor, SteadyClient, verdictOf } from "./steady.js";

const EVERY_MS = 200;

/** @typedef {import("/assets/components/verdict-mark.js").VerdictMark} VerdictMark */

export class SteadyStream extends HTMLElement {
  /** @type {SteadyClient | null} */
  #client = null;
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #timer;
  #stopping = new AbortController();
  #frame = 0;

  connectedCallback() {
    this.#toggle.addEventListener("click", () => (this.#timer === undefined ? this.start() : this.stop()));
    // A hidden tab's timers are slowed down, and its requests would be counted for a rate that is not there.
    document.addEventListener("visibilitychange", () => document.hidden && this.stop());
  }

  get #toggle() {
    return /** @type {HTMLButtonElement} */ (this.querySelector("[data-toggle]"));
  }

  /** @param {boolean} isOn */
  set enabled(isOn) {
    setDisabled(this.#toggle, !isOn && this.#timer === undefined);
  }

  start() {
    announce(this, "demo");
    const session = Math.random().toString(36).slice(2, 8);
    const isStreamed = /** @type {HTMLInputElement} */ (this.querySelector("[data-streamed]")).checked;
    this.#stopping = new AbortController();
    const { signal } = this.#stopping;
    const client = new SteadyClient(
      async (number) => {
        const question = questionFor(number, session);
        const answer = await ask({ source: "demo", model: "demo", messages: [{ role: "user", content: question }], stream: isStreamed }, { signal });
        const fault = faultOf(answer, question);
        if (fault !== "") throw new Error(fault);
        if (answer.cache === "hit") return { from: "cache", isFallback: false };
        return { from: answer.provider, isFallback: Number(answer.attempts) > 1 || answer.provider !== DEMO_PROVIDERS[0] };
      },
      () => this.#change(),
    );
    this.#client = client;
    this.#timer = setInterval(() => client.turn(), EVERY_MS);
    client.turn();
    this.#toggle.textContent = "Stop the stream";
    this.#toggle.setAttribute("aria-pressed", "true");
    this.#note(isStreamed ? "A stream that is cut after its first token ends with an error. No other provider continues it." : "");
  }

  stop() {
    if (this.#timer === undefined) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#stopping.abort();
    this.#toggle.textContent = "Send a steady stream";
    this.#toggle.setAttribute("aria-pressed", "false");
    const { answered = 0, failed = 0 } = this.#client?.counts ?? {};
    this.#note(`Stopped. ${counted(answered, "request")} answered, ${count(failed)} failed.`);
  }

  #change() {
    this.#frame ||= requestAnimationFrame(() => {
      this.#frame = 0;
      this.#draw();
    });
  }

  #draw() {
    if (this.#client === null) return;
    const { counts, latest } = this.#client;
    for (const element of this.querySelectorAll("[data-count]")) {
      const name = /** @type {keyof typeof counts} */ (element.getAttribute("data-count"));
      element.textContent = count(counts[name]);
    }
    /** @type {VerdictMark} */ (this.querySelector("verdict-mark")).verdict = verdictOf(counts);
    const cells = /** @type {HTMLElement} */ (this.querySelector(".cells"));
    cells.replaceChildren(...latest.map(cellOf));
    const failure = latest.findLast(({ state }) => state === "failed");
    if (failure !== undefined) this.#note(`Request ${count(failure.number)} failed: ${failure.reason}`);
    else if (counts.heldBack > 0 && counts.running > 0) {
      this.#note(`${counted(counts.heldBack, "turn")} left out, because four requests were still under way.`);
    }
  }

  /** @param {string} words */
  #note(words) {
    writeIn(this, "[data-note]", words);
  }
}

/** @param {import("./steady.js").Asked} asked */
function cellOf({ number, state, origin, reason }) {
  const from = origin === null ? undefined : origin.from === "cache" ? "cache" : origin.isFallback ? "fallback" : "first";
  return html("li", { "data-state": state, "data-from": from, title: `${number}: ${origin?.from ?? (reason || state)}` });
}

customElements.define("steady-stream", SteadyStream);
