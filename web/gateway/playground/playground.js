// <gateway-playground>: asks the real or the demo gateway and shows the answer as it arrives, with who gave it and how fast.

import { ProblemNote } from "/assets/components/problem-note.js";
import { button, html, setDisabled } from "/assets/dom.js";
import { Problem } from "/assets/fetch.js";
import { count, span } from "/assets/format.js";
import { bypassWords } from "./cache-words.js";
import { ask } from "./chat.js";
import { announce, DEMO_MODELS } from "../source.js";
import { refusalWords } from "../words.js";

const FIRST_QUESTION = "Say in one sentence what happens to a request when its provider fails.";
/** A simulated model says back what it is told, so it should be told what is true. */
const FIRST_ECHO = "A simulated model says back what it is told. This came back through the gateway, token by token.";

export class GatewayPlayground extends HTMLElement {
  #form = html("form");
  #models = html("datalist", { id: "playground-models" });
  #model = html("input", { id: "playground-model", type: "text", required: true, autocomplete: "off", spellcheck: "false", list: this.#models.id });
  #question = html("textarea", { id: "playground-question", rows: 3, required: true });
  #stream = checkbox("As a stream", true);
  #fresh = checkbox("Past the cache", false);
  #key = html("input", { id: "playground-key", type: "password", autocomplete: "off", placeholder: "if required" });
  // A field of the type "number" drops a typed comma, so that 0,2 becomes 2.
  #temperature = html("input", {
    id: "playground-temperature",
    type: "text",
    inputmode: "decimal",
    pattern: "[01]|[01]?[.,]\\d+|2([.,]0+)?",
    title: "Write a number from 0 to 2, such as 0.7.",
    value: 0,
    placeholder: "default",
  });
  #send = html("button", { type: "submit", class: "button button-primary" }, "Ask");
  #stop = button("Stop", () => this.#stopping.abort(), { class: "button", hidden: true });
  #answer = html("div", { class: "answer", "data-state": "empty" }, "The answer appears here.");
  #facts = html("dl", { class: "facts" });
  #status = html("p", { class: "small soft", role: "status" });
  #bypass = html("p", { class: "small bypass", hidden: true });
  #hint = html("p", { class: "small soft", hidden: true }, "Simulated models: echo repeats your message, story writes a long text.");
  #problems = new ProblemNote();
  #stopping = new AbortController();
  /** @type {readonly string[]} the models that the demo gateway answers */
  #demoModels = [];

  /** @param {Pick<import("../status.js").Status, "models" | "simulatedModels">} offered at /v1; others may be typed */
  offer({ models, simulatedModels }) {
    const real = models.filter((name) => !simulatedModels.includes(name));
    this.#demoModels = this.hasAttribute("data-demo") ? DEMO_MODELS.filter((name) => !real.includes(name)) : [];
    const names = [...new Set([...models, ...this.#demoModels])];
    if (names.join("\n") === [...this.#models.options].map(({ value }) => value).join("\n")) return;
    this.#models.replaceChildren(...names.map((name) => new Option(name, name)));
    if (this.#model.value === "") this.#model.value = names[0] ?? "";
    this.#hint.hidden = names.length === real.length;
    if (!real.includes(this.#model.value) && !this.#hint.hidden && this.#question.value === FIRST_QUESTION) this.#question.value = FIRST_ECHO;
  }

  /** @param {boolean} isOn */
  set enabled(isOn) {
    setDisabled(this.#send, !isOn);
  }

  connectedCallback() {
    if (this.hasAttribute("data-needs-key")) Object.assign(this.#key, { required: true, placeholder: "required", pattern: "[ -~]*" });
    this.#question.value = FIRST_QUESTION;
    this.#question.addEventListener("keydown", (event) => {
      if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) this.#form.requestSubmit();
    });
    const options = html("div", { class: "playground-options" });
    options.append(field("Model", this.#model), this.#models, field("Key", this.#key));
    const checks = html("div", {}, this.#stream.label, this.#fresh.label);
    options.append(field("Temperature", this.#temperature), checks);
    const actions = html("div", { class: "playground-actions" }, this.#send, this.#stop);
    this.#form.append(field("Question", this.#question), options, this.#hint, actions);
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      void this.#ask();
    });
    const side = html("div", { class: "playground-answer" });
    side.append(this.#answer, this.#facts, this.#status, this.#bypass, this.#problems);
    this.replaceChildren(this.#form, side);
  }

  async #ask() {
    // Whoever asks again no longer waits for the answer before.
    this.#stopping.abort();
    const mine = new AbortController();
    this.#stopping = mine;
    const isMine = () => this.#stopping === mine;
    this.#problems.show(null);
    this.#answer.textContent = "";
    this.#answer.dataset.state = "running";
    this.#facts.replaceChildren();
    this.#bypass.hidden = true;
    this.#stop.hidden = false;
    this.#say("Asking …");
    const question = {
      model: this.#model.value.trim(),
      messages: [{ role: "user", content: this.#question.value }],
      stream: this.#stream.input.checked,
      temperature: this.#temperature.value === "" ? null : Number(this.#temperature.value.replace(",", ".")),
      isFresh: this.#fresh.input.checked,
      key: this.#key.value.trim(),
    };
    const source = question.key === "" && this.#demoModels.includes(question.model) ? "demo" : "real";
    announce(this, source);
    try {
      const answer = await ask({ ...question, source }, {
        signal: mine.signal,
        onHead: (head) => isMine() && this.#show([["Provider", head.provider || "–"], ["Cache", head.cache || "–"]]),
        onText: (text) => isMine() && this.#answer.append(text),
      });
      if (isMine()) this.#finish(answer);
    } catch (error) {
      if (isMine()) this.#fail(error);
    } finally {
      if (isMine() && document.activeElement === this.#stop) this.#send.focus();
      if (isMine()) this.#stop.hidden = true;
    }
  }

  /** @param {import("./chat.js").Answer} answer */
  #finish(answer) {
    this.#answer.dataset.state = "done";
    this.#show(factsOf(answer));
    this.#bypass.textContent = bypassWords(answer);
    this.#bypass.hidden = this.#bypass.textContent === "";
    this.#say(`Answered by ${answer.cache === "hit" ? "the cache" : answer.provider || "a provider"} in ${span(answer.elapsed_ms)}.`);
  }

  /** @param {unknown} error */
  #fail(error) {
    this.#answer.dataset.state = "failed";
    if (this.#stopping.signal.aborted) return this.#say("Stopped. The gateway hangs up on the provider, unless others wait for the same answer.");
    this.#say("The answer is incomplete.");
    if (error instanceof Problem) this.#tell(error);
    else this.#problems.show(error);
  }

  /** @param {Problem} problem */
  #tell(problem) {
    this.#problems.show(problem);
    const words = refusalWords(problem);
    const [headline, rest] = this.#problems.children;
    if (words === null || headline === undefined || rest === undefined) return;
    headline.textContent = words.headline;
    rest.textContent = words.detail;
  }

  /** @param {[string, string][]} facts */
  #show(facts) {
    this.#facts.replaceChildren(...facts.map(([name, value]) => html("div", {}, html("dt", {}, name), html("dd", {}, value))));
  }

  /** @param {string} words */
  #say(words) {
    this.#status.textContent = words;
  }
}

/**
 * @param {import("./chat.js").Answer} answer
 * @returns {[string, string][]}
 */
function factsOf(answer) {
  return [
    ["Provider", answer.provider || "–"],
    ["Model", answer.model || "–"],
    ["Cache", answer.cache || "–"],
    ["Attempts", answer.attempts || "–"],
    ["First token", span(answer.first_token_ms)],
    ["Whole", span(answer.elapsed_ms)],
    ["Chunks", count(answer.chunks)],
    ["Tokens", `${count(answer.usage?.prompt_tokens)} in, ${count(answer.usage?.completion_tokens)} out`],
  ];
}

/**
 * @param {string} label
 * @param {HTMLElement} control
 */
function field(label, control) {
  return html("div", {}, html("label", { for: control.id }, label), control);
}

/**
 * @param {string} words
 * @param {boolean} isChecked
 */
function checkbox(words, isChecked) {
  const input = html("input", { type: "checkbox", checked: isChecked });
  return { label: html("label", { class: "check" }, input, ` ${words}`), input };
}

customElements.define("gateway-playground", GatewayPlayground);
