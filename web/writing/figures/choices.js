// Connects a figure's slider and checkboxes to its route: each input posts the reader's choices and draws the answer.

import { one, write } from "/assets/dom.js";

/**
 * @param {import("./figure.js").Figure} figure
 * @param {string} url
 * @param {(run: any) => string} draw draws a run, and returns the slider's value in words
 */
export function followChoices(figure, url, draw) {
  const { root } = figure;
  const inputs = [...root.querySelectorAll("input")];
  const read = () => Object.fromEntries(inputs.map((input) => [input.name, choiceOf(input)]));
  let shown = read();
  let changes = 0;
  root.addEventListener("input", async () => {
    const change = ++changes;
    const choices = read();
    const run = await figure.run(url, choices);
    if (run === null) {
      // The newest run failed, so the controls go back to the choices that the figure shows.
      if (change === changes) for (const input of inputs) choose(input, shown[input.name]);
      return;
    }
    shown = choices;
    const value = draw(run);
    write(one("[data-value]", HTMLElement, root), value);
    one("[type=range]", HTMLInputElement, root).ariaValueText = value;
    write(one(".narration", HTMLElement, root), run.narration);
  });
}

/** @param {HTMLInputElement} input */
function choiceOf(input) {
  return input.type === "checkbox" ? input.checked : input.valueAsNumber;
}

/**
 * @param {HTMLInputElement} input
 * @param {boolean | number | undefined} choice
 */
function choose(input, choice) {
  if (typeof choice === "boolean") input.checked = choice;
  else input.value = String(choice);
}
