// Two buyers step through the naive sale or through FrontRow's.

import { operate } from "./frontrow-steps.js";

/** @param {import("./figure.js").Figure} figure */
export default function (figure) {
  return operate(figure, "/api/frontrow/figures/sale");
}
