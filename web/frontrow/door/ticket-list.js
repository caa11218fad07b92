// What a phone at the door knows, kept in this browser: all tickets, who is in, and what the host has not heard yet.

import { digitsOf, matchOf, spellingsOf } from "./name-search.js";

/** @typedef {{label: string, holder: string, tier: string, reduction?: string, number?: string, is_rehearsal?: boolean}} Shown */
/** @typedef {{reduction?: string, number?: string, buyer?: string, party?: string, plain_digest?: string}} Details */
/** @typedef {Shown & Details & {code: string, is_unpaid?: boolean, valid_for?: string, spellings?: import("./name-search.js").Spellings}} Ticket */
/** @typedef {{tickets: string[][], unpaid?: string[][], details?: Record<string, Details>, label_words?: string}} List */
/** @typedef {{door: string, at: number}} Admission `at` in Unix seconds */
/** @typedef {{code: string, at: number, scan?: string}} Untold an admission that the host has not heard of */
/**
 * @typedef {object} Decision
 * @property {"admitted" | "used" | "invalid" | "ask-keeper" | "unlisted" | "signed-out" | "busy"} verdict
 * @property {string} door
 * @property {number | null} at
 * @property {string} [reason] why the ticket is invalid
 * @property {string} [valid_for] the other performance that it is for
 * @property {Shown | null} [ticket]
 */
/** @typedef {{place: string, position: number, state: string, door: string, at: number}} Change */
/**
 * @typedef {object} Known
 * @property {Record<string, Admission>} used by code
 * @property {Record<string, string>} [ended] why tickets are no longer valid, by code
 * @property {Untold[]} untold
 * @property {number} after the last change that is in `used`
 * @property {boolean} isKeeper whether this phone may decide without a network
 * @property {string} keeperDoor
 * @property {number} [format]
 */

/** Admissions that the host takes at once. */
const TOLD_MAX = 200;
/** Release 0.1.1 stored no format, and other codes for the same tickets. */
const FORMAT = 2;
const DIGEST_BYTES = 12;
/** A code with one of these reasons never becomes valid again. */
const FINAL_REASONS = ["refunded", "exchanged"];
const PREFIX = "frontrow:door:";

/**
 * Removes all that is stored about other performances, except admissions that the host has not heard of.
 * The rest would fill the storage within a season, and it holds names.
 * @param {Storage} storage
 * @param {number | undefined} eventId the performance to keep
 * @returns {{eventId: number, count: number}[]} the unsent admissions
 */
export function forgetOthers(storage, eventId) {
  const unsent = [];
  for (const name of Object.keys(storage).filter((each) => each.startsWith(PREFIX))) {
    const [id, part] = name.slice(PREFIX.length).split(":");
    if (Number(id) === eventId && part !== "tickets") continue;
    const count = part ? 0 : JSON.parse(storage.getItem(name) ?? "{}").untold?.length;
    if (count) unsent.push({ eventId: Number(id), count });
    else storage.removeItem(name);
  }
  return unsent;
}

export class TicketList {
  #storage;
  #name;
  /** @type {string[]} */
  #labelWords = [];
  /** Whether a reload without a network finds the list again. */
  isStored = true;
  /** @type {Map<string, Ticket>} */
  tickets = new Map();
  /** The places of unpaid reservations. The search finds them, and they admit nobody. @type {Map<string, Ticket>} */
  unpaid = new Map();
  /** @type {Known} */
  known = { used: {}, untold: [], after: 0, isKeeper: false, keeperDoor: "", format: FORMAT };

