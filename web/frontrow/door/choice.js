// Which performance this phone scans for. The choice outlasts a reload, and ends with the performance.

/**
 * @typedef {object} Slot as plugins/frontrow/door/schedule.py describes it
 * @property {number} id
 * @property {string} title
 * @property {boolean} is_sample
 * @property {number} read_at
 * @property {number | null} opens_at
 * @property {number | null} yields_at
 * @property {number | null} over_at
 */

const KEY = "frontrow:door";
/** How long a choice lasts for a performance without a date, and for one whose guests are not expected now. */
const UNDATED_S = 12 * 3600;
const UNTIMELY_S = 3600;

export class Choice {
  #storage;
  #slots;
  /** @type {{event?: number, name?: string, slot?: Slot, insists_until?: number, clock_fast_s?: number}} */
  #kept;

  /**
   * @param {Storage} storage
   * @param {Slot[]} slots of the page, which may be an old copy
   */
  constructor(storage, slots) {
    this.#storage = storage;
    this.#slots = slots;
    this.#kept = JSON.parse(storage.getItem(KEY) ?? "{}");
    const listed = slots.find(({ id }) => id === this.#kept.event);
    if (listed && listed.read_at > (this.slot?.read_at ?? 0)) this.#kept.slot = listed;
  }

  /** The performance that was chosen last, unless the usher has left it. */
  get slot() {
    return this.#kept.slot;
  }

  get doorName() {
    return this.#kept.name ?? "";
  }

  /** The performance to start on. */
  get offered() {
    return this.#slots.find((slot) => !slot.is_sample && this.#now < (slot.yields_at ?? Infinity));
  }

  get timing() {
    if (!this.slot?.opens_at || !this.slot.over_at) return "undated";
    if (this.#now >= this.slot.over_at) return "over";
    return this.#now < this.slot.opens_at ? "early" : "now";
  }

  /** Whether the phone may go on scanning without asking again. */
  get holds() {
    if (this.slot === undefined) return false;
    // A phone may load the next performance's list a day ahead, for a place without a network.
    const isNext = this.timing !== "over" && this.slot.id === this.offered?.id;
    return this.timing === "now" || isNext || this.#now < (this.#kept.insists_until ?? 0);
  }

  /**
   * @param {number} event
   * @param {string} name of the door
   */
  choose(event, name) {
    this.#keep({ event, name, slot: this.#slots.find(({ id }) => id === event) });
    const lasts_s = { undated: UNDATED_S, over: UNTIMELY_S, early: UNTIMELY_S, now: 0 }[this.timing];
    this.#keep({ insists_until: lasts_s && this.#now + lasts_s });
  }

  /**
   * @param {Slot} slot as the host has just sent it: the performance may have moved
   * @param {number} asked_at by this phone's clock, in Unix seconds
   */
  update(slot, asked_at) {
    if (slot.id === this.#kept.event) this.#keep({ slot, clock_fast_s: Math.max(asked_at - slot.read_at, 0) });
  }

  leave() {
    this.#keep({ event: undefined, slot: undefined });
  }

  /** The phone's clock, corrected by what the host has said. */
  get #now() {
    const own = Date.now() / 1000 - (this.#kept.clock_fast_s ?? 0);
    return Math.max(own, this.#slots[0]?.read_at ?? 0, this.slot?.read_at ?? 0);
  }

  /** @param {object} changes */
  #keep(changes) {
    this.#kept = { ...this.#kept, ...changes };
    this.#storage.setItem(KEY, JSON.stringify(this.#kept));
  }
}
