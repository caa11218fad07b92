// The picture on a card: its system's own run, played slowly, while the captions beneath say how far it has come.

/** @typedef {(caption: number) => void} Tell lights the captions up to this one, counted from 0 */

/**
 * How a system plays its run.
 * @typedef {object} Play
 * @property {() => Promise<void> | void} [begin] sets the scene; the proof starts when it is done
 * @property {(result: any) => Promise<void> | void} show plays what came of the proof; the verdict waits for its promise
 * @property {() => void} [stop] closes what `begin` opened, when the proof gave no result
 */

export class Stage {
  /** @type {HTMLElement | null} */
  #place;
  #captions;
  /** @type {Play | null} */
  #play = null;
  #reached = -1;
  #holds = false;
  /** The place as the server rendered it. */
  #resting;

  /** @param {HTMLElement} card */
  constructor(card) {
    this.#place = /** @type {HTMLElement | null} */ (card.querySelector("[data-stage]"));
    this.#resting = this.#place?.cloneNode(true);
    this.#captions = [...card.querySelectorAll("[data-captions] > *")];
  }

  /** Gets ready for a proof. One whose picture cannot be had runs without. */
  async begin() {
    [this.#reached, this.#holds] = [-1, false];
    for (const caption of this.#captions) caption.removeAttribute("data-reached");
    this.#light(0);
    const place = this.#place;
    const url = place?.dataset.pictureUrl;
    if (!place || !url) return;
    try {
      const picture = await import(url);
      this.#play ??= await picture.set(place, (/** @type {number} */ caption) => place.isConnected && this.#light(caption));
      await this.#play?.begin?.();
    } catch (error) {
      console.warn(`the picture ${url} cannot play`, error);
      this.#play = null;
    }
  }

  /** @param {any} result of the proof */
  async show(result) {
    this.#holds = result?.verdict === "holds";
    try {
      if (this.#play !== null) return await this.#play.show(result);
    } catch (error) {
      // The verdict is worth more than its picture.
      console.warn("the picture cannot show this result", error);
    }
    if (result?.verdict !== "unknown") this.#light(this.#captions.length - 1);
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

  /** @param {number} wanted the last caption says that the check passed, so it waits for the verdict */
  #light(wanted) {
    const caption = Math.min(wanted, this.#captions.length - (this.#holds ? 1 : 2));
    if (caption <= this.#reached) return;
    this.#reached = caption;
    for (const [at, element] of this.#captions.entries()) element.toggleAttribute("data-reached", at <= caption);
  }
}
