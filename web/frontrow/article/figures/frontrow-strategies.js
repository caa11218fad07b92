// The table of strategies: a recorded comparison, until the reader runs one on this host.

import { fromPlugin } from "/assets/from-plugin.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const { Comparison } = await fromPlugin("/frontrow/lab/comparison.js");
  new Comparison(() => figure.showLive());
}
