// A door's connection to the host: it asks about each scan, and keeps the phone's list up to date for a time offline.

import { Problem, requestJson } from "/assets/fetch.js";

/** @typedef {import("./ticket-list.js").Decision} Decision */

/** How long a guest waits for the host, and how long when the host did not answer the last time. */
const ANSWER_MS = 4000;
const ANSWER_OFFLINE_MS = 1000;
/** A scan without an answer may have admitted the guest. For this long, the same ticket repeats that scan. */
const REPEAT_MS = 60_000;
const CHECKS_AT_ONCE = 4;
const AGAIN_MS = 2000;
const TICKETS_EVERY_MS = 30_000;
/** A list that keeps changing is loaded at most this share of the time, unless `TICKETS_EVERY_MS` has passed. */
const LOADING_SHARE_MAX = 0.1;
/** Seats are named in the language of the page. */
const HEADERS = { "accept-language": document.documentElement.lang };

export class HostLink {
  #url;
  #list;
  #about;
  #onChange;
  /** Ends the request that waits for news, when there is something to tell. */
  #waiting = new AbortController();
  #takesOver = false;
  #hasLeft = false;
  #version = "";
  #loaded = { version: "", at: 0, took_ms: 0 };
  /** @type {Map<string, {scan: string, at: number}>} by code */
  #unanswered = new Map();
  /** @type {"offline" | "online" | "signed-out" | "failed"} */
  state = "offline";
  isKeeperSilent = false;
  /** @type {(slot: import("./choice.js").Slot, asked_at: number) => void} */
  onSlot = () => {};

  /**
   * @param {number} eventId
   * @param {{device: string, door: string}} about
   * @param {import("./ticket-list.js").TicketList} list
   * @param {() => void} onChange
   */
  constructor(eventId, about, list, onChange) {
    this.#url = `/frontrow/door/api/events/${eventId}`;
    this.#about = about;
    this.#list = list;
    this.#onChange = onChange;
  }

