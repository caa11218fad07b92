// The figure of a stream that stops at a token of the reader's choice.

import { html, one } from "/assets/dom.js";
import { followChoices } from "/writing/figures/choices.js";

/** @param {import("/writing/figures/figure.js").Figure} figure */
export default async function (figure) {
  followChoices(figure, "/api/gateway/figures/stream", (run) => {
    for (const [name, pieces] of Object.entries(run.lanes)) {
      const tokens = pieces.map((/** @type {{text: string, kind: string}} */ { text, kind }) =>
        html(kind === "unsent" ? "s" : "span", { "data-kind": kind }, text),
      );
      one(`[data-lane="${name}"]`, HTMLElement, figure.root).replaceChildren(...tokens);
    }
    return run.cut_words;
  });
}
