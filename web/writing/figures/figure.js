// What the script of an interactive figure gets: its element, its recording, and a way to run the real code.

import { one, write } from "/assets/dom.js";
import { inWords, requestJson } from "/assets/fetch.js";

/** A figure says that it waits after this time. */
const PATIENCE_MS = 1000;
/** A visitor may wait 30 s for a turn, and the run takes its own time. */
const TIMEOUT_MS = 60_000;

export class Figure {
  /** The newest call of `run`, and the request that is under way. */
  #newest = 0;
  /** @type {Promise<unknown>} */
  #running = Promise.resolve();

  /** @param {HTMLElement} root */
  constructor(root) {
    this.root = root;
  }

  /**
   * The recorded run that the server rendered.
   * @returns {Promise<any>}
   */
  async recording() {
    return (await requestJson(this.root.dataset.recordingUrl ?? "")).data;
  }

  /**
   * Posts the reader's choices. One request runs at a time, and of the calls that wait only the newest is sent.
   * @param {string} url
   * @param {unknown} body
   * @returns {Promise<any>} the answer; null if a newer call replaced this one, or after an error, which the figure shows
   */
  run(url, body) {
    const call = ++this.#newest;
    const answer = this.#running.then(() => (call === this.#newest ? this.#post(url, body) : null));
    this.#running = answer;
    return answer;
  }

  /** Replaces the label "Recorded run". `run` does this by itself. */
  showLive() {
    const label = one("[data-source]", HTMLElement, this.root);
    label.dataset.source = "live";
    write(label, "Live run");
  }

  /**
   * Shows a problem below the figure, or removes it.
   * @param {string} words
   */
  say(words) {
    write(one("[data-said]", HTMLElement, this.root), words);
  }

  /**
   * @param {string} url
   * @param {unknown} body
   */
  async #post(url, body) {
    const waiting = setTimeout(() => this.say("Waiting for the host. Visitors take turns …"), PATIENCE_MS);
    try {
      const { data } = await requestJson(url, { method: "POST", body, timeout_ms: TIMEOUT_MS });
      this.say("");
      this.showLive();
      return data;
    } catch (error) {
      this.say(inWords(error));
      return null;
    } finally {
      clearTimeout(waiting);
    }
  }
}
