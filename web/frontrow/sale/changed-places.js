// Notices that the organiser has changed a performance's places while its page is open.

import { one } from "/assets/dom.js";
import { say } from "./words.js";

/** @typedef {{layout?: number, areas: {id: number, capacity: number}[]}} Places what the map and the live map's whole state both have */

export class ChangedPlaces {
  #shown;
  #isBusy;
  #hasChanged = false;
  /** Whether the live map's positions still mean the seats that this page shows. */
  fitsLiveMap = true;

  /**
   * @param {Places} shown the page's map
   * @param {() => boolean} isBusy whether a reload would take something out of the buyer's hands
   */
  constructor(shown, isBusy) {
    this.#shown = shown;
    this.#isBusy = isBusy;
  }

  /**
   * Loads the page again once it is outdated, or asks a busy buyer to do so.
   * @param {string} type of an event of the live map
   * @param {Places} said its data
   */
  hear(type, said) {
    if (type === "state") {
      // A host may be a second behind the one that sent the map. It then sends a newer state by itself.
      const ahead = (said.layout ?? 0) - (this.#shown.layout ?? 0);
      this.fitsLiveMap = ahead === 0;
      this.#hasChanged ||= ahead > 0 || (ahead === 0 && capacitiesOf(said) !== capacitiesOf(this.#shown));
    }
    if (!this.#hasChanged) return;
    if (!this.#isBusy()) return location.reload();
    // That line has the old number of places.
    one("#on-sale", HTMLElement).hidden = true;
    const note = one("problem-note", HTMLElement);
    note.hidden = false;
    note.textContent = say(
      "The places of this performance have changed. Reload the page to see them. Places that are held for you stay yours.",
    );
  }
}

/** @param {Places} places */
function capacitiesOf({ areas }) {
  return areas.map(({ capacity }) => capacity).join();
}
