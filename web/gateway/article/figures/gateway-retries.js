// The figure of the calls that a failing provider receives, without and with the retry budget.

import { one, write } from "/assets/dom.js";
import { followChoices } from "/writing/figures/choices.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  followChoices(figure, "/api/gateway/figures/retries", (run) => {
    figure.root.querySelectorAll(".load").forEach((chart, which) => {
      const { bars, retries, failed_requests } = run.loads[which];
      const lines = /** @type {number[][]} */ (bars).map(([first, retried], at) => `M${at}.5 ${first}v${retried}`);
      one(".retry", SVGElement, chart).setAttribute("d", lines.join(""));
      write(one("[data-retries]", HTMLElement, chart), String(retries));
      write(one("[data-failed]", HTMLElement, chart), String(failed_requests));
    });
    return `${run.failure_percent}%`;
  });
}
