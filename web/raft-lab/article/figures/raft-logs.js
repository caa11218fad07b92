// Five logs and the reader's moves. The host plays all moves so far on the real nodes, and this shows the outcome.

import { html, one, write } from "/assets/dom.js";

/**
 * @param {import("/writing/figures/figure.js").Figure} figure
 * @param {string} url
 */
export default async function playLogs(figure, url) {
  let shown = await figure.recording();
  let presses = Promise.resolve();

  /** @param {string} move */
  async function press(move) {
    if (move !== "back" && move !== "restart" && !shown.buttons[move].is_possible) return;
    const moves = move === "restart" ? [] : move === "back" ? shown.moves.slice(0, -1) : [...shown.moves, move];
    shown = (await figure.run(url, { moves })) ?? shown;
    show(figure.root, shown);
  }

  for (const button of figure.root.querySelectorAll("button")) {
    // A move builds on the answer to the one before, so quick presses wait for each other.
    button.addEventListener("click", () => {
      presses = presses.then(() => press(button.value));
    });
  }
}

/**
 * @param {HTMLElement} root
 * @param {any} run
 */
function show(root, run) {
  one(".raft-logs", HTMLElement, root).toggleAttribute("data-split", run.is_split);
  for (const { number, role, term, log } of run.nodes) {
    const row = one(`[data-node="${number}"]`, HTMLElement, root);
    row.dataset.role = role;
    write(one("small", HTMLElement, row), `${role} t${term}`);
    one("ol", HTMLElement, row).replaceChildren(...log.map(cell));
  }
  const writes = run.writes.map((/** @type {any} */ { text, fate }) => `${text} ${fate}`);
  write(one("[data-writes]", HTMLElement, root), writes.join(", ") || "none");
  write(one(".narration", HTMLElement, root), run.narration);
  for (const button of root.querySelectorAll("button")) {
    const offer = run.buttons[button.value];
    if (offer !== undefined) write(one("span", HTMLElement, button), offer.label);
    // Unlike `disabled`, this leaves the keyboard's focus where it is.
    button.setAttribute("aria-disabled", String(!(offer?.is_possible ?? run.moves.length > 0)));
  }
}

/** @param {{text: string, term: number, is_committed: boolean}} entry */
function cell({ text, term, is_committed }) {
  const state = html("span", { class: "visually-hidden" }, is_committed ? " committed" : " not committed");
  return html("li", is_committed ? { class: "committed" } : {}, text, html("sub", {}, `${term}`), state);
}
