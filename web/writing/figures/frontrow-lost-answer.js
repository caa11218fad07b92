// The network loses a claim or its answer, and the buyer tries again.

import { operate } from "./frontrow-steps.js";

/** @param {import("./figure.js").Figure} figure */
export default function (figure) {
  return operate(figure, "/api/frontrow/figures/claim");
}
