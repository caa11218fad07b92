// The overview: cards that run their proofs and play them in place, the host's figures, and its plugins' states.

import "/assets/components/copy-text.js";
import "/assets/components/host-score.js";
import "/assets/components/proof-card.js";
import { write } from "/assets/dom.js";
import { figure } from "/assets/format.js";
import "/assets/host-figures.js";

/**
 * Follows an event of all cards that have a number in the list at the top.
 * @param {string} type
 * @param {(number: HTMLElement, detail: any) => void} show
 */
function followCards(type, show) {
  document.addEventListener(type, (event) => {
    const plugin = /** @type {Element} */ (event.target).getAttribute("plugin");
    const number = document.querySelector(`[data-proved="${plugin}"]`);
    if (number instanceof HTMLElement) show(number, /** @type {CustomEvent} */ (event).detail);
  });
}

followCards("proving", (number, state) => {
  const line = number.parentElement;
  if (line?.dataset.waits !== undefined) line.dataset.waits = state;
});
followCards("proved", (number, result) => {
  const measured = result?.verdict === "unknown" ? null : result?.[number.dataset.member ?? ""];
  number.parentElement?.toggleAttribute("data-waits", typeof measured !== "number");
  write(number, figure(measured));
});
