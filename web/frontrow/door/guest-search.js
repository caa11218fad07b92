// The search field at the door. The phone's own list answers at once, and the host is asked when the list has nothing.

import { html, one, write } from "/assets/dom.js";
import { say } from "../sale/words.js";

/** @typedef {import("./ticket-list.js").Ticket} Ticket */

const FOUND_MAX = 20;
const TYPING_PAUSE_MS = 400;

export class GuestSearch {
  #field = one("#search", HTMLInputElement);
  #found = one("#found", HTMLUListElement);
  #note = one("#found-note", HTMLElement);
  #list;
  #link;
  #check;
  #shown = "";
  /** @type {{words: string, tickets: Ticket[], host?: "asked" | "answered" | "has-more" | "away"}} */
  #results = { words: "", tickets: [] };

  /**
   * @param {import("./ticket-list.js").TicketList} list
   * @param {import("./host-link.js").HostLink} link
   * @param {(code: string) => void} check
   */
  constructor(list, link, check) {
    this.#list = list;
    this.#link = link;
    this.#check = check;
    this.#field.addEventListener("input", () => void this.show());
  }

  /** Shows the tickets that match the field. */
  async show() {
    const words = this.#field.value;
    const listed = await this.#list.listedCode(words.trim());
    if (words !== this.#field.value) return;
    // While the words stay, so does each row: another guest's button must not move under a finger.
    if (words !== this.#results.words) this.#results = { words, tickets: [] };
    const [results, matches] = [this.#results, this.#list.find(listed)];
    const now = [...results.tickets, ...matches.slice(0, FOUND_MAX)];
    results.tickets = [...new Map(now.map((each) => [each.code, this.#list.tickets.get(each.code) ?? each])).values()];
    const hasNone = results.tickets.length === 0 && listed !== "";
    if (hasNone && results.host === undefined) void this.#askHost();
    const hasMore = matches.length > FOUND_MAX || results.host === "has-more";
    write(this.#note, hasMore ? say("More tickets match. Type more of the name.") : "");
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
      results.tickets.push(...tickets.slice(0, FOUND_MAX));
      results.host = has_more || tickets.length > FOUND_MAX ? "has-more" : "answered";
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
    const rows = tickets.map((ticket) => ({ ...ticket, spellings: null, status: this.#statusOf(ticket) }));
    // Unchanged rows stay, with the focus and a finger on them.
    const shown = JSON.stringify([rows, none]);
    if (shown === this.#shown) return;
    this.#shown = shown;
    const items = rows.map(({ code, holder, label, reduction = "", status, valid_for }) => {
      const button = html("button", { type: "button", class: "button" }, valid_for ? say("Check") : say("Let in"));
      button.addEventListener("click", () => this.#check(code));
      const notes = [reduction, status].filter(Boolean).map((note) => html("small", {}, note));
      return html("li", {}, html("span", {}, html("b", {}, holder || say("No name")), ` ${label}`, ...notes), button);
    });
    this.#found.replaceChildren(...(none ? [html("li", {}, none)] : items));
  }

  /** @param {Ticket} ticket only one that the host has found has `valid_for` */
  #statusOf({ code, valid_for }) {
    if (valid_for) return `${say("Ticket for another performance")}: ${valid_for}`;
    if (valid_for === undefined && !this.#list.tickets.has(code)) return say("No longer valid");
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
