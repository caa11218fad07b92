// The figure of a breaker during an outage. Each request is one column, which the styles draw from its attributes.

import { followChoices } from "/writing/figures/choices.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  followChoices(figure, "/api/gateway/figures/breaker", (run) => {
    figure.root.querySelectorAll(".requests > span").forEach((column, at) => {
      column.setAttribute("data-breaker", run.requests[at].breaker);
      column.setAttribute("data-primary", run.requests[at].primary);
    });
    return `${run.failure_percent}%`;
  });
}
