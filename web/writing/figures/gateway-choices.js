// Connects a gateway figure's controls to its route: each input posts the reader's choices and draws the answer.

import { one, write } from "/assets/dom.js";

/**
 * @param {import("./figure.js").Figure} figure
 * @param {string} route
 * @param {(run: any) => string} draw draws a run, and returns the slider's value in words
 */
export function followChoices(figure, route, draw) {
  const { root } = figure;
  root.addEventListener("input", async () => {
    const inputs = [...root.querySelectorAll("input")];
    const choices = inputs.map((input) => [
      input.name,
      input.type === "checkbox" ? input.checked : input.valueAsNumber,
    ]);
    const run = await figure.run(`/api/gateway/figures/${route}`, Object.fromEntries(choices));
    if (run === null) return;
    const value = draw(run);
    write(one("[data-value]", HTMLElement, root), value);
    one("[type=range]", HTMLInputElement, root).ariaValueText = value;
    write(one(".narration", HTMLElement, root), run.narration);
  });
}
