// What the page's proofs share: a button that is off while the proof runs or the gateway is down, and the verdict.

import { VerdictMark } from "/assets/components/verdict-mark.js";
import { one, setDisabled, writeIn } from "/assets/dom.js";
import { requestJson } from "/assets/fetch.js";

const TIMEOUT_MS = 120_000;

export class ProofControl extends HTMLElement {
  /** @type {import("/assets/components/problem-note.js").ProblemNote | null} shows failures */
  problems = null;
  button = one("button", HTMLButtonElement, this);
  isRunning = false;
  #isEnabled = false;

  /** @param {boolean} isOn */
  set enabled(isOn) {
    this.#isEnabled = isOn;
    setDisabled(this.button, !isOn || this.isRunning);
  }

  /**
   * @param {string} url
   * @param {object} body
   * @param {(result: any) => string} wordsOf
   * @returns {Promise<any>} the proof's result; null after a failure
   */
  async run(url, body, wordsOf) {
    this.isRunning = true;
    setDisabled(this.button, true);
    this.problems?.show(null);
    try {
      const { data } = await requestJson(url, { method: "POST", body, timeout_ms: TIMEOUT_MS });
      this.say(data?.verdict ?? "unknown", wordsOf(data));
      return data;
    } catch (error) {
      this.say("unknown", "The proof returned no result.");
      this.problems?.show(error);
      return null;
    } finally {
      this.isRunning = false;
      setDisabled(this.button, !this.#isEnabled);
    }
  }

  /**
   * @param {string} verdict
   * @param {string} words
   */
  say(verdict, words) {
    one("[data-outcome]", HTMLElement, this).hidden = false;
    const mark = one("verdict-mark", VerdictMark, this);
    if (mark.verdict !== verdict) mark.verdict = verdict;
    writeIn(this, "[data-sentence]", words);
  }
}
