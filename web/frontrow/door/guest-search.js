// The search field at the door. The phone's own list answers at once, and the host is asked when the list has nothing.

import { html, one, refill, write } from "/assets/dom.js";
import { say } from "../sale/words.js";

/** @typedef {import("./ticket-list.js").Ticket} Ticket */
/** @typedef {{name: string, codes: string[], wanted: number}} Group its unused tickets, and how many guests are here */
/** @typedef {(code: string, group?: Group) => void} Check */

const ROWS_AT_ONCE = 20;
const GROUP_MIN = 3;
const TYPING_PAUSE_MS = 400;

export class GuestSearch {
  #field = one("#search", HTMLInputElement);
  #found = one("#found", HTMLUListElement);
  #note = one("#found-note", HTMLElement);
  #more = one("#more", HTMLButtonElement);
  #list;
  #link;
  #check;
  #shown = "";
  /** @type {{words: string, tickets: Ticket[], rows: number, host?: "asked" | "answered" | "has-more" | "away"}} */
  #results = { words: "", tickets: [], rows: 0 };

  /**
   * @param {import("./ticket-list.js").TicketList} list
   * @param {import("./host-link.js").HostLink} link
   * @param {Check} check
   */
  constructor(list, link, check) {
    this.#list = list;
    this.#link = link;
    this.#check = check;
    this.#field.addEventListener("input", () => void this.show());
    this.#more.addEventListener("click", () => {
      this.#results.rows *= 2;
      void this.show();
    });
  }

  /** Shows the tickets that match the field. */
  async show() {
    const words = this.#field.value;
    const listed = await this.#list.listedCode(words.trim());
    if (words !== this.#field.value) return;
    // While the words stay, so does each row: another guest's button must not move under a finger.
    if (words !== this.#results.words) this.#results = { words, tickets: [], rows: ROWS_AT_ONCE };
    const [results, matches] = [this.#results, this.#list.find(listed)];
    const now = [...results.tickets, ...matches];
    results.tickets = [...new Map(now.map((each) => [each.code, this.#list.get(each.code) ?? each])).values()];
    const hasNone = results.tickets.length === 0 && listed !== "";
    if (hasNone && results.host === undefined) void this.#askHost();
    this.#more.hidden = results.tickets.length <= results.rows;
    write(this.#note, results.host === "has-more" ? say("More tickets match. Type more of the name.") : "");
    const none =
      results.host === "away" ? say("Not in this phone’s list. Ask the box office.") : say("No ticket matches.");
    if (hasNone && results.host === "asked") write(this.#note, say("Checking …"));
    this.#showRows(results.tickets, hasNone && results.host !== "asked" ? none : "");
  }

  async #askHost() {
    const results = this.#results;
    results.host = "asked";
    await new Promise((resolve) => setTimeout(resolve, TYPING_PAUSE_MS));
    if (results !== this.#results) return;
    try {
      const { tickets, has_more } = await this.#link.search(results.words.trim());
      results.tickets.push(...tickets);
      results.host = has_more ? "has-more" : "answered";
    } catch {
      results.host = "away";
    }
    await this.show();
  }

  /**
   * @param {Ticket[]} tickets
   * @param {string} none the sentence in their place
   */
  #showRows(tickets, none) {
    const most = this.#results.rows;
    const rows = tickets.slice(0, most).map((each) => ({ ...each, spellings: null, status: this.#statusOf(each) }));
    const parties = this.#list.partiesIn(tickets).filter((party) => party.length >= GROUP_MIN);
    const groups = parties.slice(0, most).map((party) => this.#groupRow(party));
    // Unchanged rows stay, with the focus and a finger on them.
    const shown = JSON.stringify([rows, none, groups.map((row) => row.textContent)]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const items = rows.map(({ code, holder, label, reduction = "", status, valid_for, is_unpaid, is_rehearsal }) => {
      const action = valid_for || is_unpaid ? say("Check") : say("Let in");
      const button = html("button", { type: "button", class: "button" }, action);
      button.addEventListener("click", () => this.#check(code));
      const rehearsal = is_rehearsal ? say("Rehearsal: no real ticket") : "";
      const notes = [rehearsal, reduction, status].filter(Boolean).map((note) => html("small", {}, note));
      return html("li", {}, html("span", {}, html("b", {}, holder || say("No name")), ` ${label}`, ...notes), button);
    });
    const typed = new Map(
      [...this.#found.querySelectorAll("input")].map((count) => [count.dataset.party, count.value]),
    );
    refill(this.#found, ...(none ? [html("li", {}, none)] : [...groups, ...items]));
    for (const count of this.#found.querySelectorAll("input")) count.value = typed.get(count.dataset.party) ?? "";
  }

  /** @param {Ticket[]} party */
  #groupRow(party) {
    const [first, all] = [/** @type {Ticket} */ (party[0]), party.length];
    const name = first.buyer || first.holder || say("No name");
    const codes = party.map(({ code }) => code).filter((code) => !this.#list.known.used[code]);
    const n = codes.length;
    const whole = html("button", { type: "button", class: "button button-primary" }, say("Let all {n} in", { n }));
    whole.addEventListener("click", () => this.#check(first.code, { name, codes, wanted: n }));
    const count = html("input", {
      type: "number",
      min: 1,
      max: n,
      required: true,
      "aria-label": say("Guests"),
      "data-party": first.party,
    });
    count.placeholder = `1–${n}`;
    const part = html("form", {}, count, html("button", { class: "button" }, say("Let this many in")));
    part.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#check(first.code, { name, codes, wanted: count.valueAsNumber });
      count.value = "";
    });
    const about = html("span", {}, html("b", {}, name), say("{n} of {all} are in.", { n: all - n, all }));
    if (first.is_rehearsal) about.append(html("small", {}, say("Rehearsal: no real ticket")));
    return html("li", { class: "door-group" }, about, html("fieldset", { disabled: n === 0 }, whole, part));
  }

  /** @param {Ticket} ticket only one that the host has found has `valid_for` */
  #statusOf({ code, valid_for, is_unpaid }) {
    const unpaid = is_unpaid ? say("Reserved, but unpaid. Send the guest to the box office.") : "";
    if (valid_for) return `${unpaid} ${say("Ticket for another performance")}: ${valid_for}`.trim();
    if (valid_for === undefined && !this.#list.get(code)) return say("No longer valid");
    if (unpaid) return unpaid;
    const admission = this.#list.known.used[code];
    return admission === undefined ? "" : usedAt(admission);
  }
}

/** @param {{door: string, at: number}} admission */
export function usedAt({ door, at }) {
  const then = new Date(at * 1000);
  const dateStyle = then.toDateString() === new Date().toDateString() ? undefined : "medium";
  const time = then.toLocaleString([], { dateStyle, timeStyle: "short" });
  return say("Already used at {time}, {door}", { time, door });
}
