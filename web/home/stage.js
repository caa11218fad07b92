// The picture on a card: its system's own run, played slowly, while the captions beneath say how far it has come.

/** @typedef {(caption: number) => void} Tell lights the captions up to this one: the attack, the response, the check */

/**
 * How a system plays its run.
 * @typedef {object} Play
 * @property {() => Promise<void> | void} begin sets the scene; the proof starts when it is done
 * @property {(result: any) => Promise<void> | void} show plays what came of the proof; the verdict waits for its promise
 * @property {() => void} [stop] closes what `begin` opened, when the proof gave no result
 */

/** @type {Record<string, () => Promise<{set: (place: HTMLElement, tell: Tell) => Promise<Play>}>>} */
const PLAYS = {
  frontrow: () => import("./plays/frontrow.js"),
  raft: () => import("./plays/raft.js"),
  liveboard: () => import("./plays/liveboard.js"),
  gateway: () => import("./plays/gateway.js"),
};
const CAPTIONS = { attack: 0, response: 1, check: 2 };

export class Stage {
  /** @type {HTMLElement | null} */
  #place;
  #captions;
  #plugin;
  /** @type {Play | null} */
  #play = null;
  #reached = -1;
  #holds = false;
  /** The place as the server rendered it. */
  #resting;

  /** @param {HTMLElement} card */
  constructor(card) {
    this.#plugin = card.getAttribute("plugin") ?? "";
    this.#place = /** @type {HTMLElement | null} */ (card.querySelector("[data-stage]"));
    this.#resting = this.#place?.cloneNode(true);
    this.#captions = [...card.querySelectorAll("[data-captions] > *")];
  }

  /** Gets ready for a proof. One whose picture cannot be had runs without. */
  async begin() {
    const play = PLAYS[this.#plugin];
    if (play === undefined || this.#place === null) return;
    [this.#reached, this.#holds] = [-1, false];
    this.#light(CAPTIONS.attack);
    try {
      const place = this.#place;
      this.#play ??= await (await play()).set(place, (caption) => place.isConnected && this.#light(caption));
      await this.#play.begin();
    } catch (error) {
      console.info(`no picture of ${this.#plugin}`, error);
      this.#play = null;
    }
  }

  /** @param {any} result of the proof */
  async show(result) {
    this.#holds = result?.verdict === "holds";
    if (this.#play === null) this.#light(CAPTIONS.check);
    else await this.#play.show(result);
  }

  /** Takes the picture away, because the proof gave no result: it would show an attack that did not happen. */
  clear() {
    this.#play?.stop?.();
    this.#play = null;
    for (const caption of this.#captions) caption.removeAttribute("data-reached");
    const fresh = this.#resting?.cloneNode(true);
    if (!(fresh instanceof HTMLElement)) return;
    this.#place?.replaceWith(fresh);
    this.#place = fresh;
  }

  /** @param {number} caption the last one says that the check passed, so it waits for the verdict */
  #light(caption) {
    if (caption <= this.#reached || (caption === CAPTIONS.check && !this.#holds)) return;
    this.#reached = caption;
    for (const [at, element] of this.#captions.entries()) element.toggleAttribute("data-reached", at <= caption);
  }
}
