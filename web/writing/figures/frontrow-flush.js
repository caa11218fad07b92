// Redis forgets a hold at the moment that the reader chooses.

import { operate } from "./frontrow-steps.js";

/** @param {import("./figure.js").Figure} figure */
export default function (figure) {
  return operate(figure, "/api/frontrow/figures/sale");
}
