// The button of a demonstration.

import { inWords } from "./failures.js";

/**
 * Enables the button. It rests while its work runs, and a failure is told.
 * @param {HTMLButtonElement} button
 * @param {(words: string) => void} say
 * @param {() => Promise<void>} work
 */
export function offer(button, say, work) {
  button.disabled = false;
  button.addEventListener("click", async () => {
    // Unlike `disabled`, this keeps the keyboard's focus on the button.
    if (button.ariaDisabled === "true") return;
    button.ariaDisabled = "true";
    await work().catch((error) => say(inWords(error)));
    button.ariaDisabled = null;
  });
}
