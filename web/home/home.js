// The overview: cards that run their proofs and play them in place, the host's figures, and its plugins' states.

import { CacheProof } from "/assets/components/cache-proof.js";
import "/assets/components/copy-text.js";
import "/assets/components/host-score.js";
import { ProofCard } from "/assets/components/proof-card.js";
import { write } from "/assets/dom.js";
import { count } from "/assets/format.js";
import "/assets/host-figures.js";
import { Stage } from "./stage.js";

for (const card of document.querySelectorAll("proof-card")) {
  if (!(card instanceof ProofCard)) continue;
  card.stage = new Stage(card);
  const number = document.querySelector(`[data-proved="${card.getAttribute("plugin")}"]`);
  if (!(number instanceof HTMLElement)) continue;
  const removeNumber = () => number.parentElement?.remove();
  if (card.hasProof) card.addEventListener("proofless", removeNumber);
  else removeNumber();
  card.addEventListener("proving", (event) => {
    const line = number.parentElement;
    if (line?.dataset.waits !== undefined) line.dataset.waits = /** @type {CustomEvent} */ (event).detail;
  });
  card.addEventListener("proved", (event) => {
    const result = /** @type {CustomEvent} */ (event).detail;
    const cache = card.querySelector("cache-proof");
    if (cache instanceof CacheProof && result?.cache_verdict) cache.show(result);
    const measured = result?.verdict === "unknown" ? null : result?.[number.dataset.member ?? ""];
    number.parentElement?.toggleAttribute("data-waits", typeof measured !== "number");
    write(number, typeof measured === "number" ? count(measured) : "–");
  });
}