  /** Tells and hears news until the phone leaves. */
  async run() {
    addEventListener("offline", () => this.#waiting.abort());
    while (!this.#hasLeft) {
      try {
        await this.#sync();
        if (this.#needsTickets()) await this.#loadTickets();
        this.state = "online";
        this.#onChange();
      } catch (error) {
        if (error instanceof DOMException && error.name === "AbortError") continue;
        this.#failed(error);
        await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
      }
    }
  }

  /** Lets this phone decide without a network from now on. */
  takeOver() {
    this.#takesOver = true;
    this.#waiting.abort();
  }

  /** Tells the last admissions, and lets another phone keep the list. Rejects without a network. */
  async leave() {
    this.#hasLeft = true;
    this.#waiting.abort();
    this.#list.leave();
    const message = this.#list.message;
    const body = { ...this.#about, ...message, leaves: true };
    const { data } = await requestJson(`${this.#url}/sync`, { method: "POST", body, timeout_ms: ANSWER_MS });
    this.#list.hear(message, data);
  }

  /**
   * The host's search, which also knows invoices, orders and other performances. Rejects without a network.
   * @param {string} words
   * @returns {Promise<{tickets: import("./ticket-list.js").Ticket[], has_more: boolean}>}
   */
  async search(words) {
    return (await requestJson(`${this.#url}/search`, { method: "POST", body: { words }, headers: HEADERS })).data;
  }

  /**
   * The host's decision. Only when the host cannot be reached, this phone's own.
   * @param {string} code
   * @returns {Promise<Decision>}
   */
  async check(code, isHostAway = false) {
    const { door } = this.#about;
    if (isHostAway || this.#list.isUntold(code)) return this.#list.decide(code, door, Date.now() / 1000);
    const scan = this.#scanOf(code);
    const timeout_ms = this.state === "offline" ? ANSWER_OFFLINE_MS : ANSWER_MS;
    const body = { ...this.#about, code, scan };
    /** @type {Decision} */
    let decision;
    try {
      decision = (await requestJson(`${this.#url}/admissions`, { method: "POST", body, headers: HEADERS, timeout_ms }))
        .data;
    } catch (error) {
      return this.#withoutAnswer(code, scan, error);
    }
    this.#unanswered.delete(code);
    this.#list.note(code, decision);
    return decision;
  }

  /**
   * Admits up to `wanted` guests, each as if their ticket was scanned. It passes over tickets that are used or invalid.
   * @param {string[]} codes
   * @param {number} wanted
   */
  async checkGroup(codes, wanted) {
    /** @type {{admitted: string[], refusal?: Decision}} */
    const result = { admitted: [] };
    let [next, left] = [0, wanted];
    while (left > 0 && next < codes.length && ["used", "invalid", undefined].includes(result.refusal?.verdict)) {
      const some = codes.slice(next, next + Math.min(left, CHECKS_AT_ONCE));
      // A group waits only once for a host that is away.
      const decisions = await Promise.all(some.map((code) => this.check(code, next > 0 && this.state === "offline")));
      next += some.length;
      left = wanted - result.admitted.push(...some.filter((_, at) => decisions[at]?.verdict === "admitted"));
      result.refusal = left ? (decisions.find(({ verdict }) => verdict !== "admitted") ?? result.refusal) : undefined;
    }
    return result;
  }

  /**
   * @param {string} code
   * @param {string} scan
   * @param {unknown} error
   * @returns {Decision}
   */
  #withoutAnswer(code, scan, error) {
    const status = error instanceof Problem ? error.status : 0;
    if (status === 422) return { verdict: "invalid", door: "", at: null };
    if (status === 429) return { verdict: "busy", door: "", at: null };
    this.#failed(error);
    this.#waiting.abort();
    if (this.state === "signed-out") return { verdict: "signed-out", door: "", at: null };
    const decision = this.#list.decide(code, this.#about.door, Date.now() / 1000, scan);
    if (decision.verdict === "admitted") this.#unanswered.delete(code);
    return decision;
  }

  /** @param {string} code */
  #scanOf(code) {
    for (const [each, { at }] of this.#unanswered) if (Date.now() - at > REPEAT_MS) this.#unanswered.delete(each);
    const asked = this.#unanswered.get(code) ?? { scan: crypto.randomUUID(), at: Date.now() };
    this.#unanswered.set(code, asked);
    return asked.scan;
  }

  /** @param {unknown} error */
  #failed(error) {
    if (error instanceof Problem) {
      this.state = error.type.endsWith("signed-out") ? "signed-out" : "offline";
    } else {
      this.state = "failed";
      reportError(error);
    }
    this.#onChange();
  }

  #needsTickets() {
    const age_ms = Date.now() - this.#loaded.at;
    // The phone's clock may have been set back, or the phone may have slept during the last load.
    if (age_ms < 0 || age_ms > TICKETS_EVERY_MS) return true;
    const hasChanged = this.#loaded.version !== this.#version;
    return hasChanged && age_ms > this.#loaded.took_ms / LOADING_SHARE_MAX;
  }

  async #loadTickets() {
    const began = Date.now();
    const { data } = await requestJson(`${this.#url}/tickets`, { headers: HEADERS });
    this.#list.replace(data);
    if (data.slot) this.onSlot(data.slot, began / 1000);
    this.#loaded = { version: this.#version, at: began, took_ms: Date.now() - began };
  }

  async #sync() {
    this.#waiting = new AbortController();
    const message = this.#list.message;
    const takes_over = this.#takesOver;
    // No list has the version "?", so the host answers at once.
    const list_version = this.state === "online" ? this.#version : "?";
    const body = { ...this.#about, ...message, takes_over, list_version };
    const { data } = await requestJson(`${this.#url}/sync`, { method: "POST", body, signal: this.#waiting.signal });
    if (takes_over) this.#takesOver = false;
    this.#list.hear(message, data);
    this.#version = data.list_version;
    this.isKeeperSilent = data.is_silent;
  }
}
