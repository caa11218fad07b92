// The waiting room: a place that moves, kept over a reload, and a lottery that this browser checks by itself.

import "/assets/components/verdict-mark.js";
import { button, html, setDisabled, write } from "/assets/dom.js";
import { Problem, requestJson } from "/assets/fetch.js";
import { moment, toDate } from "/assets/format.js";
import { Stream } from "/assets/stream.js";
import { checkLottery } from "./lottery.js";
import { roughly } from "./money.js";
import { refusal } from "./sale.js";
import { count, say } from "./words.js";

const SILENCE_MS = 20_000;

export class WaitingRoom {
  #root;
  #url;
  #buyer;
  #storage;
  #name;
  #onTurn;
  #place = html("p", { class: "room-place figure", role: "status" });
  #words = html("p", { class: "room-words" });
  #button = button(say("Join the queue"), () => this.#enter(), { class: "button button-primary" });
  #findings = html("ul", { class: "room-findings" });
  /** @type {{ticket: string, seed_sha256: string}} */
  #kept;

  /**
   * @param {HTMLElement} root
   * @param {number} eventId
   * @param {string} buyer
   * @param {Storage} storage
   * @param {(ticket: string) => void} onTurn
   */
  constructor(root, eventId, buyer, storage, onTurn) {
    this.#root = root;
    this.#buyer = buyer;
    this.#storage = storage;
    this.#onTurn = onTurn;
    this.#url = `/api/frontrow/events/${eventId}/queue`;
    this.#name = `frontrow:room:${eventId}`;
    this.#kept = JSON.parse(storage.getItem(this.#name) ?? "null") ?? { ticket: "", seed_sha256: "" };
  }

  /** Shows the room, or the place that this tab has in it. */
  async begin() {
    const { data: room } = await requestJson(this.#url);
    let how = say("The queue is open. New arrivals join at the end.");
    if (room.opens_at === null) how = say("It opens with the sale. Everybody who is in by then takes part in a lottery for the first places.");
    else if (!room.open) how = say("It opens on {time}. Everybody who is in by then takes part in a lottery for the first places; coming earlier is no advantage.", { time: moment(toDate(room.opens_at)) });
    const about = html(
      "details",
      { class: "room-about small" },
      html("summary", {}, say("How the lottery is kept honest")),
      html("p", {}, say("Before the opening the organiser publishes the hash of a secret seed. At the opening it publishes the seed and the hash of all tickets. The order is that of HMAC-SHA256(seed, ticket), so nobody can choose who is first after seeing who came. Your browser can work it out again:")),
      html("p", { class: "figure room-hash" }, `${say("seed’s hash")} ${room.seed_sha256}`),
      button(say("Check the lottery"), () => this.#verify()),
      this.#findings,
    );
    this.#words.textContent = how;
    this.#root.replaceChildren(html("h2", { class: "sale-title" }, say("Waiting room")), this.#place, this.#words, this.#button, about);
    this.#root.hidden = false;
    if (this.#kept.ticket !== "") this.#follow();
  }

  async #enter() {
    setDisabled(this.#button, true);
    try {
      const { data } = await requestJson(this.#url, { method: "POST", body: { buyer: this.#buyer } });
      this.#kept = { ticket: data.ticket, seed_sha256: data.place === null ? data.seed_sha256 : "" };
      this.#storage.setItem(this.#name, JSON.stringify(this.#kept));
      this.#follow();
    } catch (error) {
      if (!(error instanceof Problem)) reportError(error);
      else if (error.status >= 400 && error.status < 500) return write(this.#words, refusal(error));
      write(this.#words, error instanceof Problem ? say("The waiting room does not answer. Try again.") : say("This page has failed. Reload it to go on."));
    } finally {
      setDisabled(this.#button, false);
    }
  }

  #follow() {
    this.#words.tabIndex = -1;
    if (document.activeElement === this.#button) this.#words.focus();
    this.#button.hidden = true;
    const stream = new Stream(`${this.#url}/${this.#kept.ticket}/events`, {
      staleAfter_ms: SILENCE_MS,
      onEvent: ({ type, data }) => {
        if (type !== "place") return;
        const place = JSON.parse(data);
        this.#show(place);
        if (!place.admitted) return;
        stream.close();
        this.#onTurn(this.#kept.ticket);
      },
      onState: ({ name, problem }) => {
        if (name !== "waiting" || problem?.status !== 404) return;
        // The room or the ticket is gone: begin anew.
        stream.close();
        this.#storage.removeItem(this.#name);
        this.#button.hidden = false;
      },
    });
  }

  /** @param {{place: number | null, ahead: number | null, admitted: boolean, estimate_s: number | null, opens_at: number | null}} place */
  #show({ place, ahead, admitted, estimate_s, opens_at }) {
    this.#root.toggleAttribute("data-admitted", admitted);
    if (admitted) {
      write(this.#place, say("Your turn"));
      write(this.#words, say("You had place {place}. Choose your seats.", { place: count(place) }));
    } else if (place === null) {
      write(this.#place, say("You are in"));
      if (opens_at === null) write(this.#words, say("The lottery is drawn when the sale opens. You may reload this page; your place is kept."));
      else write(this.#words, say("The lottery is drawn on {time}. You may reload this page; your place is kept.", { time: moment(toDate(opens_at)) }));
    } else {
      write(this.#place, say("{n} before you", { n: count(ahead) }));
      const wait = estimate_s === null ? say("Nobody is let in just now.") : say("Your turn comes in {time}.", { time: roughly(estimate_s) });
      write(this.#words, `${say("You have place {place}.", { place: count(place) })} ${wait} ${say("You may reload this page; your place is kept.")}`);
    }
  }

  async #verify() {
    const tell = (/** @type {string} */ words) => this.#findings.replaceChildren(html("li", {}, words));
    if (!globalThis.crypto?.subtle) return tell(say("This browser works out hashes only over HTTPS or on localhost."));
    try {
      const { data } = await requestJson(`${this.#url}/lottery`);
      const found = await checkLottery(data, this.#kept.seed_sha256, crypto.subtle);
      const items = found.map(({ name, holds }) => html("li", {}, mark(holds), ` ${name}`));
      this.#findings.replaceChildren(...items, html("li", { class: "soft" }, say("{n} took part.", { n: count(data.places.length) })));
    } catch {
      tell(say("It is not drawn yet."));
    }
  }
}

/** @param {boolean} holds */
function mark(holds) {
  return html("verdict-mark", { verdict: holds ? "holds" : "broke" });
}
