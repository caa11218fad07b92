// The customer's side of the box office: asks, keeps what was asked in this browser, and asks again until there is an answer.

import { Problem, requestJson } from "/assets/fetch.js";
import { factsInWords, refreshFacts, shownFacts } from "./facts.js";
import { money } from "./money.js";
import { asking, bySeat, discounted, held, lapsed, NEW, notOrdered, ordered, over, paid, quoted, refusal, refused, restored } from "./sale.js";
import { say } from "./words.js";

/** @typedef {import("./sale.js").Sale} Sale */

const AGAIN_MS = 1000;
const HOLDS = "/api/frontrow/holds";
const ORDERS = "/api/frontrow/orders";
const QUOTES = "/api/frontrow/quotes";

/**
 * Who this browser is to the box office: a name by lot.
 * @param {Storage} storage
 * @returns {string}
 */
export function buyerOf(storage) {
  const known = storage.getItem("frontrow:buyer");
  if (known !== null) return known;
  const name = `guest-${random()}`;
  storage.setItem("frontrow:buyer", name);
  return name;
}

/** Random enough for a key, also where `crypto.randomUUID` is not to be had (plain HTTP). */
function random() {
  return [...crypto.getRandomValues(new Uint8Array(12))].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}

export class BoxOffice {
  /** @type {Sale} */
  sale;
  #eventId;
  #storage;
  #onChange;
  #name;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #ending;
  /** @type {Promise<unknown> | undefined} the latest request for a price */
  #quoting;
  #hasSaidRefusal = false;
  /** A ticket of the waiting room, where there is one. */
  ticket = "";

