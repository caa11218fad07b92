// What stands below the lanes and waits for a visitor's hand: the steady stream, the faults, the budget proof, the
// playground, the code.
// Loaded when somebody gets near to it, so that the lanes are there sooner.

import "/assets/components/copy-text.js";
import "/assets/components/tab-set.js";
import { one as element } from "/assets/dom.js";
import "./proof/break-it.js";
import { BudgetProof } from "./proof/budget-proof.js";
import { GatewayPlayground } from "./playground/playground.js";
import { SteadyStream } from "./proof/steady-stream.js";

const playground = element("gateway-playground", GatewayPlayground);

/** @param {import("./status.js").Status} status of the real gateway */
export function show(status) {
  playground.offer(status);
}

/** @param {boolean} isUp whether the gateway takes requests */
export function enable(isUp) {
  playground.enabled = isUp;
  for (const part of document.querySelectorAll("steady-stream, budget-proof")) {
    if (part instanceof SteadyStream || part instanceof BudgetProof) part.enabled = isUp;
  }
}
