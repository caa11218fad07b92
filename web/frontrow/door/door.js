// The page at the door: choose a performance, scan tickets, and stay in touch with the other doors.

import { one, html, write } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { say } from "../sale/words.js";
import { readCodes } from "./camera.js";
import { TicketList } from "./ticket-list.js";

/** @typedef {import("./ticket-list.js").Decision} Decision */

const IDLE_MS = 500;
const AGAIN_MS = 2000;
const TICKETS_EVERY_MS = 30_000;
const FOUND_MAX = 20;

const start = one("#start", HTMLFormElement);
const scan = one("#scan", HTMLElement);
const verdict = one("#verdict", HTMLElement);
const state = one("#state", HTMLElement);
const takeOver = one("#take-over", HTMLButtonElement);
const search = one("#search", HTMLInputElement);
const found = one("#found", HTMLUListElement);

class Door {
  #url;
  #list;
  #about;
  #isOnline = false;
  /** Ends the request that waits for news, when there is something to tell. */
  #waiting = new AbortController();
  #ticketsAt = 0;

  /**
   * @param {number} eventId
   * @param {string} name
   */
  constructor(eventId, name) {
    this.#url = `/frontrow/door/api/events/${eventId}`;
    this.#list = new TicketList(localStorage, eventId);
    this.#about = { device: deviceId(), door: name };
  }

  /** Tells and hears news until the page is closed. */
  async run() {
    for (;;) {
      try {
        if (Date.now() - this.#ticketsAt > TICKETS_EVERY_MS) await this.#fetchTickets();
        await this.#sync(false);
        // Until the first guest is in, the host answers at once instead of waiting for news.
        if (this.#list.known.after === 0) await new Promise((resolve) => setTimeout(resolve, IDLE_MS));
      } catch (error) {
        if (isAborted(error)) continue;
        this.#isOnline = false;
        this.#show(error instanceof Problem && error.status === 403 ? `${say("You are signed out. Reload this page to sign in.")} ` : "");
        await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
      }
    }
  }

  /** Lets this phone decide without a network from now on. */
  async takeOver() {
    this.#waiting.abort();
    await this.#sync(true);
  }

  /** @param {string} code */
  async check(code) {
    let decision = this.#list.decide(code, this.#about.door, Date.now() / 1000);
    if (decision.verdict === "ask-keeper" || decision.verdict === "invalid") decision = await this.#ask(code, decision);
    if (decision.verdict === "admitted") this.#waiting.abort();
    this.#tell(code, decision);
    this.#show();
  }

  /** @param {string} words */
  find(words) {
    const items = this.#list.find(words).slice(0, FOUND_MAX).map(({ code, label, holder }) => {
      const button = html("button", { type: "button", class: "button" }, say("Let in"));
      button.addEventListener("click", () => void this.check(code));
      return html("li", {}, html("span", {}, html("b", {}, holder || say("No name")), ` ${label}`), button);
    });
    found.replaceChildren(...items);
  }