  /**
   * @param {number} eventId
   * @param {Storage} storage
   * @param {(sale: Sale, before: Sale) => void} onChange
   */
  constructor(eventId, storage, onChange) {
    this.#eventId = eventId;
    this.#storage = storage;
    this.#onChange = onChange;
    this.#name = `frontrow:sale:${eventId}`;
    this.buyer = buyerOf(storage);
    this.sale = restored(JSON.parse(storage.getItem(this.#name) ?? "null"), Date.now());
  }

  /** Another tab of this browser has changed the sale. */
  refresh() {
    const before = this.sale;
    this.sale = restored(JSON.parse(this.#storage.getItem(this.#name) ?? "null"), Date.now());
    this.#onChange(this.sale, before);
  }

  /** Goes on with what was under way before it was loaded anew. */
  resume() {
    this.#become(this.sale);
    if (this.sale.step === "holding") void this.#hold();
    if (this.sale.step === "paying") void this.#pay();
    else if (this.sale.step !== "done") void this.#checkOrder();
  }

  /** The buyer may have paid on the provider's page, which this page does not hear of. */
  async #checkOrder() {
    const { order } = this.sale;
    if (order === "") return;
    const answer = await requestJson(`${ORDERS}/${order}`).catch(() => null);
    if (answer?.data.state === "confirmed" && this.sale.order === order) this.#become(paid(this.sale, 200, null, answer.data));
  }

  #lapse() {
    this.#become(lapsed(this.sale));
    void this.#checkOrder();
  }

  /**
   * Holds seats, or places of an area.
   * @param {{seats?: number[], area?: number, quantity?: number}} what
   */
  async hold(what) {
    const body = { event_id: this.#eventId, ...what, buyer: this.buyer, ...this.#shownTicket() };
    this.#become(asking({ ...NEW, facts: shownFacts() }, "holding", { url: HOLDS, body, key: random() }, say("Holding your seats …")));
    await this.#hold();
  }

  /**
   * Holds the best seats of a price.
   * @param {{tier: string, count: number, accessible: boolean, apart: boolean}} wish
   */
  async best(wish) {
    const url = `/api/frontrow/events/${this.#eventId}/best-available`;
    const body = { ...wish, buyer: this.buyer, ...this.#shownTicket() };
    this.#become(asking({ ...NEW, facts: shownFacts() }, "holding", { url, body, key: random() }, say("Finding the best seats …")));
    await this.#hold();
  }

  /** Gives the seats back. */
  async giveBack() {
    const { order, token } = this.sale;
    const url = order === "" ? `${HOLDS}/${encodeURIComponent(token)}` : `${ORDERS}/${order}`;
    try {
      await requestJson(url, { method: "DELETE" });
    } catch (error) {
      if (!(error instanceof Problem) || error.status === 429 || isUnanswered(error)) return this.#say(say("We could not release the seats. They become free when the hold expires."));
      if (error.status === 409 && order !== "") {
        this.#become(over(this.sale, say("This order can no longer be changed here. If you have paid, open the order details.")));
        return this.#checkOrder();
      }
    }
    this.#become({ ...NEW, sentence: say("Seats released. You were not charged.") });
  }

  /**
   * Applies a voucher to the held seats. An empty code removes it.
   * @param {string} voucher
   * @returns {Promise<string>} why the voucher was refused, or ""
   */
  applyVoucher(voucher) {
    return this.#quote(voucher);
  }

  /**
   * Chooses the reductions. Their sum shows at once, and the box office then confirms the price.
   * @param {string[]} reductions a name for each place
   * @param {number} sum of the places at these prices, before the voucher
   */
  async reduce(reductions, sum) {
    const { voucher, discount } = this.sale;
    const kept = Math.min(discount, sum);
    this.#become(quoted(this.sale, { voucher, reductions }, { price: sum - kept, discount: kept }));
    const problem = await this.#quote(voucher);
    if (this.sale.reductions === reductions && (problem !== "" || this.#hasSaidRefusal)) this.#say(problem);
    this.#hasSaidRefusal = problem !== "";
  }

  /**
   * Asks what the chosen reductions cost with a voucher. Only the answer to the latest question counts.
   * @param {string} voucher
   * @returns {Promise<string>} why it was refused, or ""
   */
  async #quote(voucher) {
    const { token, reductions } = this.sale;
    const asked = requestJson(QUOTES, { method: "POST", body: { token, voucher, ...bySeat("reductions", reductions, this.sale) } });
    this.#quoting = asked;
    try {
      const { data } = await asked;
      if (this.#quoting === asked && this.sale.token === token && this.sale.order === "") this.#become(quoted(this.sale, { voucher, reductions }, data));
      return "";
    } catch (error) {
      // Removing a voucher always works, also when the price without it is refused.
      if (voucher === "" && this.#quoting === asked && this.sale.order === "") this.#become(discounted(this.sale, "", 0));
      if (asProblem(error).errors.some(({ field }) => field === "voucher")) return say("This voucher code is not valid for this performance.");
      return isUnanswered(error) ? say("The box office does not answer; your seats are still held. Try again.") : refusal(asProblem(error));
    }
  }

  /**
   * Creates the order of the hold, or tells the buyer why not.
   * @param {object} details who the tickets are for
   * @returns {Promise<boolean>} whether the payment may follow
   */
  async #order(details) {
    await this.#quoting?.catch(() => null);
    const { token, voucher, reductions, price } = this.sale;
    if (token === "") return false;
    this.#become({ ...this.sale, isOrderSent: true, sentence: "", mistakes: [] });
    try {
      const { data } = await requestJson(ORDERS, { method: "POST", body: { token, buyer: this.buyer, voucher, ...bySeat("reductions", reductions, this.sale), ...details }, headers: { "idempotency-key": random() } });
      this.#become(ordered(this.sale, data, Date.now()));
      // Nobody pays more than the button said.
      if (data.price > price) this.#say(say("The price has changed to {price}. Check it before you pay.", { price: money(data.price, data.currency) }));
      return data.price <= price;
    } catch (error) {
      if (isUnanswered(error)) this.#say(say("The box office does not answer; your seats are still held. Try again."));
      else if (asProblem(error).type.endsWith("order-exists")) this.#takeOrder(asProblem(error).body.order);
      else this.#become(notOrdered(this.sale, asProblem(error)));
      return false;
    }
  }

  /**
   * Goes on with the order of an earlier request, whose answer got lost.
   * @param {any} order
   */
  #takeOrder(order) {
    const sentence = say("These seats are already ordered for {price}, so your later change of the price does not count. Pay this price, or release the seats and start again.", { price: money(order.price, order.currency) });
    this.#become({ ...ordered(discounted(this.sale, "", 0), order, Date.now()), sentence });
  }

  /**
   * Pays what is held.
   * @param {string} card the simulated provider's; where nothing is to be paid, it does not matter
   * @param {object} details who the tickets are for; they correct an order that exists already
   */
  async pay(card, details) {
    const body = this.sale.isOrderSent ? { card, details } : { card };
    if (this.sale.order === "" && !(await this.#order(details))) return;
    if (!(await this.#confirmFacts())) return;
    const url = `${ORDERS}/${this.sale.order}/payment`;
    this.#become(asking(this.sale, "paying", { url, body, key: random() }, this.sale.price > 0 ? say("Contacting the payment provider …") : say("Booking …")));
    return this.#pay();
  }

  /**
   * Tells the buyer if the performance has changed. The order exists by now, so a later change comes by e-mail.
   * @returns {Promise<boolean>} whether the payment may follow
   */
  async #confirmFacts() {
    const { order } = this.sale;
    const seen = this.sale.facts || shownFacts();
    try {
      await refreshFacts();
    } catch {
      this.#say(say("The box office does not answer; your seats are still held. Try again."));
      return false;
    }
    if (this.sale.step !== "held" || this.sale.order !== order) return false;
    const facts = shownFacts();
    const sentence = say("This performance has changed. It is now: {facts}. Check this before you go on.", { facts: factsInWords() });
    if (facts !== seen) this.#become({ ...this.sale, facts, sentence });
    return facts === seen;
  }

  /** Back to the map. */
  startAgain() {
    this.#become(NEW);
  }

  async #hold() {
    const asked = this.sale.asked;
    while (asked !== null && this.sale.asked?.key === asked.key) {
      try {
        const { data } = await requestJson(asked.url, { method: "POST", body: asked.body, headers: { "idempotency-key": asked.key } });
        return this.#become(held(this.sale, data, Date.now()));
      } catch (error) {
        // The seats may be held already: the same request with the same key gets the same hold.
        if (!isUnanswered(error)) return this.#become(refused(this.sale, asProblem(error)));
        this.#say(say("The box office does not answer. Asking again …"));
      }
      await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
    }
  }

  async #pay() {
    const asked = this.sale.asked;
    while (asked !== null && this.sale.asked?.key === asked.key) {
      let wait_ms = AGAIN_MS;
      try {
        const { status, data } = await requestJson(asked.url, { method: "POST", body: asked.body, headers: { "idempotency-key": asked.key } });
        if (data?.pay_url) {
          // Whoever comes back without having paid finds the seats held, and may try again.
          this.#become({ ...this.sale, step: "held", asked: null, sentence: say("Pay on the page of our payment provider.") });
          return location.assign(data.pay_url);
        }
        this.#become(paid(this.sale, status, null, data));
      } catch (error) {
        const problem = asProblem(error);
        // After a reload, the same key asks for the same payment.
        if (problem !== error) return this.#say(say("This page has failed. Reload it to go on."));
        wait_ms = problem.retryAfter_ms ?? AGAIN_MS;
        this.#become(paid(this.sale, problem.status, problem, null));
      }
      if (this.sale.step !== "paying") return;
      await new Promise((resolve) => setTimeout(resolve, wait_ms));
    }
  }

  #shownTicket() {
    return this.ticket === "" ? {} : { ticket: this.ticket };
  }

  /** @param {string} sentence */
  #say(sentence) {
    this.#become({ ...this.sale, sentence });
  }

  /** @param {Sale} sale */
  #become(sale) {
    const before = this.sale;
    this.sale = sale;
    if (sale.step === "choosing" || sale.step === "over") this.#storage.removeItem(this.#name);
    else this.#storage.setItem(this.#name, JSON.stringify(sale));
    clearTimeout(this.#ending);
    if (sale.step === "held") this.#ending = setTimeout(() => this.#lapse(), Math.max(sale.until - Date.now(), 0));
    this.#onChange(sale, before);
  }
}

/**
 * @param {unknown} error
 * @returns {Problem}
 */
function asProblem(error) {
  if (error instanceof Problem) return error;
  console.error(error);
  return new Problem({ kind: "garbled", detail: "The page itself failed at this" });
}

/** @param {unknown} error */
function isUnanswered(error) {
  return error instanceof Problem && (error.status === 0 || error.status >= 500);
}
