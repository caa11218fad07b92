// The table of rules: each button repeats the recorded search on this host, with the lab's own script.

import { one } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";

/** @param {import("./figure.js").Figure} figure */
export default async function (figure) {
  const { offerSearch } = await fromPlugin("/raft-lab/checks/rules.js");
  for (const button of figure.root.querySelectorAll("button")) {
    offerSearch(button.value, button, one(`#said-${button.value}`, HTMLElement, figure.root), () => figure.showLive());
  }
}
