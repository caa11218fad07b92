// FrontRow's figures with two buyers: each press adds a move, and the host runs all moves so far on a scratch seat.

import { html, one, setDisabled, write } from "/assets/dom.js";

/**
 * The answer of the figures' routes.
 * @typedef {object} Outcome
 * @property {string} strategy
 * @property {string[]} moves
 * @property {{who: string, text: string}[]} steps
 * @property {Record<string, string>} buyers
 * @property {string} redis
 * @property {string[]} sold_to
 * @property {Record<string, string>} offers
 * @property {string} verdict
 * @property {string} summary
 */

/**
 * Lets the reader operate a figure. Another strategy repeats the moves that are shown, also those of the recording.
 * @param {import("/writing/figures/figure.js").Figure} figure
 * @param {string} url
 */
export default async function operate(figure, url) {
  const { root } = figure;
  /** @type {Outcome} */
  const recorded = await figure.recording();
  let shown = recorded;
  let { strategy, moves } = recorded;
  let presses = 0;

  async function run() {
    const press = ++presses;
    const outcome = await figure.run(url, { strategy, moves });
    if (outcome !== null) {
      shown = outcome;
      draw(root, shown);
    } else if (press === presses) {
      // The run failed, so the choices go back to those that the figure shows.
      ({ strategy, moves } = shown);
      one(`input[value="${strategy}"]`, HTMLInputElement, root).checked = true;
    }
  }

  for (const radio of root.querySelectorAll("input")) {
    radio.addEventListener("change", () => {
      strategy = radio.value;
      void run();
    });
  }
  for (const button of root.querySelectorAll("button")) {
    button.addEventListener("click", () => {
      if (button.getAttribute("aria-disabled") === "true") return;
      const { move } = button.dataset;
      const earlier = shown === recorded && moves === recorded.moves ? [] : moves;
      moves = move === undefined ? [] : [...earlier, move];
      void run();
    });
  }
}

/**
 * @param {HTMLElement} root
 * @param {Outcome} outcome
 */
function draw(root, { steps, buyers, redis, sold_to, offers, verdict, summary }) {
  const part = (/** @type {string} */ selector) => one(selector, HTMLElement, root);
  const held = redis.startsWith("held") ? "yes" : "no";
  Object.assign(part(".sale").dataset, { verdict, sales: sold_to.length, held });
  for (const [who, state] of Object.entries(buyers)) write(part(`[data-buyer="${who}"]`), state);
  write(part("[data-redis]"), redis);
  write(part("[data-postgres]"), sold_to.length > 0 ? `sold to ${sold_to.join(" and ")}` : "free");
  part(".narration").dataset.verdict = verdict;
  write(part(".narration"), summary);
  part(".lanes").replaceChildren(...steps.map(({ who, text }) => html("li", { "data-who": who }, text)));
  for (const button of root.querySelectorAll("button")) {
    if (button.dataset.move === undefined) continue;
    const label = offers[button.dataset.move];
    setDisabled(button, label === undefined);
    if (label !== undefined) write(button, label);
  }
}
