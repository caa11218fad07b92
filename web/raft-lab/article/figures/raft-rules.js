// Rules to leave out: each button starts a new search on this host, with the lab's own script.

import { html, one } from "/assets/dom.js";
import { fromPlugin } from "/assets/from-plugin.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  const { offerSearch } = await fromPlugin("/raft-lab/checks/rules.js");
  for (const button of figure.root.querySelectorAll("button")) {
    const seeds = figure.root.querySelector(`#seeds-${button.value}`);
    button.addEventListener("click", () => seeds?.setAttribute("data-stale", ""));
    offerSearch(
      button.value,
      button,
      one(`#said-${button.value}`, HTMLElement, figure.root),
      (/** @type {{tried: number, found: boolean}} */ { tried, found }) => {
        figure.showLive();
        seeds?.removeAttribute("data-stale");
        seeds?.replaceChildren(...Array.from({ length: tried }, () => html("i")));
        seeds?.toggleAttribute("data-found", found);
      },
    );
  }
}
