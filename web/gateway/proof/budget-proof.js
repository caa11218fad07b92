// <budget-proof>: sends 1,000 requests at once with a small budget, and shows the bill beside the provider's count.

import { ProblemNote } from "/assets/components/problem-note.js";
import { VerdictMark } from "/assets/components/verdict-mark.js";
import { one, setDisabled, write } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";
import { budgetFigures, budgetWords } from "./budget-words.js";

const URL_PATH = "/api/gateway/proof/budget";
const TIMEOUT_MS = 120_000;

export class BudgetProof extends HTMLElement {
  #isRunning = false;
  #isEnabled = false;

  connectedCallback() {
    one("button", HTMLButtonElement, this).addEventListener("click", () => void this.#prove());
  }

  /** @param {boolean} isOn */
  set enabled(isOn) {
    this.#isEnabled = isOn;
    setDisabled(one("button", HTMLButtonElement, this), !isOn || this.#isRunning);
  }

  async #prove() {
    const problems = one("problem-note", ProblemNote, this);
    this.#isRunning = true;
    this.enabled = this.#isEnabled;
    problems.show(null);
    this.#show("running", "Sending 1,000 requests as soon as it is your turn.", null);
    try {
      const { data } = await requestJson(URL_PATH, { method: "POST", body: {}, timeout_ms: TIMEOUT_MS });
      this.#show(data.verdict, budgetWords(data), data);
    } catch (error) {
      this.#show("unknown", "The proof returned no result.", null);
      problems.show(error);
    } finally {
      this.#isRunning = false;
      this.enabled = this.#isEnabled;
    }
  }

  /**
   * @param {string} verdict
   * @param {string} words
   * @param {import("./budget-words.js").BudgetResult | null} result
   */
  #show(verdict, words, result) {
    one("[data-outcome]", HTMLElement, this).hidden = false;
    one("verdict-mark", VerdictMark, this).verdict = verdict;
    write(one("[data-sentence]", HTMLElement, this), words);
    const figures = result === null ? {} : budgetFigures(result);
    for (const figure of this.querySelectorAll("[data-figure]")) {
      write(figure, figures[figure.getAttribute("data-figure") ?? ""] ?? "–");
    }
  }
}

customElements.define("budget-proof", BudgetProof);
