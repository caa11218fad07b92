// A plugin crashes as often as the reader chooses. The page has a recorded run for each choice.

import { one, write } from "/assets/dom.js";

/** @param {import("./figure.js").Figure} figure */
export default function ({ root }) {
  const slider = one("input", HTMLInputElement, root);
  slider.addEventListener("input", () => {
    for (const [crashes, run] of root.querySelectorAll(".lives").entries())
      run.toggleAttribute("hidden", crashes !== slider.valueAsNumber);
    write(one("[data-value]", HTMLElement, root), slider.value);
    write(one(".narration", HTMLElement, root), one(".lives:not([hidden])", HTMLElement, root).dataset.narration ?? "");
  });
}