  /**
   * What the server says; without a network, what this phone can say by itself.
   * @param {string} code
   * @param {Decision} own
   * @returns {Promise<Decision>}
   */
  async #ask(code, own) {
    write(verdict, say("Checking …"));
    verdict.dataset.verdict = "";
    try {
      const { data } = await requestJson(`${this.#url}/admissions`, { method: "POST", body: { ...this.#about, code } });
      if (data.verdict === "admitted") this.#list.note(code, this.#about.door, Date.now() / 1000);
      return data;
    } catch (error) {
      // What is no code of a ticket is not even looked up.
      return error instanceof Problem && error.status === 422 ? { verdict: "invalid", door: "", at: null } : own;
    }
  }

  async #fetchTickets() {
    const { data } = await requestJson(`${this.#url}/tickets`);
    this.#list.replace(data.tickets);
    this.#ticketsAt = Date.now();
  }

  /** @param {boolean} takes_over */
  async #sync(takes_over) {
    this.#waiting = new AbortController();
    const message = this.#list.message;
    const body = { ...this.#about, ...message, takes_over };
    const { data } = await requestJson(`${this.#url}/sync`, { method: "POST", body, signal: this.#waiting.signal });
    this.#list.hear(message, data);
    this.#isOnline = true;
    takeOver.hidden = data.is_keeper || !data.is_silent;
    this.#show();
  }

  /** @param {string} [first] */
  #show(first = "") {
    const { known, tickets } = this.#list;
    const inside = say("{n} of {all} are in.", { n: Object.keys(known.used).length, all: tickets.size });
    const network = this.#isOnline ? say("Connected.") : known.isKeeper ? say("No network: this phone goes on by itself.") : say("No network: send people to “{door}”.", { door: known.keeperDoor });
    const untold = known.untold.length > 0 ? ` ${say("{n} to be sent.", { n: known.untold.length })}` : "";
    write(state, `${first}${inside} ${network}${untold}`);
  }

  /**
   * @param {string} code
   * @param {Decision} decision
   */
  #tell(code, { verdict: said, door, at }) {
    const ticket = this.#list.tickets.get(code);
    const who = ticket === undefined ? "" : `\n${[ticket.label, ticket.holder].filter(Boolean).join(", ")}`;
    const time = at === null ? "" : new Date(at * 1000).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit" });
    const words = {
      admitted: say("Let in") + who,
      used: say("Already used at {time}, {door}", { time, door }) + who,
      invalid: this.#isOnline ? say("Not a valid ticket for this performance") : say("Not in this phone’s list. Ask the box office."),
      "ask-keeper": door === "" ? say("This phone has no list yet. Connect it to the network.") : say("Send the guest to “{door}”. This phone cannot check the ticket now.", { door }),
    };
    verdict.dataset.verdict = said === "admitted" ? "admitted" : "refused";
    verdict.textContent = words[said];
    navigator.vibrate?.(said === "admitted" ? 80 : [200, 80, 200]);
  }
}

/** This phone to the others: random, and kept. */
function deviceId() {
  const kept = localStorage.getItem("frontrow:device");
  if (kept !== null) return kept;
  const made = crypto.randomUUID();
  localStorage.setItem("frontrow:device", made);
  return made;
}

/** @param {unknown} error */
function isAborted(error) {
  return error instanceof DOMException && error.name === "AbortError";
}

/** @param {{event: number, name: string}} chosen */
async function open({ event, name }) {
  start.hidden = true;
  scan.hidden = false;
  const door = new Door(event, name);
  takeOver.addEventListener("click", () => {
    const text = say("Continue only if the other phone is off. Tickets that it scanned offline could be used again.");
    if (confirm(text)) void door.takeOver();
  });
  search.addEventListener("input", () => door.find(search.value));
  void door.run();
  try {
    await readCodes(one("#camera", HTMLVideoElement), (code) => void door.check(code));
  } catch (error) {
    write(verdict, say("There is no camera. Look for the name below."));
    console.warn(error);
  }
}

async function begin() {
  // Two tabs would not know of each other's decisions.
  const isAlone = await new Promise((resolve) => {
    if (navigator.locks === undefined) return resolve(false);
    void navigator.locks.request("frontrow-door", { ifAvailable: true }, (lock) => {
      resolve(lock !== null);
      return lock === null ? undefined : new Promise(() => {});
    });
  });
  if (!isAlone) {
    const text = isSecureContext ? say("The door is open in another tab of this browser. Close that one first.") : say("Scanning needs HTTPS: phones give pages no camera without it.");
    return start.prepend(html("p", { role: "alert" }, text));
  }
  start.addEventListener("submit", (event) => {
    event.preventDefault();
    const values = new FormData(start);
    const chosen = { event: Number(values.get("event")), name: String(values.get("door")).trim() || say("Door") };
    localStorage.setItem("frontrow:door", JSON.stringify(chosen));
    void open(chosen);
  });
  one("#stop", HTMLButtonElement).addEventListener("click", () => {
    localStorage.removeItem("frontrow:door");
    location.reload();
  });
  one("button", HTMLButtonElement, start).disabled = false;
  const chosen = localStorage.getItem("frontrow:door");
  if (chosen !== null) void open(JSON.parse(chosen));
  await keepPage();
}

/** Lets the browser open this page without a network. */
async function keepPage() {
  await navigator.serviceWorker.register("/frontrow/door/service-worker.js", { scope: "/frontrow/door" });
  const parts = performance.getEntriesByType("resource").map(({ name }) => name).filter((name) => /\.(js|css|woff2|svg)$/.test(name));
  (await navigator.serviceWorker.ready).active?.postMessage([location.pathname, ...new Set(parts)]);
}

void begin();
