// The button of a demonstration.

import { whileDisabled } from "/assets/dom.js";
import { inWords } from "/assets/fetch.js";

/**
 * Enables the button. It rests while its work runs, and a failure is told.
 * @param {HTMLButtonElement} button
 * @param {(words: string) => void} say
 * @param {() => Promise<void>} work
 */
export function offer(button, say, work) {
  button.disabled = false;
  button.addEventListener("click", () => whileDisabled(button, work).catch((error) => say(inWords(error))));
}
