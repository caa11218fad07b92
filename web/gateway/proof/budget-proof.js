// <budget-proof>: sends 1,000 requests at once with a small budget, and shows the bill beside the provider's count.

import { ProblemNote } from "/assets/components/problem-note.js";
import { one, write } from "/assets/dom.js";
import { ProofControl } from "./proof-control.js";
import { budgetFigures, budgetWords } from "./budget-words.js";

const URL_PATH = "/api/gateway/proof/budget";

export class BudgetProof extends ProofControl {
  connectedCallback() {
    this.problems = one("problem-note", ProblemNote, this);
    this.button.addEventListener("click", async () => {
      this.say("running", "Sending 1,000 requests as soon as it is your turn.");
      this.#show(null);
      this.#show(await this.run(URL_PATH, {}, budgetWords));
    });
  }

  /** @param {import("./budget-words.js").BudgetResult | null} result */
  #show(result) {
    const figures = result === null ? {} : budgetFigures(result);
    for (const figure of this.querySelectorAll("[data-figure]")) {
      write(figure, figures[figure.getAttribute("data-figure") ?? ""] ?? "–");
    }
  }
}

customElements.define("budget-proof", BudgetProof);