  /**
   * @param {Storage} storage
   * @param {number} eventId
   */
  constructor(storage, eventId) {
    this.#storage = storage;
    this.#name = `${PREFIX}${eventId}`;
    const kept = JSON.parse(storage.getItem(this.#name) ?? "null");
    if (kept?.format === FORMAT) {
      this.known = kept;
      this.#take(JSON.parse(storage.getItem(`${this.#name}:list`) ?? '{"tickets": []}'));
      this.#removeEnded();
    } else if (kept !== null) {
      this.#keep({ ...this.known, untold: kept.untold });
    }
  }

  /** @param {List} list as the host sends it */
  replace(list) {
    const before = [...this.tickets.keys()];
    this.#take(list);
    try {
      this.#storage.setItem(`${this.#name}:list`, JSON.stringify(list));
      this.isStored = true;
    } catch (error) {
      // The list of a stadium may not fit. The open page goes on, and a reload needs the network.
      this.#storage.removeItem(`${this.#name}:list`);
      this.isStored = false;
      console.warn(error);
    }
    const dropped = before.filter((code) => !this.get(code)).map((code) => [code, "dropped"]);
    const ended = { ...Object.fromEntries(dropped), ...this.known.ended };
    const lasting = Object.entries(ended).filter(([code, reason]) => FINAL_REASONS.includes(reason) || !this.get(code));
    this.#end(Object.fromEntries(lasting));
  }

  /**
   * The code under which a scanned ticket is listed. Tickets of release 0.1.1 are listed with a digest of theirs.
   * @param {string} scanned
   */
  async listedCode(scanned) {
    if (this.tickets.has(scanned)) return scanned;
    const bytes = new Uint8Array(await crypto.subtle.digest("SHA-256", new TextEncoder().encode(scanned)));
    const digest = [...bytes.slice(0, DIGEST_BYTES)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
    return [...this.tickets.values()].find((ticket) => ticket.plain_digest === digest)?.code ?? scanned;
  }

  /** A valid ticket or an unpaid place. @param {string} code */
  get(code) {
    return this.tickets.get(code) ?? this.unpaid.get(code);
  }

  /** @param {string} code */
  isUntold(code) {
    return this.known.untold.some((each) => each.code === code);
  }

  /** How many guests with a valid ticket are in. */
  get inside() {
    return Object.keys(this.known.used).filter((code) => this.tickets.has(code)).length;
  }

  /**
   * Decides on a ticket without the host. Only the keeper may admit, and it stores a yes before it says so.
   * @param {string} code
   * @param {string} door
   * @param {number} at Unix seconds
   * @param {string} [scan] the id under which the host was asked
   * @returns {Decision}
   */
  decide(code, door, at, scan) {
    const { used, ended = {}, untold, isKeeper, keeperDoor } = this.known;
    if (Object.hasOwn(ended, code)) return { verdict: "invalid", reason: ended[code], door: "", at: null };
    const before = Object.hasOwn(used, code) ? used[code] : undefined;
    if (before !== undefined) return { verdict: "used", ...before };
    if (this.unpaid.has(code)) return { verdict: "invalid", reason: "unpaid", door: "", at: null };
    if (!this.tickets.has(code)) return { verdict: "unlisted", door: "", at: null };
    if (!isKeeper) return { verdict: "ask-keeper", door: keeperDoor, at: null };
    this.#keep({ ...this.known, used: { ...used, [code]: { door, at } }, untold: [...untold, { code, at, scan }] });
    return { verdict: "admitted", door, at };
  }

  /**
   * Remembers an answer of the host, in case the network fails before the next update.
   * @param {string} code
   * @param {Decision} decision
   */
  note(code, { verdict, door, at, reason = "" }) {
    if (verdict === "invalid") {
      if (this.tickets.has(code) || FINAL_REASONS.includes(reason)) this.#end({ ...this.known.ended, [code]: reason });
      return;
    }
    this.#keep({ ...this.known, used: { ...this.known.used, [code]: { door, at: at ?? Date.now() / 1000 } } });
  }

  /** From now on this phone admits nobody without a network. */
  leave() {
    this.#keep({ ...this.known, isKeeper: false, keeperDoor: "" });
  }

  /** What the host has to hear next. */
  get message() {
    return { after: this.known.after, admitted: this.known.untold.slice(0, TOLD_MAX) };
  }

  /**
   * The host has heard a message, and says what is new.
   * @param {{admitted: Untold[]}} message
   * @param {{changes: Change[], is_keeper: boolean, keeper_door: string}} news
   */
  hear({ admitted }, { changes, is_keeper, keeper_door }) {
    const used = { ...this.known.used };
    const untold = this.known.untold.filter((each) => !admitted.includes(each));
    const own = new Set(untold.map(({ code }) => code));
    let after = this.known.after;
    for (const { place, position, state, door, at } of changes) {
      after = Math.max(after, position);
      if (state !== "withdrawn") used[place] = { door, at };
      else if (!own.has(place)) delete used[place];
    }
    this.#keep({ ...this.known, used, untold, after, isKeeper: is_keeper, keeperDoor: keeper_door });
  }

  /**
   * The tickets that match, the best first.
   * @param {string} words a name, a seat, or a ticket's number or code
   */
  find(words) {
    const scanned = this.tickets.get(words.trim());
    if (scanned !== undefined) return [scanned];
    const found = this.#matching(words);
    if (found.length > 0) return found;
    // The ticket may be in another language than this page. A single letter is a row.
    const isLabel = (/** @type {string} */ word) =>
      word.replace(",", "").length > 1 && spellingsOf(word)[0].every((part) => this.#labelWords.includes(part));
    return this.#matching(words.split(/\s+/).filter((word) => !isLabel(word)).join(" "));
  }

  /**
   * The orders of which all tickets are among the found ones.
   * @param {Ticket[]} found
   */
  partiesIn(found) {
    /** @type {Map<string | undefined, Ticket[]>} */
    const parties = new Map(found.filter(({ party }) => party).map(({ party }) => [party, []]));
    for (const ticket of this.tickets.values()) parties.get(ticket.party)?.push(ticket);
    const codes = new Set(found.map(({ code }) => code));
    return [...parties.values()].filter((party) => party.every(({ code }) => codes.has(code)));
  }

  /** @param {string} words */
  #matching(words) {
    const [typed, digits] = [spellingsOf(words), digitsOf(words)];
    const matches = [...this.tickets.values(), ...this.unpaid.values()].map((ticket) => {
      ticket.spellings ??= spellingsOf(`${ticket.holder} ${ticket.buyer ?? ""} ${ticket.label}`);
      const hasNumber = ticket.number?.replace("-", "").toLowerCase() === digits;
      return { ticket, match: hasNumber ? Number.MAX_SAFE_INTEGER : matchOf(typed, ticket.spellings) };
    });
    return matches
      .filter(({ match }) => match > 0)
      .sort((one, other) => other.match - one.match)
      .map(({ ticket }) => ticket);
  }

  /** @param {Record<string, string>} ended */
  #end(ended) {
    this.#keep({ ...this.known, ended });
    this.#removeEnded();
  }

  /** The stored list may be older than the host's answer to a scan. */
  #removeEnded() {
    for (const code of Object.keys(this.known.ended ?? {})) this.tickets.delete(code);
  }

  /** @param {Known} known */
  #keep(known) {
    this.#storage.setItem(this.#name, JSON.stringify(known));
    this.known = known;
  }

  /** @param {List} list */
  #take({ tickets, unpaid = [], details = {}, label_words = "" }) {
    this.#labelWords = spellingsOf(label_words)[0];
    this.tickets = new Map(
      tickets.map(([code = "", label = "", holder = "", tier = ""]) => [code, { code, label, holder, tier, ...details[code] }]),
    );
    this.unpaid = new Map(
      unpaid.map(([code = "", label = "", holder = "", tier = ""]) => [code, { code, label, holder, tier, ...details[code], is_unpaid: true }]),
    );
  }
}
